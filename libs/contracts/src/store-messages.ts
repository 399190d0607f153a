/**
 * The messages between a client of the store and its coordinator. Data is addressed as `table / row / item`: a favorites list is the
 * user's row in the table `favorites`, and each film is an item of it.
 *
 * A write takes two calls. PREPARE has no effect and returns a delta, the complete operation; COMMIT applies that delta. COMMIT may be
 * repeated at any replica: it is still one operation. So after a timeout, send the same delta again instead of preparing a new one.
 * Clients treat `delta`, `seen` and `position` as opaque.
 */
import type { NodeId, ZoneId } from './ids.js';

/** What each level promises is described in libs/store/src/core/quorum/consistency-level.ts. */
export const CONSISTENCY_LEVELS = ['ANY', 'ONE', 'TWO', 'SESSION', 'QUORUM', 'ALL', 'LINEARIZABLE'] as const;
export type ConsistencyLevel = (typeof CONSISTENCY_LEVELS)[number];

/** Where an item goes in the list. `before` and `after` name another item, which must be in the list. */
export type Placement = 'first' | 'last' | { readonly before: string } | { readonly after: string };

export interface RowKey {
  readonly table: string;
  readonly row: string;
}

export interface Item {
  readonly item: string;
  /** Opaque. Items are sorted by (position, item), both compared as ASCII. Changes only when the item is moved or added anew. */
  readonly position: string;
  /** What the writer stored, at most 8 KiB. */
  readonly value: Uint8Array;
  /** When this value was written, ms since 1970, by the hybrid logical clock of the coordinator. */
  readonly writtenAtMs: number;
}

export interface RowRequest extends RowKey {
  /** Default: the table's own level, or QUORUM if it has none. */
  readonly level?: ConsistencyLevel;
  /** `seen` from the session's last reply about this row, or from the failure of its last write. */
  readonly seen?: Uint8Array;
}

export interface RowReply {
  readonly achieved: Achieved;
  /** Send it with the session's next request. */
  readonly seen: Uint8Array;
}

/** What the answer is based on, not what was asked for. */
export interface Achieved {
  /** The level whose promise this answer keeps. */
  readonly level: ConsistencyLevel;
  readonly node: NodeId;
  readonly zone: ZoneId;
  /** The replicas that answered in time to count, including the coordinator, and the distinct zones they are in. */
  readonly replicas: readonly NodeId[];
  readonly zones: readonly ZoneId[];
  readonly replicationFactor: number;
  /** Whether replicas disagreed and were repaired before the answer. */
  readonly repaired: boolean;
  readonly hedged: boolean;
  /** How many different states of the row these replicas had: 1 if all agreed, 0 if none was compared. */
  readonly versions: number;
  /** Whether `level` is the fallback that the request named, because its own level could not be reached. */
  readonly fallback: boolean;
  /** Whether the session had seen something that no replica holds any more. Its guarantee is broken, and `seen` starts afresh. */
  readonly tokenAhead: boolean;
  /** Whether a node outside the row's replicas stood in for one of them. The promises of the level do not hold then. */
  readonly sloppy: boolean;
}

export type Operation =
  | {
      readonly kind: 'add';
      readonly value: Uint8Array;
      /**
       * Default: a new item goes last, and an existing one stays where it is. If given, an existing item is moved. An existing item
       * keeps its value and date, except in tables with `siblings: 'latest'`, where an add replaces both.
       */
      readonly placement?: Placement;
    }
  | { readonly kind: 'remove' }
  | { readonly kind: 'move'; readonly placement: Placement };

/** PREPARE: creates an operation without applying it. It may be sent to any replica, and repeated until the first COMMIT is sent. */
export interface PrepareRequest extends RowRequest {
  readonly item: string;
  readonly operation: Operation;
  /** A delta that this session sent for the same item, with unknown outcome. An add or a remove supersedes it. */
  readonly pending?: Uint8Array;
  /**
   * The date of an item that an add creates, ms since 1970: for copies of what was written elsewhere. Default, and
   * instead of one more than a minute ahead: now.
   */
  readonly writtenAtMs?: number;
}

export interface PrepareReply extends RowReply {
  /** Pass it to COMMIT unchanged. Null if there is nothing to change: then this reply is the final answer. */
  readonly delta: Uint8Array | null;
  /** The item as it will be after an add or move, or as it already is if nothing changes; null for a remove. */
  readonly item: Item | null;
  /** As in any reply, with this operation included as one of unknown outcome. Send it with COMMIT, whose reply settles the outcome. */
  readonly seen: Uint8Array;
}

/** COMMIT: applies a prepared delta. Any replica accepts it, any number of times, however late. */
export interface CommitRequest extends RowRequest {
  readonly delta: Uint8Array;
}

export type CommitReply = RowReply;

/** PREPARE for many adds to one row, without a session. */
export interface AddAllRequest extends RowKey {
  readonly level?: ConsistencyLevel;
  /** 1 to ITEMS_AT_ONCE_MAX different items. New ones go last, in this order. */
  readonly items: readonly NewItem[];
}

export interface NewItem {
  readonly item: string;
  readonly value: Uint8Array;
  /** As in PrepareRequest. */
  readonly writtenAtMs?: number;
}

export interface PrepareAllReply {
  readonly achieved: Achieved;
  /** One delta per item that changes, to be passed unchanged to a single COMMIT. Items that are already in the row need none. */
  readonly deltas: readonly Uint8Array[];
}

export interface CommitAllRequest extends RowKey {
  readonly level?: ConsistencyLevel;
  readonly deltas: readonly Uint8Array[];
}

