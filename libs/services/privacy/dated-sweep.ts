/**
 * Sweeps the erasures that an older release opened. They have a time but no bases, so the sweep removes the versions that are dated
 * before that time. A write with an explicit date closes such erasures first (guarded-store.ts).
 */
import { concatMap, EMPTY, from, map, mergeMap, type Observable, reduce } from 'rxjs';
import { DECLARED_LIST_TABLES, type Item, type RowKey } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { isOpen, recordErasure } from './erasure-records.js';
import { type OpenErasure, openRowOf } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import { inEveryRegion, type NextContext, type RowReader } from './read-row.js';
import { enginesOf, type UserStores } from './user-stores.js';

const CALLS_AT_ONCE = 8;

const sum = reduce((total: number, count: number) => total + count, 0);

/** Removes the items' versions from before the erasure, as long as the erasure is open. Emits the number of removals. */
export function removeErased(
  { store }: UserStores,
  engine: ListStore,
  erasure: OpenErasure,
  { key, items, level }: { readonly key: RowKey; readonly items: readonly Item[]; readonly level: 'QUORUM' | 'ALL' },
  context: NextContext,
): Observable<number> {
  const removal = { operation: { kind: 'remove' }, writtenBeforeMs: erasure.erasedAtMs, level } as const;
  // Check before each removal, because an import may close the erasure during a long sweep, and write the item with an old date.
  const remove = ({ item }: Item): Observable<number> =>
    isOpen(store, erasure, context).pipe(
      concatMap((is) => (is ? engine.write({ table: key.table, row: key.row, item, ...removal }, context()) : EMPTY)),
      map(() => 1),
    );
  return from(items).pipe(mergeMap(remove, CALLS_AT_ONCE), sum);
}

/**
 * Removes the user's items from before the erasure in one engine, and then records the erasure there. Emits the number of items.
 * Fails with the errors of the stores. At either level, it removes nothing unless a quorum of every region responds.
 */
export function sweepEngine(
  stores: UserStores,
  engine: ListStore,
  erasure: OpenErasure,
  level: 'QUORUM' | 'ALL',
  context: NextContext,
): Observable<number> {
  const { store } = stores;
  // An import in another region may have closed the erasure and written these items, which can replicate before the closure.
  const ifOpenEverywhere = (remove$: Observable<number>): Observable<number> =>
    readList(inEveryRegion(store), openRowOf(erasure.user), context, level).pipe(
      concatMap((open) => (open.some(({ item }) => item === erasure.id) ? remove$ : EMPTY)),
    );
  const reach = (reader: RowReader): RowReader => (level === 'ALL' ? inEveryRegion(reader) : reader);
  const isOld = ({ writtenAtMs }: Item): boolean => writtenAtMs < erasure.erasedAtMs;
  const read = (key: RowKey): Observable<Item[]> => readList(reach(engine), key, context, level);
  const countRemoved = (key: RowKey, items: readonly Item[]): Observable<number> =>
    read(key).pipe(
      map((left) => new Set(left.map(({ item }) => item))),
      map((left) => items.filter((one) => isOld(one) || !left.has(one.item)).length),
    );
  const sweepRow = (key: RowKey): Observable<number> =>
    read(key).pipe(
      // An updated item shows the date of its update, so only the store can tell whether an item of a map is old.
      map((items) => (key.table === DECLARED_LIST_TABLES.map ? items : items.filter(isOld))),
      concatMap((items) => {
        if (items.length === 0) return EMPTY;
        const removed$ = ifOpenEverywhere(removeErased(stores, engine, erasure, { key, items, level }, context));
        return items.every(isOld) ? removed$ : removed$.pipe(concatMap(() => countRemoved(key, items)));
      }),
    );
  return rowsOfUser(reach(store), erasure.user, context).pipe(
    concatMap((keys) => keys),
    concatMap(sweepRow),
    sum,
    concatMap((count) => recordErasure(engine, erasure, context).pipe(map(() => count))),
  );
}

/** Sweeps all replicas in all engines, and emits the number of items removed. Fails if any replica is unreachable. */
export const sweepErasure = (stores: UserStores, erasure: OpenErasure, context: NextContext): Observable<number> =>
  from(enginesOf(stores)).pipe(
    concatMap((engine) => sweepEngine(stores, engine, erasure, 'ALL', context)),
    sum,
  );
