/**
 * Reads one page of a list. Cassandra sorts items by name, so selecting a page requires all positions. A short list is read in
 * full with one query. For a longer list, the positions are read first, and then the items of the page.
 */
import type { Item, ListRequest } from '@app/contracts';
import { concatMap, map, type Observable, of } from 'rxjs';
import type { Coordinated, PartitionCall, Place, RowHead, RowReader, StoredItem } from './partitions.js';
import { itemsByName } from './items-by-name.js';
import { matches, type Page, placesFor } from './page.js';

/** Lists up to this length are read in full. */
const WHOLE_MAX_ITEMS = 200;
/** Exceeds the length of any list. Reading a list page by page would read all its positions for every page. */
export const ANY_LIST_MAX_ITEMS = 100_000;
/** A filtered page examines at most this many items, in batches of the size below. */
const EXAMINED_MAX = 2_000;
const EXAMINED_AT_ONCE = 500;

export interface PageRead extends Coordinated {
  readonly head: RowHead;
  readonly page: Page;
}

export function readPage(partitions: RowReader, request: ListRequest, call: PartitionCall): Observable<PageRead> {
  return partitions.readRow(request, request.whole ? ANY_LIST_MAX_ITEMS : WHOLE_MAX_ITEMS, call).pipe(
    concatMap((row) => {
      if (row.isWhole && request.whole) return of({ ...row, page: allRemaining(request, row.items) });
      if (row.isWhole) return fillPage(request, row.items, () => of(row.items)).pipe(map((page) => ({ ...row, page })));
      return partitions.readPlaces(request, call).pipe(
        concatMap(({ places, ...read }) => {
          const readSome = (names: readonly string[]) =>
            partitions.readItems(request, names, call).pipe(map(({ items }) => items));
          return fillPage(request, places, readSome).pipe(map((page) => ({ ...read, page })));
        }),
      );
    }),
  );
}

function allRemaining(request: ListRequest, stored: readonly StoredItem[]): Page {
  const { where, fromEnd } = request;
  const items = placesFor([...itemsByName(stored).values()], request);
  return {
    items: where === undefined ? items : items.filter(({ value }) => matches(value, where)),
    more: false,
    total: stored.length,
    ...(fromEnd === true && { fromEnd }),
  };
}

/**
 * Reads items until the page is full. An item may have been removed since the positions were read, and this must not shorten the
 * page.
 * @param places the positions of the whole list
 */
function fillPage(
  request: ListRequest,
  places: readonly Place[],
  readSome: (names: readonly string[]) => Observable<readonly StoredItem[]>,
): Observable<Page> {
  const { limit, where, fromEnd } = request;
  const ahead = placesFor(places, request);
  const pageTo = (end: number, found: readonly Item[]): Page => {
    const isFull = found.length >= limit;
    const last = isFull ? found[limit - 1]!.item : ahead[end - 1]?.item;
    const at = ahead.findIndex(({ item }) => item === last);
    const more = at < ahead.length - 1;
    const { position, item } = ahead[at] ?? { position: '', item: '' };
    return {
      items: found.slice(0, limit),
      more,
      total: places.length,
      ...(more && where !== undefined && { lookedTo: { position, item } }),
      ...(fromEnd === true && { fromEnd }),
    };
  };
  const readFrom = (from: number, before: readonly Item[]): Observable<Page> => {
    const asked = ahead.slice(from, from + (where === undefined ? limit - before.length : EXAMINED_AT_ONCE));
    if (asked.length === 0) return of(pageTo(from, before));
    return readSome(asked.map(({ item }) => item)).pipe(
      concatMap((items) => {
        const byName = itemsByName(items);
        // Use the positions from the earlier read, not the items' current ones. The next page then starts at the right place even
        // if the last item has just moved.
        const read = asked.flatMap(({ item, position }) => (byName.has(item) ? { ...byName.get(item)!, position } : []));
        const found = [...before, ...read.filter(({ value }) => where === undefined || matches(value, where))];
        const end = from + asked.length;
        const isOver = found.length >= limit || end >= ahead.length || (where !== undefined && end >= EXAMINED_MAX);
        return isOver ? of(pageTo(end, found)) : readFrom(end, found);
      }),
    );
  };
  return readFrom(0, []);
}
