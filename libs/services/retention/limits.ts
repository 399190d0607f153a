/**
 * Decides which items of a list are within its limits. A list can have been declared with several limits, and an item stays if any
 * of them keeps it (F41).
 */
import { COUNTED_DATE_AHEAD_MAX_MS, type Item } from '@app/contracts';
import { byPlace } from '@app/list-store';

/** The two options of `defineList`. Without either, every item stays. */
export interface ListLimits {
  readonly keepNewest?: number | undefined;
  readonly expireAfterMs?: number | undefined;
}

/** Half of what a row holds, which leaves room for the items that are not evicted yet. */
const KEPT_MAX = 5_000;
const EXPIRY_MIN_MS = 1_000;

export const isLimited = ({ keepNewest, expireAfterMs }: ListLimits): boolean => (keepNewest ?? expireAfterMs) !== undefined;

/** Returns why the limits are invalid, or null. */
export function limitsProblem({ keepNewest = 1, expireAfterMs = EXPIRY_MIN_MS }: ListLimits): string | null {
  if (!Number.isInteger(keepNewest) || keepNewest < 1 || keepNewest > KEPT_MAX)
    return `keepNewest must be a whole number from 1 to ${KEPT_MAX}`;
  if (!Number.isSafeInteger(expireAfterMs) || expireAfterMs < EXPIRY_MIN_MS)
    return `expireAfterMs must be a whole number of milliseconds, at least ${EXPIRY_MIN_MS}`;
  return null;
}

/** Whether `wide` keeps every item that `narrow` keeps. */
export const covers = (wide: ListLimits, narrow: ListLimits): boolean =>
  (wide.keepNewest ?? Infinity) >= (narrow.keepNewest ?? Infinity) &&
  (wide.expireAfterMs ?? Infinity) >= (narrow.expireAfterMs ?? Infinity);

export const sameLimits = (a: ListLimits, b: ListLimits): boolean => covers(a, b) && covers(b, a);

/** Whether one of the others keeps more, so that these limits have no effect. */
export const isOverruled = (limits: ListLimits, all: readonly ListLimits[]): boolean =>
  all.some((other) => covers(other, limits) && !covers(limits, other));

/** Returns the strictest single limit that keeps whatever any of these keeps. */
export function widest(all: readonly ListLimits[]): ListLimits {
  const most = (option: keyof ListLimits): ListLimits => {
    const value = Math.max(...all.map((limits) => limits[option] ?? Infinity));
    return Number.isFinite(value) ? { [option]: value } : {};
  };
  return { ...most('keepNewest'), ...most('expireAfterMs') };
}

export const expiresAtMs = ({ writtenAtMs }: Pick<Item, 'writtenAtMs'>, { expireAfterMs = Infinity }: ListLimits): number =>
  writtenAtMs + expireAfterMs;

/**
 * Returns the items to keep, in their given order. Items that are dated in the future do not count, because they would evict every
 * new item at once.
 * @param all at least one
 * @param uncounted the items that may not have been in the row together with the others. They neither evict nor are evicted by count.
 */
export function withinLimits<T extends Omit<Item, 'value'>>(
  items: readonly T[],
  all: readonly ListLimits[],
  nowMs: number,
  uncounted: ReadonlySet<string> = new Set(),
): T[] {
  const keptBy = (limits: ListLimits): T[] => {
    const { keepNewest = Infinity } = limits;
    const unexpired = items.filter((item) => nowMs < expiresAtMs(item, limits));
    if (unexpired.length <= keepNewest) return unexpired;
    const newestFirst = unexpired
      .filter(({ item, writtenAtMs }) => writtenAtMs <= nowMs + COUNTED_DATE_AHEAD_MAX_MS && !uncounted.has(item))
      .sort((a, b) => b.writtenAtMs - a.writtenAtMs || byPlace(b, a));
    const evicted = new Set(newestFirst.slice(keepNewest));
    return unexpired.filter((item) => !evicted.has(item));
  };
  const kept = new Set(all.flatMap(keptBy));
  return items.filter((item) => kept.has(item));
}
