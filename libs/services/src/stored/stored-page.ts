/** Turns store replies into the pages and lookups of a service. */
import type { CallContext, Item, ListRequest, RowKey } from '@app/contracts';
import type { ListStore, RowReply } from '@app/list-store';
import { defer, map, type Observable } from 'rxjs';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ReplyMetadata } from '../service.js';

export const consistencyOf = ({ level, fallback, seen }: ConsistencyOptions): ConsistencyOptions => ({ level, fallback, seen });

export const metadataOf = ({ achieved, seen }: RowReply): ReplyMetadata => ({ achieved, seen });

/** @param shown returns null for items to leave out, so a page may be short. Errors: those of `ListStore.list`. */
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

/** @param shown returns null for items that cannot be shown. Errors: those of `ListStore.get`. */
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
