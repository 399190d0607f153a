import { concatMap, lastValueFrom, type Observable, of } from 'rxjs';
import { type CallContext, type ConsistencyLevel, type Item, type RowKey, TriptychError } from '@app/contracts';
import { type ListStore, readRow, type WholeRow } from '@app/list-store';
import { AgreedTime, limitsOfRow, readLimits, withinLimits } from '@app/retention';
import type { Clock } from '@app/time';

/** Returns the context of the next call to a store. */
export type NextContext = () => CallContext;
export type RowReader = Pick<ListStore, 'list'>;

/** Another region may hold an add, or even a declared list, that has not replicated yet. */
export const inEveryRegion = (reader: RowReader): RowReader => ({
  list: (request, context) => reader.list({ ...request, everyRegion: true }, context),
});

const ATTEMPTS_MAX = 4;

type WholeRowReader = Pick<ListStore, 'list' | 'get'>;

/**
 * Reads a row so that a move cannot hide an item. On store nodes of 0.4.0, that takes a read during which the row does not change,
 * or two that find the same items, and fails with STORE_READ_TIMEOUT if the row keeps changing.
 */
export function readCompleteRow(
  store: WholeRowReader,
  request: Parameters<typeof readRow>[1],
  context: NextContext,
): Observable<WholeRow> {
  const attempt = (number: number, earlier: readonly Item[]): Observable<WholeRow> =>
    readRow(store, request, context).pipe(
      concatMap((whole) => {
        const { items, isComplete } = whole;
        const isSame = items.length === earlier.length && items.every(({ item }, at) => item === earlier[at]!.item);
        if (isComplete || isSame) return of(whole);
        if (number < ATTEMPTS_MAX) return attempt(number + 1, items);
        throw new TriptychError(
          'STORE_READ_TIMEOUT',
          `the ${request.table} of ${request.row} kept changing during the read; try again`,
        );
      }),
    );
  return attempt(1, []);
}

/** Returns a function that reads the items of a row that are within its list's limits. It removes nothing. */
export async function readerWithinLimits(
  store: WholeRowReader,
  clock: Clock,
  context: NextContext,
  level: ConsistencyLevel,
): Promise<(key: RowKey) => Promise<readonly Item[]>> {
  const { retention } = store as ListStore;
  const time = retention && new AgreedTime(retention, clock);
  const lists = time ? await lastValueFrom(readLimits(store, context, clock.wallMs())) : new Map();
  return async ({ table, row }) => {
    const limits = limitsOfRow(lists, { table, row });
    if (limits === undefined) return (await lastValueFrom(readCompleteRow(store, { table, row, level }, context))).items;
    const nowMs = await lastValueFrom(time!.now());
    const { items, changed } = await lastValueFrom(readCompleteRow(store, { table, row, level, forLimits: true }, context));
    return withinLimits(items, limits, nowMs, changed);
  };
}
