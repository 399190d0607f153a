import { concatMap, defer, EMPTY, expand, type Observable, of, toArray } from 'rxjs';
import { type CallContext, type ConsistencyLevel, type Item, type RowKey, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';

/** Returns the context of the next call to a store. */
export type NextContext = () => CallContext;
export type RowReader = Pick<ListStore, 'list'>;

const PAGE_ITEMS = 500;
const ATTEMPTS_MAX = 4;

/** Emits the items of a row in order. Misses an item that is moved to an earlier page during the read. */
export function readRow(
  store: RowReader,
  { table, row }: RowKey,
  context: NextContext,
  level: ConsistencyLevel = 'QUORUM',
): Observable<Item[]> {
  const page = (last?: Item) =>
    store.list(
      { table, row, level, limit: PAGE_ITEMS, ...(last && { after: { position: last.position, item: last.item } }) },
      context(),
    );
  return defer(() => page()).pipe(
    expand(({ items, more }) => (more && items.length > 0 ? page(items.at(-1)) : EMPTY)),
    concatMap(({ items }) => items),
    toArray(),
  );
}

/**
 * Like `readRow`, but reads a row of several pages until two reads find the same items, so that a move cannot hide one. Fails
 * with STORE_READ_TIMEOUT if the row keeps changing.
 */
export function readStableRow(store: RowReader, key: RowKey, context: NextContext, level: ConsistencyLevel): Observable<Item[]> {
  const attempt = (number: number, earlier: readonly Item[]): Observable<Item[]> =>
    readRow(store, key, context, level).pipe(
      concatMap((items) => {
        const isSame = items.length === earlier.length && items.every(({ item }, at) => item === earlier[at]!.item);
        if (items.length < PAGE_ITEMS || isSame) return of(items);
        if (number < ATTEMPTS_MAX) return attempt(number + 1, items);
        throw new TriptychError('STORE_READ_TIMEOUT', `the ${key.table} of ${key.row} kept changing during the read; try again`);
      }),
    );
  return attempt(1, []);
}
