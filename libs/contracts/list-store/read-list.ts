import { concatMap, defer, EMPTY, expand, type Observable, toArray } from 'rxjs';
import type { CallContext, ConsistencyLevel, Item, RowKey } from '@app/contracts';
import type { ListStore } from './list-store.js';

export const LIST_PAGE_ITEMS = 500;

/**
 * Emits all items of a row in order. Misses an item that is moved to an earlier page during the read. Fails like `ListStore.list`.
 * @param context returns the context for the next page
 */
export function readList(
  store: Pick<ListStore, 'list'>,
  { table, row }: RowKey,
  context: () => CallContext,
  level: ConsistencyLevel = 'QUORUM',
): Observable<Item[]> {
  const page = (last?: Item) =>
    store.list(
      { table, row, level, limit: LIST_PAGE_ITEMS, ...(last && { after: { position: last.position, item: last.item } }) },
      context(),
    );
  return defer(() => page()).pipe(
    expand(({ items, more }) => (more && items.length > 0 ? page(items.at(-1)) : EMPTY)),
    concatMap(({ items }) => items),
    toArray(),
  );
}