export interface CommitAllReply {
  readonly achieved: Achieved;
}

export interface ListRequest extends RowRequest {
  /** 1 to 500 items. */
  readonly limit: number;
  /** Start after this item: the last one of the previous page, or that page's `lookedTo`. */
  readonly after?: { readonly position: string; readonly item: string };
  /**
   * Return only items that have all these attributes, compared exactly; at most 4. Refused for tables without attributes. A page
   * examines at most 2,000 items, so it may be short or even empty before the end of the list.
   */
  readonly where?: Readonly<Record<string, string>>;
  /**
   * Return the last items of the list, the last one first. Not together with `after` or `where`. A node of an older release returns the
   * first page instead; the reply tells.
   */
  readonly fromEnd?: true;
}

export interface ListReply extends RowReply {
  readonly items: readonly Item[];
  /** Whether the list goes on after this page. With `where`, whether there are items left to examine. */
  readonly more: boolean;
  /** With `where` and `more`: the last item examined. The next page starts after it. */
  readonly lookedTo?: { readonly position: string; readonly item: string };
  /** The items are the last ones, as asked. `more`: there are others before them. */
  readonly fromEnd?: true;
}

/** The most items that one GET may name, or one AddAllRequest may add. */
export const ITEMS_AT_ONCE_MAX = 200;

/** GET: some items of a row by name. It costs one read of the row, however many items it names. */
export interface GetRequest extends RowRequest {
  /** 1 to ITEMS_AT_ONCE_MAX different items. */
  readonly items: readonly string[];
}

export interface GetReply extends RowReply {
  /** In the order requested, with null for each item that is not in the row. All are from one state of the row. */
  readonly items: readonly (Item | null)[];
}

/**
 * WATCH: streams a row's changes from one replica until the subscriber leaves. If the replica cannot tell the individual changes since
 * `seen`, it sends the whole row. It sends an event at least every WATCH_BEAT_MS, without changes if there are none, so silence means
 * that the replica is gone.
 */
export interface WatchRequest extends RowKey {
  /** `seen` of the last event received, from any replica. Default: start with the whole row. */
  readonly seen?: Uint8Array;
  /** What the subscriber's session has seen of the row. The first event includes all of it, provided a quorum has it. */
  readonly atLeast?: Uint8Array;
}

export const WATCH_BEAT_MS = 500;

export type WatchEvent =
  /** The whole row, in one or more parts of the same state. Apply the parts together, after the last one (`more` is false). */
  | { readonly kind: 'full'; readonly items: readonly Item[]; readonly more: boolean; readonly seen: Uint8Array }
  /** What changed since the last event, each item at most once. */
  | { readonly kind: 'changes'; readonly changes: readonly ItemChange[]; readonly seen: Uint8Array };

/** `added`: the item is in the row with this value; replace any older one. `moved`: only its place changed. `removed`: it is gone. */
export type ItemChange =
  | { readonly kind: 'added' | 'moved'; readonly item: string; readonly now: Item }
  | { readonly kind: 'removed'; readonly item: string };

/** COUNT: in how many rows of a table an item occurs, as far as one node knows. */
export interface CountRequest {
  readonly table: string;
  readonly item: string;
}

export interface CountReply {
  /** Identifies how the ring was divided into sets. Only add up sets of the same division. Empty until the node has counted. */
  readonly ring: string;
  /** The sets that this node is a replica of and has an exact count for. */
  readonly sets: readonly SetCount[];
}

export interface SetCount {
  /** Sorted by name. No two sets of a division have the same nodes. */
  readonly nodes: readonly NodeId[];
  /** Of the ring's 4,096. */
  readonly slots: number;
  readonly count: number;
}

/** SCAN: which rows of a table one node has in a part of the ring. */
export interface ScanRequest {
  readonly table: string;
  /** Of the ring's 4,096, toSlot exclusive. */
  readonly fromSlot: number;
  readonly toSlot: number;
  /** `lookedTo` of the page before. */
  readonly after?: RowKey;
  /** 1 to 1,000 rows to look at, of all tables. */
  readonly limit: number;
}

export interface ScanReply {
  /** In the order of their tokens. The digest changes whenever the row does. */
  readonly rows: readonly { readonly row: string; readonly digest: Uint8Array }[];
  /** The last row that the page looked at, in any table; null at the end. */
  readonly lookedTo: RowKey | null;
}

export interface RingReply {
  readonly clusterId: string;
  /** Increases with every membership change. The reply with the highest epoch is current. */
  readonly epoch: number;
  readonly replicationFactor: number;
  readonly members: readonly RingMember[];
}

export interface RingMember {
  readonly node: NodeId;
  readonly zone: ZoneId;
  readonly region: string;
  readonly host: string;
  readonly port: number;
  /** This node's share of the data relative to the other members; 0 for a member that holds no rows. */
  readonly weight: number;
  /** Set if this node replaced another one: the node whose place on the ring it took over, and with it exactly its rows. */
  readonly place?: NodeId;
}

/** Message names on the wire, used as Nest message patterns. */
export const PATTERNS = {
  prepare: 'store.prepare',
  commit: 'store.commit',
  prepareAll: 'store.prepare-all',
  commitAll: 'store.commit-all',
  list: 'store.list',
  get: 'store.get',
  ring: 'store.ring',
  count: 'store.count',
  scan: 'store.scan',
  watch: 'store.watch',
  peer: 'store.peer',
  backup: 'store.backup',
} as const;

/**
 * The role of a process that makes backups over the network. Store nodes let it read all their files and ask for the ring, and nobody answers it
 * anything else. So it can change no list.
 */
export const BACKUP_ROLE = 'backup';
