/**
 * Tells an offline queue what it must know before it sends a delayed change: whether the list was erased rather than emptied, whether
 * the date of a change matters, and whether the list or a position has changed. A stream shows the last two as well, but only as one
 * replica has them. Any application may read the erasure record of one owner.
 */
import { concatMap, defer, map, type Observable, tap } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { erasedAt, subjectOfRow } from '@app/privacy';
import type { ListDeclaration } from '@app/services';
import { explainErasedGroup } from '../access/erased-group.js';
import { versionOf } from '../events/event-id.js';
import type { ListSource } from '../paging/list-pages.js';
import type { StoreConnection } from '../store/store-connection.js';
import type { ListRoutes } from './list-routes.js';

function isLimited({ service }: ListRoutes): boolean {
  const { list } = service.declaration as Partial<ListDeclaration>;
  return (list?.keepNewest ?? list?.expireAfterMs) !== undefined;
}

/** Returns undefined if the service does not report positions. */
function positionsOf(found: readonly unknown[]): string[] | undefined {
  const positions = found.filter(Boolean).map((entry) => (entry as { readonly position?: unknown }).position);
  return positions.every((position) => typeof position === 'string') ? positions : undefined;
}

/** Reads a page, and adds the queue's fields. An erasure is recorded before it clears a list, so the record is read after the page. */
export function withQueueFields<Entry, Page extends object>(
  routes: ListRoutes,
  { store, sessionMemory }: StoreConnection,
  source: ListSource<Entry, object>,
  read: (source: ListSource<Entry, object>) => Observable<Page>,
  context: CallContext,
): Observable<Page> {
  const { row } = source;
  return defer(() => {
    const fields: { version?: string | undefined; positions?: string[] | undefined } = {};
    return read({
      ...source,
      page: (request) => source.page(request).pipe(tap(({ seen }) => (fields.version = seen && versionOf(seen, sessionMemory)))),
      lookup: (ids) => source.lookup(ids).pipe(tap(({ found }) => (fields.positions = positionsOf(found)))),
    }).pipe(
      explainErasedGroup<Page>(store, row, context),
      concatMap((page) =>
        erasedAt(store, subjectOfRow(row)!, () => context).pipe(
          map((atMs) => ({
            ...page,
            erasedAt: atMs === null ? null : new Date(atMs).toISOString(),
            isLimited: isLimited(routes),
            ...fields,
          })),
        ),
      ),
    );
  });
}
