/**
 * Reads a whole row that may be changing. Its pages are read at different times, so together they can hold items that never
 * coexisted, and can miss an item that moves. The engine therefore names the items that have changed since the first page.
 */
import { concatMap, defer, EMPTY, expand, from, map, type Observable, toArray } from 'rxjs';
import { type CallContext, type Item, ITEMS_AT_ONCE_MAX } from '@app/contracts';
import { chunksOf } from './chunks-of.js';
import type { ListReply, ListStore, ListStoreRequest, RowReply } from './list-store.js';
import { LIST_PAGE_ITEMS } from './read-list.js';

export interface WholeRow {
  /** In list order. Those that are not in `changed` were all in the row when the first page was read. */
  readonly items: readonly Item[];
  readonly changed: ReadonlySet<string>;
  /** False if an item that moved may be missing, which happens only on store nodes of 0.4.0. */
  readonly isComplete: boolean;
  /** The replies of all reads, in order. */
  readonly replies: readonly RowReply[];
}

type Place = Pick<Item, 'position' | 'item'>;
const compareText = (a: string, b: string): number => Number(a > b) - Number(a < b);
export const byPlace = (a: Place, b: Place): number => compareText(a.position, b.position) || compareText(a.item, b.item);

/**
 * Fails like `ListStore.list`.
 * @param context returns the context for the next read
 */
export function readRow(
  store: Pick<ListStore, 'list' | 'get'>,
  request: ListStoreRequest & { readonly forLimits?: true },
  context: () => CallContext,
): Observable<WholeRow> {
  const after = ({ achieved, seen }: RowReply): typeof request => {
    // Only a first page can be linearizable.
    const level = achieved.level === 'LINEARIZABLE' ? 'QUORUM' : achieved.level;
    return { ...request, seen, level, ...(level === request.fallback && { fallback: undefined }) };
  };
  const paging = { limit: LIST_PAGE_ITEMS, whole: true } as const;
  const pagesFrom = (first: ListReply): Observable<ListReply[]> =>
    from([first]).pipe(
      expand((page) => {
        const last = page.items.at(-1);
        if (!page.more || last === undefined) return EMPTY;
        const place = { position: last.position, item: last.item };
        return store.list({ ...after(page), ...paging, after: place, since: first.seen }, context());
      }),
      toArray(),
    );
  const completed = (pages: readonly ListReply[]): Observable<WholeRow> => {
    const items = new Map(pages.flatMap((page) => page.items).map((one) => [one.item, one]));
    const changed = new Set(pages.slice(1).flatMap((page) => page.changed ?? page.items.map(({ item }) => item)));
    const isComplete = pages.length === 1 || pages.at(-1)!.changed !== undefined;
    const missed = [...changed].filter((item) => !items.has(item));
    return from(chunksOf(missed, ITEMS_AT_ONCE_MAX)).pipe(
      concatMap((names) => store.get({ ...after(pages.at(-1)!), items: names }, context())),
      toArray(),
      map((lookups) => {
        const found = lookups.flatMap((lookup) => lookup.items.filter((one) => one !== null));
        return { items: [...items.values(), ...found].sort(byPlace), changed, isComplete, replies: [...pages, ...lookups] };
      }),
    );
  };
  return defer(() => store.list({ ...request, ...paging }, context())).pipe(concatMap(pagesFrom), concatMap(completed));
}
