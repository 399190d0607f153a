/**
 * A history lists each client operation with its start time, result and end time, all on the recorder's clock. An operation
 * includes all its attempts, so a retried add counts once (see history-recorder.ts).
 */
export type Level = 'ANY' | 'ONE' | 'TWO' | 'SESSION' | 'QUORUM' | 'ALL' | 'LINEARIZABLE' | 'EACH_QUORUM';

export interface OperationBase {
  readonly id: string;
  /** Operations in a session are sequential: each starts after the previous one has completed. */
  readonly session: string;
  readonly user: string;
  readonly level: Level;
  readonly startMs: number;
  /** When the last response arrived, or null if none did. */
  endMs: number | null;
  /**
   * - 'acknowledged': the operation took effect between its start and end.
   * - 'refused': it had no effect and never will.
   * - 'unknown': it may take effect once, at any time after its start, or never. Includes operations still in flight.
   */
  outcome: 'acknowledged' | 'refused' | 'unknown';
  /**
   * True if the request carried the session token and the response honoured it: a read includes everything in the token, and a
   * write is included in the next token. False if there was no token, or the response reported that it was not honoured.
   */
  keptToken?: boolean;
  /** Every region that an attempt was sent to, ending with the region that responded. Absent in a store with one region. */
  regions?: readonly string[];
  /** The `Trace-Id` of the response that acknowledged the operation. No rule uses it. */
  traceId?: string | undefined;
}

export interface WriteOperation extends OperationBase {
  readonly kind: 'add' | 'remove' | 'move' | 'update';
  readonly film: string;
  /** The value that an add sets in a last-write-wins table. Unique within the history. */
  readonly value?: string;
  /** The fields that an update changes. The values of each field are unique within the history. */
  readonly fields?: Readonly<Record<string, string>>;
  /** Whether an update creates an absent item. Its defaults have no `value`. */
  readonly isUpsert?: boolean;
  /** The `value` of the add that an update found, if a response or a retry token reported it. */
  appliedTo?: string | undefined;
  /** Whether an add names a place in the list. A move always does. */
  readonly hasPlacement?: boolean;
  /** The film's position after the write, if a response or a retry token reported it. */
  position?: string | undefined;
  /**
   * For an abandoned write: the time at which its client gave up, plus the request timeout. If the outcome is unknown, the write
   * must not undo a write that begins later (late-writes.ts). Omit it if more than one zone was faulty, and clear it on a retry.
   */
  settledByMs?: number | undefined;
  /** Names a device that always sends its latest session token. Unlike a session, it continues after `token-ahead=yes`. */
  readonly device?: string;
  /** For a write whose first attempt reached no replica: when that attempt failed, and when the next began, or else Infinity. */
  lost?: {
    readonly failedMs: number;
    readonly retriedMs: number;
    /** Whether one replica prepared the write alone, because it held nothing of the item. */
    readonly skippedRead?: boolean;
  };
}

export interface ReadOperation extends OperationBase {
  readonly kind: 'read';
  /** The whole list in order, set when the read completes. */
  films: readonly string[];
  /** The value of each film in the list, in tables where adds set values. */
  values?: Readonly<Record<string, string>>;
  /** The fields of each film that have been updated since its add. */
  fields?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The position of each film in the list, if the recorder can see positions. */
  positions?: Readonly<Record<string, string>>;
}

export type Operation = WriteOperation | ReadOperation;

/**
 * Returns the latest time at which a write can become visible to quorum reads. For an acknowledged quorum write, this is the time
 * of the acknowledgement. It is Infinity if the outcome is unknown or the write was acknowledged by less than a quorum.
 */
export function lastEffectMs(write: WriteOperation): number {
  if (write.outcome === 'refused') return -Infinity;
  return write.outcome === 'acknowledged' && isQuorum(write) ? (write.endMs ?? Infinity) : Infinity;
}

/** SESSION writes to a quorum, but may read from a single replica. */
const QUORUM_READS: ReadonlySet<Level> = new Set<Level>(['QUORUM', 'ALL', 'LINEARIZABLE', 'EACH_QUORUM']);
const QUORUM_WRITES: ReadonlySet<Level> = new Set<Level>([...QUORUM_READS, 'SESSION']);

/** Whether the level is a quorum at any replication factor. TWO is a quorum of three replicas, but not of five. */
export const isQuorum = ({ kind, level }: Operation): boolean => (kind === 'read' ? QUORUM_READS : QUORUM_WRITES).has(level);

export const isRead = (operation: Operation): operation is ReadOperation => operation.kind === 'read';
export const isWrite = (operation: Operation): operation is WriteOperation => operation.kind !== 'read';
