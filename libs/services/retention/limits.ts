/** Decides which items of a list are within its limits. */
import type { Item, RowKey } from '@app/contracts';

/** The two options of `defineList`. */
export interface ListLimits {
  readonly keepNewest?: number | undefined;
  readonly expireAfterMs?: number | undefined;
}

export interface LimitedList {
  readonly table: string;
  readonly limits: ListLimits;
  readonly hasRow: (key: RowKey) => boolean;
}

export const limitsOfRow = (lists: readonly LimitedList[], key: RowKey): ListLimits | undefined =>
  lists.find((list) => list.hasRow(key))?.limits;

/** Half of what a row holds, which leaves room for the items that are not evicted yet. */
const KEPT_MAX = 5_000;
const EXPIRY_MIN_MS = 1_000;
/** A later date is from a wrong clock, in an import or from before the list had limits. */
const AHEAD_MAX_MS = 120_000;

/** Returns null if the options set no limit. */
export const limitsIn = ({ keepNewest, expireAfterMs }: ListLimits): ListLimits | null =>
  keepNewest === undefined && expireAfterMs === undefined ? null : { keepNewest, expireAfterMs };

/** Returns why the limits are invalid, or null. */
export function limitsProblem({ keepNewest = 1, expireAfterMs = EXPIRY_MIN_MS }: ListLimits): string | null {
  if (!Number.isInteger(keepNewest) || keepNewest < 1 || keepNewest > KEPT_MAX)
    return `keepNewest must be a whole number from 1 to ${KEPT_MAX}`;
  if (!Number.isSafeInteger(expireAfterMs) || expireAfterMs < EXPIRY_MIN_MS)
    return `expireAfterMs must be a whole number of milliseconds, at least ${EXPIRY_MIN_MS}`;
  return null;
}

export const expiresAtMs = ({ writtenAtMs }: Item, { expireAfterMs = Infinity }: ListLimits): number =>
  writtenAtMs + expireAfterMs;

type Place = Pick<Item, 'position' | 'item'>;
const compareText = (a: string, b: string): number => Number(a > b) - Number(a < b);
export const byPlace = (a: Place, b: Place): number => compareText(a.position, b.position) || compareText(a.item, b.item);

/**
 * Returns the items to keep, in their given order. Items that are dated in the future do not count, because they would evict every
 * new item at once.
 */
export function withinLimits(items: readonly Item[], limits: ListLimits, nowMs: number): Item[] {
  const { keepNewest = Infinity } = limits;
  const unexpired = items.filter((item) => nowMs < expiresAtMs(item, limits));
  if (unexpired.length <= keepNewest) return unexpired;
  const newestFirst = unexpired
    .filter(({ writtenAtMs }) => writtenAtMs <= nowMs + AHEAD_MAX_MS)
    .sort((a, b) => b.writtenAtMs - a.writtenAtMs || byPlace(b, a));
  const evicted = new Set(newestFirst.slice(keepNewest));
  return unexpired.filter((item) => !evicted.has(item));
}
