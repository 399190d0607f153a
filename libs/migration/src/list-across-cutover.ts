/**
 * Reads a page whose cursor may come from the other store. Each engine has its own positions, so such a cursor is translated to the
 * same item's position in this store. If the item is gone, paging restarts, because repeating items is better than skipping any.
 */
import { concatMap, map, type Observable } from 'rxjs';
import type { CallContext, ListRequest } from '@app/contracts';
import type { ListReply, ListStoreRequest } from '@app/list-store';
import type { MigrationSide } from './migration-plan.js';

export function listAcrossCutover(
  side: MigrationSide,
  request: ListRequest & ListStoreRequest,
  context: CallContext,
): Observable<ListReply> {
  const field = (['after', 'before', 'anchor'] as const).find(
    (name) => request[name] && !side.madePosition(request[name].position),
  );
  if (field === undefined) return side.store.list(request, context);
  const { table, row } = request;
  const { item } = request[field]!;
  return side.store.get({ table, row, items: [item], level: 'QUORUM' }, context).pipe(
    concatMap(({ items: [found] }) => {
      const translated = found ? { position: found.position, item } : null;
      const reply$ = listAcrossCutover(side, { ...request, [field]: translated ?? undefined }, context);
      return field === 'after' ? reply$ : reply$.pipe(map((reply) => ({ ...reply, translated })));
    }),
  );
}
