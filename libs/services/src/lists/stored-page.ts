/** Turns store replies into the pages and lookups of a service. */
import { deferMap } from '@app/circuit';
import type { CallContext, Item, ListRequest, RowKey } from '@app/contracts';
import type { ListStore, ListStoreRequest, RowReply } from '@app/list-store';
import type { Observable } from 'rxjs';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ReplyMetadata } from '../service.js';

export const metadataOf = ({ achieved, seen }: RowReply): ReplyMetadata => ({ achieved, seen });

/**
 * Reads one page. Errors of `ListStore.list` are forwarded.
 * @param shown converts an item, or returns null to omit it, so a page may be shorter than the limit
 */
export function storedPage<T>(
  listStore: Pick<ListStore, 'list'>,
  row: RowKey,
  request: PageRequest,
  shown: (item: Item) => T | null,
  context: CallContext,
  where?: () => ListRequest['where'],
): Observable<PageReply<T>> {
  const { level, fallback, seen, limit, after, fromEnd, descending, withTotal, whole, anchor } = request;
  let isCounted = false;
  return deferMap(
    () => {
      const asked: Mutable<ListRequest & ListStoreRequest> = {
        table: row.table,
        row: row.row,
        level,
        fallback,
        seen,
        limit,
        after,
        where: where?.(),
      };
      // The store's total ignores the filter.
      isCounted = withTotal === true && asked.where === undefined;
      if (isCounted) asked.withTotal = true;
      if (whole) Object.assign(asked, { whole, anchor });
      if (descending) Object.assign(asked, { after: undefined, before: after });
      if (fromEnd || descending) asked.fromEnd = true;
      return listStore.list(asked, context);
    },
    (reply) => {
      const items = allShown(reply.items, whole ? withPosition(shown) : shown);
      const page: Mutable<PageReply<T>> = { achieved: reply.achieved, seen: reply.seen, items, next: null };
      const last = reply.lookedTo ?? reply.items.at(-1);
      if (reply.fromEnd && !descending) page.hasEarlier = reply.more;
      else if (reply.more && last !== undefined) page.next = { position: last.position, item: last.item };
      if (descending && reply.fromEnd) page.descending = true;
      if (isCounted && reply.total !== undefined) page.total = reply.total;
      if (whole && reply.translated !== undefined) page.translated = reply.translated;
      return page;
    },
  );
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

const withPosition =
  <T>(shown: (item: Item) => T | null) =>
  (item: Item): T | null => {
    const entry = shown(item);
    return entry && { ...entry, position: item.position };
  };

function allShown<T>(items: readonly Item[], shown: (item: Item) => T | null): T[] {
  const all: T[] = [];
  for (const item of items) {
    const each = shown(item);
    if (each !== null) all.push(each);
  }
  return all;
}

/**
 * Looks up items by id. Errors of `ListStore.get` are forwarded.
 * @param shown converts an item, or returns null if it is unreadable
 */
export function storedLookup<T>(
  listStore: Pick<ListStore, 'get'>,
  row: RowKey,
  { level, fallback, seen, withPositions }: ConsistencyOptions & { readonly withPositions?: boolean },
  items: readonly string[],
  shown: (item: Item) => T | null,
  context: CallContext,
): Observable<LookupReply<T>> {
  const entryOf = withPositions ? withPosition(shown) : shown;
  return deferMap(
    () => listStore.get({ ...row, level, fallback, seen, items }, context),
    (reply) => ({ ...metadataOf(reply), found: reply.items.map((item) => item && entryOf(item)) }),
  );
}
