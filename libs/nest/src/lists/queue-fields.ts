/**
 * Tells an offline queue what it must know before it sends a delayed change: whether the list was erased rather than emptied, and
 * whether the date of a change matters. Any application may read the erasure record of one owner.
 */
import { concatMap, map, type OperatorFunction, pipe } from 'rxjs';
import type { CallContext, RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { erasedAt, subjectOfRow } from '@app/privacy';
import type { ListDeclaration } from '@app/services';
import { explainErasedGroup } from '../access/erased-group.js';
import type { ListRoutes } from './list-routes.js';

function isLimited({ service }: ListRoutes): boolean {
  const { list } = service.declaration as Partial<ListDeclaration>;
  return (list?.keepNewest ?? list?.expireAfterMs) !== undefined;
}

/** Adds `erasedAt` and `isLimited` to a page. An erasure is recorded before it clears a list, so the record is read after the page. */
export const withQueueFields = <Page extends object>(
  routes: ListRoutes,
  store: ListStore,
  row: RowKey,
  context: CallContext,
): OperatorFunction<Page, Page> =>
  pipe(
    explainErasedGroup<Page>(store, row, context),
    concatMap((page) =>
      erasedAt(store, subjectOfRow(row)!, () => context).pipe(
        map((atMs) => ({ ...page, erasedAt: atMs === null ? null : new Date(atMs).toISOString(), isLimited: isLimited(routes) })),
      ),
    ),
  );
