/** Decides which imported items fit into a list with limits. An import only fills free room, so it never causes an eviction. */
import type { CallContext, Item, RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { AgreedTime, limitsOfRow, readLimits, withinLimits } from '@app/retention';
import type { Clock } from '@app/time';
import { map, type Observable } from 'rxjs';

/** Returns the items that a list would keep. */
export type Limit = (items: readonly Item[]) => readonly Item[];

/**
 * Emits null if the row's list has no limits. Otherwise, each subscription to the result emits the limit as it applies at that time.
 * Fails with the errors of the store.
 */
export function importLimit(
  store: ListStore,
  key: RowKey,
  clock: Clock,
  context: () => CallContext,
): Observable<Observable<Limit> | null> {
  const time = new AgreedTime(store.retention!, clock);
  return readLimits(store, context, clock.wallMs()).pipe(
    map((lists) => {
      const limits = limitsOfRow(lists, key);
      return limits === undefined
        ? null
        : time.now().pipe(
            map(
              (nowMs): Limit =>
                (items) =>
                  withinLimits(items, limits, nowMs),
            ),
          );
    }),
  );
}

/**
 * Returns the newest of the `candidates` that the list can keep beside all of the `kept` items.
 * @param candidates in list order
 */
export function fittingItems(kept: readonly Item[], candidates: readonly Item[], limit: Limit): Item[] {
  const newestFirst = candidates.toReversed().sort((a, b) => b.writtenAtMs - a.writtenAtMs);
  let [low, high] = [0, candidates.length];
  while (low < high) {
    const count = Math.ceil((low + high) / 2);
    if (limit([...kept, ...newestFirst.slice(0, count)]).length === kept.length + count) low = count;
    else high = count - 1;
  }
  return newestFirst.slice(0, low);
}
