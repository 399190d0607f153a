/**
 * Reads a page whose cursor may come from the other store. Each engine has its own positions, so such a cursor is translated to the
 * same item's position in this store, provided that the item is still where the cursor left it. Otherwise paging restarts, because
 * repeating items is better than skipping any.
 */
import { catchError, concatMap, forkJoin, map, type Observable, of } from 'rxjs';
import type { CallContext, ListRequest, RowKey } from '@app/contracts';
import type { ListReply, ListStore, ListStoreRequest } from '@app/list-store';
import type { MigrationSide } from './migration-plan.js';

type Place = NonNullable<ListRequest['after']>;

/** @param other the store that is not serving, or null if it does not receive every write */
export function listAcrossCutover(
  side: MigrationSide,
  other: ListStore | null,
  request: ListRequest & ListStoreRequest,
  context: CallContext,
): Observable<ListReply> {
  const field = (['after', 'before', 'anchor'] as const).find(
    (name) => request[name] && !side.madePosition(request[name].position),
  );
  if (field === undefined) return side.store.list(request, context);
  return (other === null ? of(null) : translate(request[field]!, request, other, side.store, context)).pipe(
    concatMap((translated) => {
      const reply$ = listAcrossCutover(side, other, { ...request, [field]: translated ?? undefined }, context);
      return field === 'after' ? reply$ : reply$.pipe(map((reply) => ({ ...reply, translated })));
    }),
  );
}

/**
 * Emits the place in `to` of the item at `place` in `from`, if the same item follows both places, and otherwise null. Comparing
 * the item's position in `from` with the cursor's would miss a move that has reached only `to` so far.
 */
function translate(
  place: Place,
  { table, row }: RowKey,
  from: ListStore,
  to: ListStore,
  context: CallContext,
): Observable<Place | null> {
  const { item } = place;
  const itemAfter = (store: ListStore, after: Place): Observable<string | undefined> =>
    store.list({ table, row, after, limit: 1, level: 'QUORUM' }, context).pipe(map(({ items }) => items[0]?.item));
  return to.get({ table, row, items: [item], level: 'QUORUM' }, context).pipe(
    concatMap(({ items: [found] }) => {
      if (!found) return of(null);
      const translated = { position: found.position, item };
      // A read must not fail because of the store that is not serving.
      const expected$ = itemAfter(from, place).pipe(catchError(() => of(null)));
      return forkJoin([expected$, itemAfter(to, translated)]).pipe(
        map(([expected, actual]) => (expected === actual ? translated : null)),
      );
    }),
  );
}
