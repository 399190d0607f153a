/** Checks what devices have read from lists with limits against their writes. The checks use the true time, which no process knows. */
import type { Item, Operation, RowKey } from '@app/contracts';
import type { ListLimits } from '@app/retention';
import type { LeaverScene } from './leavers.js';

export interface List extends RowKey {
  readonly limits: ListLimits;
  readonly isInRegions: boolean;
}

/** Times are true wall times. */
export interface Call {
  readonly list: List;
  readonly region: LeaverScene;
  readonly beganMs: number;
  endedMs: number;
}

export interface Write extends Call {
  readonly item: string;
  readonly operation: Operation;
  isAcknowledged: boolean;
  /** The latest date that an attempt gave the item. It is in the future if the process had to choose between two clocks. */
  datedMs: number;
  /** The coordinator's date for a write that its process did not date, because a canary had lifted the limits. */
  coordinatorMs?: number | undefined;
  /** An import keeps the date in its file, and so guarantees nothing about its item. */
  readonly isImport?: boolean;
  /** The item after an acknowledged write. */
  result?: Item | null;
}

export interface Read extends Call {
  /** The item of a lookup. Empty for a page with a total, which need not have any item. Undefined for the whole list. */
  readonly asked: string | undefined;
  readonly items: readonly Item[];
  /** The items that the store returned, and that were not evicted. If the read omits one, it has only hidden it. */
  readonly left: ReadonlySet<string>;
  /** How many items changed while the pages were read. */
  readonly changedCount: number;
  /** The limits that the read must apply, or none if it may err towards showing items. */
  readonly applied: ListLimits;
}

/** The error of the agreed time. */
const SLACK_MS = 20;
/** A new process cannot tell which of two zones is right if their clocks are this close. */
const CLOSE_MS = 250;

export const fieldsOf = ({ value }: Item): Record<string, unknown> => JSON.parse(Buffer.from(value.subarray(1)).toString());

const precedes = (write: Write, call: Call): boolean =>
  write.isAcknowledged && write.region === call.region && write.endedMs < call.beganMs;
const isRemoval = ({ operation }: Write): boolean => operation.kind === 'remove';
const newestMs = ({ endedMs, datedMs, coordinatorMs = 0, isImport }: Write): number =>
  isImport ? datedMs : Math.max(endedMs, datedMs, coordinatorMs);
const oldestMs = ({ beganMs, datedMs }: Write): number => (datedMs < beganMs - CLOSE_MS ? beganMs : Math.min(beganMs, datedMs));

export function checkReads(reads: readonly Read[], writes: readonly Write[], report: LeaverScene['report']): void {
  for (const [list, ownReads] of Map.groupBy(reads, (read) => read.list)) {
    const ownWrites = writes.filter((write) => write.list === list);
    for (const read of ownReads) {
      const all = ownWrites.filter(({ beganMs }) => beganMs <= read.endedMs);
      const about = (what: string): string => `${list.row} at ${read.beganMs}: ${what}`;
      for (const what of wronglyShown(read, all, ownReads)) report('broken-invariant', about(what));
      for (const what of lost(read, all)) report('add-lost', about(what));
    }
  }
}

function* wronglyShown(read: Read, all: readonly Write[], reads: readonly Read[]): Generator<string> {
  const { keepNewest = Infinity, expireAfterMs = Infinity } = read.applied;
  const counted = read.items.filter(({ writtenAtMs }) => writtenAtMs <= read.endedMs + SLACK_MS);
  if (counted.length > keepNewest + read.changedCount) yield `${counted.length} items are shown`;
  for (const shown of read.items) {
    const own = all.filter((write) => write.item === shown.item && !isRemoval(write));
    if (own.every((write) => newestMs(write) + expireAfterMs + SLACK_MS < read.beganMs)) yield `${shown.item} has expired`;
    if (fieldsOf(shown)['whole'] !== true) yield `${shown.item} has lost a field`;
    const lacksIt = (earlier: Read): boolean =>
      earlier.region === read.region &&
      earlier.endedMs < read.beganMs &&
      (earlier.asked ?? shown.item) === shown.item &&
      !earlier.left.has(shown.item) &&
      own.every((write) => precedes(write, earlier));
    if (reads.some(lacksIt)) yield `${shown.item} has returned`;
  }
}

function* lost(read: Read, all: readonly Write[]): Generator<string> {
  const { keepNewest = Infinity, expireAfterMs = Infinity } = read.list.limits;
  for (const write of all) {
    const { item, operation, result } = write;
    if (isRemoval(write) || write.isImport || (read.asked ?? item) !== item) continue;
    if (!precedes(write, read) || oldestMs(write) + expireAfterMs - SLACK_MS <= read.endedMs) continue;
    // While no limit is in force, an update refreshes nothing, and loses to a concurrent import as it does to any set.
    const isOlderImport = (other: Write): boolean =>
      other.isImport === true && other.datedMs < oldestMs(write) - SLACK_MS && (write.datedMs > 0 || precedes(write, other));
    const rivals = all
      .filter((other) => other.item === item && !precedes(other, write) && !isOlderImport(other))
      .map((other) => other.operation.kind);
    if (rivals.includes('remove') || (keepNewest < Infinity && mostNewerAtOnce(write, all) >= keepNewest)) continue;
    const shown = read.items.find((one) => one.item === item);
    if (shown === undefined) yield `${item}, written at ${write.beganMs}, is missing`;
    else if (operation.kind === 'update' && !rivals.includes('add')) {
      const fields = fieldsOf(shown);
      if (!(Number(fields[operation.fields[0]!.name]) >= write.beganMs - SLACK_MS))
        yield `the update of ${item} at ${write.beganMs} is missing`;
      if (fieldsOf(result!)['isSet'] === true && fields['isSet'] !== true) yield `defaults have replaced the value of ${item}`;
    }
  }
}

/**
 * Returns the most items that can have been newer than a write at one time. Another region can receive an add before the removal
 * that made room for it, so a removal counts only if the list is used in one region.
 */
function mostNewerAtOnce(write: Write, all: readonly Write[]): number {
  const removals = write.list.isInRegions ? [] : all.filter(isRemoval);
  const spans = all
    .filter((other) => other.item !== write.item && !isRemoval(other) && newestMs(other) >= oldestMs(write) - SLACK_MS)
    .map((other) => {
      const removal = removals.find((one) => one.item === other.item && one.isAcknowledged && precedes(other, one));
      return { item: other.item, fromMs: other.beganMs, toMs: removal?.endedMs ?? Infinity };
    });
  const countAt = (atMs: number): number =>
    new Set(spans.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs).map(({ item }) => item)).size;
  return Math.max(0, ...spans.map(({ fromMs }) => countAt(fromMs)));
}
