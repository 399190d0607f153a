/** Evicts the items of a list with limits during a migration. Only the serving store decides which of them were refreshed. */
import type { CallContext } from '@app/contracts';
import type { EvictRequest, Retention } from '@app/list-store';
import { concatMap, map, of } from 'rxjs';
import { isSame } from './dual-write.js';
import { makeItemsEqual, readItems } from './equal-items.js';
import type { MigrationSide } from './migration-plan.js';

type Evicted = ReturnType<Retention['evict']>;

export function evictInOne(side: MigrationSide, request: EvictRequest, context: CallContext): Evicted {
  const { store } = side;
  if (side.made(request.seen)) return store.retention!.evict(request, context);
  // The items were read before a cutover, so find the same versions in this store.
  const key = { table: request.table, row: request.row };
  return store.list({ ...key, level: 'QUORUM', limit: 1 }, context).pipe(
    concatMap(({ seen }) =>
      readItems(store, key, namesIn(request), context).pipe(
        map((found) => found.flatMap((one, at) => (isSame(one, request.items[at]!, false) ? one! : []))),
        concatMap((items) => (items.length === 0 ? of({ seen }) : store.retention!.evict({ ...key, items, seen }, context))),
      ),
    ),
  );
}

export function dualEvict(first: MigrationSide, second: MigrationSide, request: EvictRequest, context: CallContext): Evicted {
  const key = { table: request.table, row: request.row };
  return evictInOne(first, request, context).pipe(
    concatMap((reply) => makeItemsEqual(first.store, second.store, key, namesIn(request), context).pipe(map(() => reply))),
  );
}

const namesIn = ({ items }: EvictRequest): string[] => items.map(({ item }) => item);
