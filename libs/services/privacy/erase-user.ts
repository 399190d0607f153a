/**
 * Erases a user or another subject (subjects.ts).
 *
 * The erasure is recorded before its rows are cleared, so that removed data has a record that prevents a restore
 * from bringing it back. Only oversized rows are cleared first; see `fitted`. A retry is a new erasure, which needs no token.
 */
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  forkJoin,
  from,
  map,
  mergeMap,
  type Observable,
  of,
  reduce,
  throwError,
} from 'rxjs';
import { type RowKey, TriptychError } from '@app/contracts';
import { chunksOf, type RowReply } from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { briefly, inOrder, type ReadBasis, readBases } from './erasure-bases.js';
import { closeErasure, erasedAt, openErasure, recordErasure } from './erasure-records.js';
import { type Erasure, type OpenErasure, openValue } from './erasure-rows.js';
import type { NextContext } from './read-row.js';
import { isFull } from './row-paths.js';
import { clearErased } from './sweep.js';
import { enginesOf, type UserStores } from './user-stores.js';

export interface ErasePorts extends UserStores {
  readonly clock: Clock;
  readonly random: Random;
}

/** The session of the device that erases. */
export interface ErasingSession {
  seenOf(key: RowKey): Uint8Array | undefined;
  /** Receives the reply for each row once all rows are cleared. The favorites come last, so that a full token keeps them. */
  record(key: RowKey, reply: RowReply): void;
}

const NO_SESSION: ErasingSession = { seenOf: () => undefined, record: () => {} };
const VALUE_MAX_BYTES = 8 * 1024;

/**
 * Emits once a quorum has the record and has cleared every row. Fails with the errors of the store, with LIST_FULL if too many
 * erasures are open, or with STORE_TABLE_UNKNOWN if the record needs a data format that cannot be activated yet. After any other
 * failure, or after unsubscribing, a sweep may still finish the erasure.
 */
export function eraseUser(ports: ErasePorts, user: string, context: NextContext, session = NO_SESSION): Observable<Erasure> {
  return eraseAndCount(ports, user, context, session).pipe(map(({ erasure }) => erasure));
}

/** Like `eraseUser`, and also emits the number of items that were removed. */
function eraseAndCount(
  ports: ErasePorts,
  user: string,
  context: NextContext,
  session = NO_SESSION,
): Observable<{ erasure: Erasure; items: number }> {
  const { store, clock, random } = ports;
  const clear = (rows: readonly ReadBasis[]) =>
    inOrder(rows, ({ table, row, within, read }) =>
      store.clear({ table, row, level: 'QUORUM', seen: read.seen, within }, context()).pipe(
        map((reply) => (read.achieved.tokenAhead ? { ...reply, achieved: { ...reply.achieved, tokenAhead: true } } : reply)),
        map((reply) => ({ key: { table, row }, reply })),
      ),
    );
  return forkJoin([readBases(ports, user, context, (key) => session.seenOf(key)), erasedAt(store, user, context)]).pipe(
    concatMap(([{ rows, isPartial, newestMs }, previousMs]) => {
      // A restore orders erasures by their times, and identifies erased items by their dates, even if a clock was wrong.
      const erasure = { user, erasedAtMs: Math.max(Math.floor(clock.wallMs()), newestMs + 1, (previousMs ?? 0) + 1) };
      // A cutover can move the items of an interrupted erasure to a store that its bases do not cover.
      const { open, oversized } = fitted({ ...erasure, isPartial: isPartial || Boolean(ports.migration) }, rows);
      return concat(
        clear(oversized),
        defer(() => openErasure(store, open, random, context)).pipe(
          concatMap((opened) =>
            record(ports, opened, context).pipe(
              concatMap(() => clear(rows)),
              concatMap((cleared) => finish(ports, opened, rows, context).pipe(map(() => cleared))),
            ),
          ),
        ),
      ).pipe(
        reduce((all, cleared) => [...cleared, ...all]),
        map((cleared) => {
          for (const { key, reply } of cleared.toReversed()) session.record(key, reply);
          return { erasure, items: cleared.reduce((items, { reply }) => items + reply.removed, 0) };
        }),
      );
    }),
    catchError((error: unknown) => throwError(() => withoutPending(error))),
  );
}

/** Adds the bases that fit into one value. A sweep cannot clear the `oversized` rows, so they must be cleared beforehand. */
function fitted(erasure: Omit<OpenErasure, 'id'>, rows: readonly ReadBasis[]) {
  const bases: ReadBasis[] = [];
  const oversized: ReadBasis[] = [];
  for (const basis of rows.filter(({ isEmpty }) => !isEmpty))
    (openValue({ ...erasure, bases: [...bases, basis] }).length <= VALUE_MAX_BYTES ? bases : oversized).push(basis);
  return { open: { ...erasure, bases }, oversized };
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
      // A sweep could not record the erasure either.
      isFull(error) || (error instanceof TriptychError && error.code === 'STORE_TABLE_UNKNOWN')
        ? closeErasure(store, erasure, context).pipe(concatMap(() => throwError(() => error)))
        : throwError(() => error),
    ),
  );
}

/** During a migration, also erases the user in the store that is not serving. That store may be down, so errors are ignored. */
function finish(ports: ErasePorts, erasure: OpenErasure, keys: readonly RowKey[], context: NextContext): Observable<unknown> {
  if (!ports.migration) return of(null);
  const optional = briefly(context, ports.clock);
  return forkJoin([
    inOrder(keys, (key) => clearErased(ports, erasure, key, 'ALL', optional)),
    ...enginesOf(ports).map((engine) => recordErasure(engine, erasure, optional)),
  ]).pipe(catchError(() => of(null)));
}

/** Drops the `pending` of an inner write, which the caller cannot use. */
function withoutPending(error: unknown): unknown {
  if (!(error instanceof TriptychError)) return error;
  const message = isFull(error) ? 'the cluster has no room to record another erasure' : error.message;
  return new TriptychError(error.code, message, error.details, { cause: error });
}
