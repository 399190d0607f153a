/**
 * Finishes erasures. An erase request can be interrupted, miss a replica or a region, or miss the store that is not serving during a
 * migration. An erasure therefore stays open until a sweep has found nothing to remove on all replicas, in every region.
 *
 * The user id may be in use again by then, so a sweep removes only the writes in the erasure's bases (erasure-bases.ts).
 */
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  from,
  ignoreElements,
  last,
  map,
  mergeMap,
  type Observable,
  of,
  reduce,
  throttle,
  throwError,
} from 'rxjs';
import { hintsOf, pause, readOnHints } from '@app/circuit';
import { type CallContext, ERASURE_SWEEP_EVERY_MS, type RowKey, serviceContext } from '@app/contracts';
import { readList } from '@app/list-store';
import type { Clock } from '@app/time';
import { sweepEngine, sweepErasure } from './dated-sweep.js';
import { closeErasure, openErasures, recordErasure, recordSweep } from './erasure-records.js';
import { OPEN_ROWS, type OpenErasure } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import { inEveryRegion, type NextContext } from './read-row.js';
import { enginesOf, type UserStores } from './user-stores.js';

/** A look reads every row of open erasures, so an idle process looks less often than it reads other rows. */
const IDLE_LOOK_EVERY_MS = 120_000;
const CALL_TIMEOUT_MS = 5_000;
const CALLS_AT_ONCE = 8;

const sum = reduce((total: number, count: number) => total + count, 0);

/** Removes the erasure's writes from one row, and emits the number of items. Fails like `ListStore.clear`. */
export function clearErased(
  { store, migration }: UserStores,
  { bases }: OpenErasure,
  { table, row }: RowKey,
  level: 'QUORUM' | 'ALL',
  context: NextContext,
): Observable<number> {
  const within = bases?.find((basis) => basis.table === table && basis.row === row)?.within ?? [];
  // During a migration, the clear also removes the copies from the other store.
  if (within.length === 0 && !migration) return of(0);
  return defer(() => store.clear({ table, row, level, within }, context())).pipe(map(({ removed }) => removed));
}

interface Sweep {
  readonly removed: number;
  readonly keptItems: number;
}

/** Sweeps all replicas in all regions and engines. Fails if any of them is unreachable. */
function sweepAll(stores: UserStores, erasure: OpenErasure, context: NextContext): Observable<Sweep> {
  if (erasure.bases === undefined)
    return sweepErasure(stores, erasure, context).pipe(map((removed) => ({ removed, keptItems: 0 })));
  const everywhere = inEveryRegion(stores.store);
  // The read exchanges the row with every region. Dates only serve to warn the operator.
  const sweepRow = (key: RowKey): Observable<Sweep> =>
    readList(everywhere, key, context, 'ALL').pipe(
      map((items) => items.filter(({ writtenAtMs }) => erasure.isPartial && writtenAtMs < erasure.erasedAtMs).length),
      concatMap((keptItems) =>
        clearErased(stores, erasure, key, 'ALL', context).pipe(map((removed) => ({ removed, keptItems }))),
      ),
    );
  return from(enginesOf(stores)).pipe(
    concatMap((engine) => recordErasure(engine, erasure, context)),
    last(),
    concatMap(() => rowsOfUser(everywhere, erasure.user, context)),
    concatMap((keys) => keys),
    concatMap(sweepRow),
    reduce((all, one) => ({ removed: all.removed + one.removed, keptItems: all.keptItems + one.keptItems })),
  );
}

/** Sweeps at QUORUM, for when a replica or a region is unreachable. Emits once. */
function sweepQuorum(stores: UserStores, erasure: OpenErasure, context: NextContext): Observable<number> {
  const { bases } = erasure;
  if (bases === undefined)
    return from(enginesOf(stores)).pipe(
      concatMap((engine) => sweepEngine(stores, engine, erasure, 'QUORUM', context).pipe(catchError(() => EMPTY))),
      sum,
    );
  return recordErasure(stores.store, erasure, context).pipe(
    concatMap(() => bases),
    concatMap((key) => clearErased(stores, erasure, key, 'QUORUM', context)),
    sum,
  );
}

/** Sweeps an erasure, and closes it if nothing was left. While a replica is unreachable, sweeps at QUORUM and then fails. */
function advance(ports: SweepPorts, erasure: OpenErasure, context: NextContext): Observable<unknown> {
  const { store, clock } = ports;
  return sweepAll(ports, erasure, context).pipe(
    concatMap(({ removed, keptItems }) => {
      // Leave the erasure open for another round after a removal. A backup that sees it closed then also has the removal.
      if (removed > 0) return of(null);
      const swept = { ...erasure, sweptAtMs: Math.floor(clock.wallMs()), keptItems };
      return recordSweep(store, swept, context).pipe(concatMap(() => closeErasure(store, erasure, context)));
    }),
    catchError((error: unknown) => sweepQuorum(ports, erasure, context).pipe(concatMap(() => throwError(() => error)))),
  );
}

export interface SweepPorts extends UserStores {
  readonly clock: Clock;
  /** Called at most once a round, with the number of erasures that could not be swept and one of the errors. */
  readonly onFailure: (count: number, error: unknown) => void;
}

/**
 * Sweeps open erasures in rounds until unsubscribed, and never fails. An erasure is first swept one round after it was found.
 * While none is open, a hint starts the next round. Several processes may sweep at the same time.
 */
export function sweepContinuously(ports: SweepPorts): Observable<never> {
  const { store, clock, onFailure } = ports;
  const context = (): CallContext => serviceContext('erasures', clock.monotonicMs() + CALL_TIMEOUT_MS);
  const round = (known: ReadonlySet<string>): Observable<ReadonlySet<string>> =>
    openErasures(store, context).pipe(
      concatMap((open) => {
        const errors: unknown[] = [];
        // Only a user's latest erasure waits for all replicas, so that one user cannot fill a row during an outage.
        const latest = new Map(open.toSorted((a, b) => a.erasedAtMs - b.erasedAtMs).map(({ user, id }) => [user, id]));
        const attempt = (erasure: OpenErasure) =>
          (latest.get(erasure.user) === erasure.id
            ? advance(ports, erasure, context)
            : sweepQuorum(ports, erasure, context).pipe(concatMap(() => closeErasure(store, erasure, context)))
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
    );
  const pause$ = pause(clock, ERASURE_SWEEP_EVERY_MS);
  // The gateway's readiness already reports that the store is unreachable.
  const nextRound = (known: ReadonlySet<string>): Observable<ReadonlySet<string>> =>
    pause$.pipe(concatMap(() => round(known).pipe(catchError(() => of(known)))));
  const untilNoneIsOpen = (): Observable<unknown> =>
    round(new Set()).pipe(expand((known) => (known.size > 0 ? nextRound(known) : EMPTY)));
  const hints$ = hintsOf(store, OPEN_ROWS).pipe(throttle(() => pause$, { leading: true, trailing: true }));
  return pause$.pipe(
    concatMap(() =>
      readOnHints({ hints$, clock, pollMs: ERASURE_SWEEP_EVERY_MS, idlePollMs: IDLE_LOOK_EVERY_MS }, untilNoneIsOpen),
    ),
    ignoreElements(),
  );
}
