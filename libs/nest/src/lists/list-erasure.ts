/** Lets a device tell an erased list from an emptied one. Any application may read the erasure record of one owner. */
import { concatMap, map, type OperatorFunction, pipe } from 'rxjs';
import type { CallContext, RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { erasedAt, subjectOfRow } from '@app/privacy';
import { explainErasedGroup } from '../access/erased-group.js';

/** Adds `erasedAt` to a page. An erasure is recorded before it clears a list, so the record is read after the page. */
export const withErasure = <Page extends object>(
  store: ListStore,
  row: RowKey,
  context: CallContext,
): OperatorFunction<Page, Page> =>
  pipe(
    explainErasedGroup<Page>(store, row, context),
    concatMap((page) =>
      erasedAt(store, subjectOfRow(row)!, () => context).pipe(
        map((atMs) => ({ ...page, erasedAt: atMs === null ? null : new Date(atMs).toISOString() })),
      ),
    ),
  );
