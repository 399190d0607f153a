import { concatMap, type Observable, of } from 'rxjs';
import { type CallContext, type ConsistencyLevel, type Item, type RowKey, TriptychError } from '@app/contracts';
import { LIST_PAGE_ITEMS, type ListStore, readList } from '@app/list-store';

/** Returns the context of the next call to a store. */
export type NextContext = () => CallContext;
export type RowReader = Pick<ListStore, 'list'>;

/** Another region may hold an add, or even a declared list, that has not replicated yet. */
export const inEveryRegion = (reader: RowReader): RowReader => ({
  list: (request, context) => reader.list({ ...request, everyRegion: true }, context),
});

const ATTEMPTS_MAX = 4;

/**
 * Like `readList`, but reads a row of several pages until two reads find the same items, so that a move cannot hide one. Fails
 * with STORE_READ_TIMEOUT if the row keeps changing.
 */
export function readStableRow(store: RowReader, key: RowKey, context: NextContext, level: ConsistencyLevel): Observable<Item[]> {
  const attempt = (number: number, earlier: readonly Item[]): Observable<Item[]> =>
    readList(store, key, context, level).pipe(
      concatMap((items) => {
        const isSame = items.length === earlier.length && items.every(({ item }, at) => item === earlier[at]!.item);
        if (items.length < LIST_PAGE_ITEMS || isSame) return of(items);
        if (number < ATTEMPTS_MAX) return attempt(number + 1, items);
        throw new TriptychError('STORE_READ_TIMEOUT', `the ${key.table} of ${key.row} kept changing during the read; try again`);
      }),
    );
  return attempt(1, []);
}
