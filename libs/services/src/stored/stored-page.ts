/** Turns store replies into the pages and lookups of a service. */
import type { CallContext, Item, ListRequest, RowKey } from '@app/contracts';
import type { ListStore, RowReply } from '@app/list-store';
import { defer, map, type Observable } from 'rxjs';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ReplyMetadata } from '../service.js';

export const consistencyOf = ({ level, fallback, seen }: ConsistencyOptions): ConsistencyOptions => ({ level, fallback, seen });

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
  const { level, fallback, seen, limit, after, fromEnd } = request;
  return defer(() => {
    const asked = { table: row.table, row: row.row, level, fallback, seen, limit, after, where: where?.() };
    return listStore.list(fromEnd ? { ...asked, fromEnd } : asked, context);
  }).pipe(
    map((reply) => {
      if (reply.fromEnd) return { ...metadataOf(reply), items: allShown(reply.items, shown), next: null, hasEarlier: reply.more };
      const last = reply.lookedTo ?? reply.items.at(-1);
      const next = reply.more && last !== undefined ? { position: last.position, item: last.item } : null;
      return { achieved: reply.achieved, seen: reply.seen, items: allShown(reply.items, shown), next };
    }),
  );
}

function allShown<T>(items: readonly Item[], shown: (item: Item) => T | null): T[] {
  const all: T[] = [];
  for (const item of items) {
    const each = shown(item);
    if (each !== null) all.push(each);
  }
  return all;
}

/**
 * Looks up items by film id. Errors of `ListStore.get` are forwarded.
 * @param shown converts an item, or returns null if it is unreadable
 */
export function storedLookup<T>(
  listStore: Pick<ListStore, 'get'>,
  row: RowKey,
  request: ConsistencyOptions & { readonly films: readonly string[] },
  shown: (item: Item) => T | null,
  context: CallContext,
): Observable<LookupReply<T>> {
  return defer(() => listStore.get({ ...row, ...consistencyOf(request), items: request.films }, context)).pipe(
    map((reply) => ({ ...metadataOf(reply), found: reply.items.map((item) => (item === null ? null : shown(item))) })),
  );
}
