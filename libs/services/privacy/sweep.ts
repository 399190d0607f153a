/**
 * Finishes erasures. A clear removes only what a quorum has, so an unacknowledged add in a partitioned zone can appear later. An erase
 * can also be interrupted, or miss the store that is not serving during a migration. An erasure therefore stays open until a sweep
 * has found nothing on all replicas of all of the user's rows, in every region.
 *
 * The user id may be in use again by then, so a sweep removes only the versions that are dated before the erasure. A write with
 * an explicit date closes the user's erasures first (guarded-store.ts).
 */
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  from,
  ignoreElements,
  map,
  mergeMap,
  type Observable,
  of,
  reduce,
  throwError,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type Item, type RowKey, serviceContext } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import type { Clock } from '@app/time';
import { closeErasure, isOpen, openErasures, recordErasure } from './erasure-records.js';
import { type OpenErasure, openRowOf } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import type { NextContext, RowReader } from './read-row.js';
import { enginesOf, type UserStores } from './user-stores.js';

/** Exceeds both the request timeout and the time that a backup waits for its nodes' marks. */
export const SWEEP_EVERY_MS = 15_000;
const CALL_TIMEOUT_MS = 5_000;
const CALLS_AT_ONCE = 8;

const sum = reduce((total: number, count: number) => total + count, 0);

/** Another region may hold an add, or even a declared list, that has not replicated yet. */
const inEveryRegion = (reader: RowReader): RowReader => ({
  list: (request, context) => reader.list({ ...request, everyRegion: true }, context),
});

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
  const sweepRow = (key: RowKey): Observable<number> =>
    readList(reach(engine), key, context, level).pipe(
      map((items) => items.filter(({ writtenAtMs }) => writtenAtMs < erasure.erasedAtMs)),
      concatMap((items) =>
        items.length === 0 ? EMPTY : ifOpenEverywhere(removeErased(stores, engine, erasure, { key, items, level }, context)),
      ),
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

/** Sweeps an erasure, and closes it if nothing was left. While a replica is unreachable, sweeps at QUORUM and then fails. */
function advance(stores: UserStores, erasure: OpenErasure, context: NextContext): Observable<unknown> {
  return sweepErasure(stores, erasure, context).pipe(
    // Leave the erasure open for another round after a removal. A backup that sees it closed then also has the removal.
    concatMap((count) => (count === 0 ? closeErasure(stores.store, erasure, context) : of(null))),
    catchError((error: unknown) =>
      from(enginesOf(stores)).pipe(
        concatMap((engine) => sweepEngine(stores, engine, erasure, 'QUORUM', context).pipe(catchError(() => EMPTY))),
        sum,
        concatMap(() => throwError(() => error)),
      ),
    ),
  );
}

export interface SweepPorts extends UserStores {
  readonly clock: Clock;
  /** Called at most once a round, with the number of erasures that could not be swept and one of the errors. */
  readonly onFailure: (count: number, error: unknown) => void;
}

/**
 * Sweeps open erasures in rounds until unsubscribed, and never fails. An erasure is first swept one round after it was found.
 * Several processes may sweep at the same time.
 */
export function sweepContinuously(ports: SweepPorts): Observable<never> {
  const { store, clock, onFailure } = ports;
  const context = (): CallContext => serviceContext('erasures', clock.monotonicMs() + CALL_TIMEOUT_MS);
  const round = (known: ReadonlySet<string>): Observable<ReadonlySet<string>> =>
    openErasures(store, context).pipe(
      concatMap((open) => {
        const errors: unknown[] = [];
        // A user's latest erasure covers the others. Closing those at once keeps one user from filling a row during an outage.
        const latest = new Map(open.toSorted((a, b) => a.erasedAtMs - b.erasedAtMs).map(({ user, id }) => [user, id]));
        const attempt = (erasure: OpenErasure) =>
          (latest.get(erasure.user) === erasure.id
            ? advance(ports, erasure, context)
            : closeErasure(store, erasure, context)
          ).pipe(catchError((error) => of(errors.push(error))));
        return from(open.filter(({ id }) => known.has(id))).pipe(
          mergeMap(attempt, CALLS_AT_ONCE),
          reduce(() => null, null),
          map(() => {
            if (errors.length > 0) onFailure(errors.length, errors[0]);
            return new Set(open.map(({ id }) => id));
          }),
        );
      }),
      // The gateway's readiness already reports that the store is unreachable.
      catchError(() => of(known)),
    );
  return defer(() => of<ReadonlySet<string>>(new Set())).pipe(
    expand((known) => pause(clock, SWEEP_EVERY_MS).pipe(concatMap(() => round(known)))),
    ignoreElements(),
  );
}
