/**
 * Erases a user. The erasure is recorded before anything is removed, so that removed data always has a record that
 * prevents a restore from bringing it back. A retry is a new erasure, which needs no token.
 */
import { catchError, concatMap, defer, EMPTY, from, map, mergeMap, type Observable, of, reduce, throwError, toArray } from 'rxjs';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import { chunksOf, type ListStore } from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { closeErasure, openErasure, recordErasure } from './erasure-records.js';
import type { Erasure, OpenErasure } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import type { NextContext } from './read-row.js';
import { sweepEngine } from './sweep.js';
import { enginesOf, type UserStores } from './user-stores.js';

export interface ErasePorts extends UserStores {
  readonly clock: Clock;
  readonly random: Random;
}

const ROWS_AT_ONCE = 4;
/** How long to spend on replicas beyond a quorum, and on the store that is not serving during a migration. Either may be down. */
const OPTIONAL_STEPS_MS = 2_000;

/**
 * Emits once a quorum has the record and has cleared every row. Fails with the errors of the store, or with LIST_FULL if the
 * cluster has no room for the record. After any other failure, or after unsubscribing, a sweep may still finish the erasure.
 */
export function eraseUser(ports: ErasePorts, user: string, context: NextContext): Observable<Erasure> {
  return eraseAndCount(ports, user, context).pipe(map(({ erasure }) => erasure));
}

/** Like `eraseUser`, and also emits the number of items that were removed. */
function eraseAndCount(ports: ErasePorts, user: string, context: NextContext): Observable<{ erasure: Erasure; items: number }> {
  const { store } = ports;
  const clear = (keys: readonly RowKey[]): Observable<number> =>
    from(keys).pipe(
      mergeMap((key) => store.clear({ ...key, level: 'QUORUM' }, context()), ROWS_AT_ONCE),
      reduce((items, { removed }) => items + removed, 0),
    );
  return defer(() => openErasure(store, user, ports, context)).pipe(
    concatMap((erasure) =>
      record(ports, erasure, context).pipe(
        concatMap(() => rowsOfUser(store, user, context)),
        concatMap((keys) => clear(keys).pipe(concatMap((items) => finish(ports, erasure, keys, context).pipe(map(() => items))))),
        map((items) => ({ erasure: { user, erasedAtMs: erasure.erasedAtMs }, items })),
      ),
    ),
    catchError((error: unknown) => throwError(() => withoutPending(error))),
  );
}

export interface ErasedUsers {
  readonly erased: Erasure[];
  /** The erased users whose lists were all empty. */
  readonly withoutData: string[];
  readonly failed: { readonly user: string; readonly error: Error }[];
}

const USERS_AT_ONCE = 8;
const BATCH_USERS = 200;
/** After this many failures, the cluster is considered unavailable. */
const FAILURES_MAX = 20;

/** Erases several users, and emits the results. Starts no further erasure once the signal is aborted, or after 20 failures. */
export function eraseUsers(
  ports: ErasePorts,
  users: readonly string[],
  context: NextContext,
  { signal, onProgress }: { readonly signal: AbortSignal; readonly onProgress: (done: number) => void },
): Observable<ErasedUsers> {
  return defer(() => {
    const results: ErasedUsers = { erased: [], withoutData: [], failed: [] };
    const erase = (user: string): Observable<unknown> =>
      signal.aborted || results.failed.length >= FAILURES_MAX
        ? EMPTY
        : eraseAndCount(ports, user, context).pipe(
            map(({ erasure, items }) => {
              if (items === 0) results.withoutData.push(user);
              onProgress(results.erased.push(erasure));
            }),
            catchError((error: Error) => of(results.failed.push({ user, error }))),
          );
    // `mergeMap` recurses if inner Observables complete at once, so a long queue is split into batches.
    return from(chunksOf(users, BATCH_USERS)).pipe(
      concatMap((some) => from(some).pipe(mergeMap(erase, USERS_AT_ONCE))),
      reduce(() => results, results),
    );
  });
}

function record({ store }: ErasePorts, erasure: OpenErasure, context: NextContext): Observable<unknown> {
  return recordErasure(store, erasure, context).pipe(
    catchError((error: unknown) =>
      isFull(error)
        ? closeErasure(store, erasure, context).pipe(concatMap(() => throwError(() => error)))
        : throwError(() => error),
    ),
  );
}

/** Runs the best-effort steps. Their failure does not fail the erasure. */
function finish(ports: ErasePorts, erasure: OpenErasure, keys: readonly RowKey[], context: NextContext): Observable<unknown> {
  const deadlineMs = ports.clock.monotonicMs() + OPTIONAL_STEPS_MS;
  const briefly = (): CallContext => {
    const next = context();
    return { ...next, deadlineMs: Math.min(deadlineMs, next.deadlineMs) };
  };
  const engines = enginesOf(ports);
  return from([
    ...engines.map((engine) => advanceClocks(engine, erasure, keys, briefly)),
    ...(ports.migration ? engines.map((engine) => sweepEngine(ports, engine, erasure, 'QUORUM', briefly)) : []),
  ]).pipe(
    mergeMap((step$) => step$.pipe(catchError(() => EMPTY))),
    toArray(),
  );
}

/**
 * Advances the clocks of the user's replicas to the time of the erasure, by removing a nonexistent item. Otherwise, a
 * replica whose clock is behind could date the user's next add before the erasure, and a sweep would remove it.
 */
function advanceClocks(
  engine: ListStore,
  erasure: OpenErasure,
  keys: readonly RowKey[],
  context: NextContext,
): Observable<unknown> {
  const removal = { item: erasure.id, operation: { kind: 'remove' }, writtenBeforeMs: erasure.erasedAtMs } as const;
  const tell = (key: RowKey) => engine.write({ ...key, ...removal, level: 'ALL', fallback: 'QUORUM' }, context());
  return from(keys).pipe(mergeMap((key) => tell(key).pipe(catchError(() => EMPTY)), ROWS_AT_ONCE));
}

const isFull = (error: unknown): boolean => error instanceof TriptychError && error.code === 'LIST_FULL';

/** Drops the `pending` of an inner write, which the caller cannot use. */
function withoutPending(error: unknown): unknown {
  if (!(error instanceof TriptychError)) return error;
  const message = isFull(error) ? 'the cluster has no room to record another erasure, so nothing was erased' : error.message;
  return new TriptychError(error.code, message, error.details, { cause: error });
}
