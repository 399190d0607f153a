/**
 * Applies the rules that export and erasure need from every writer. An add that finds an existing item is
 * checked afterwards (repeated-adds.ts). Four kinds of write need a preliminary step:
 *
 * - The first write to a declared list in this process registers the list (list-registry.ts).
 * - The retry of a write that can add its item is rejected if its user has been erased since the first attempt. The date of
 *   an imported item stands in for the time of that attempt.
 * - A write with an age is rejected if its user has been erased since the change was made.
 * - An add with an explicit date, as in an import, first sweeps its user's open erasures. It also closes those of an older release,
 *   whose sweep would remove it as old data.
 */
import { catchError, concatMap, defer, map, type Observable, of, throwError, toArray } from 'rxjs';
import { type CallContext, CLOCK_SKEW_MAX_MS, type NewItem, type RowKey, TriptychError } from '@app/contracts';
import {
  type ListStore,
  type ListStoreRequest,
  sameOperation,
  UncertainBatch,
  UncertainWrite,
  type WriteAllReply,
  type WriteAllRequest,
  type WriteReply,
  type WriteRequest,
} from '@app/list-store';
import type { Clock } from '@app/time';
import { sweepErasure } from './dated-sweep.js';
import { closeErasure, erasedAt, openErasures } from './erasure-records.js';
import { registryOf } from './list-registry.js';
import { RecentErasures } from './recent-erasures.js';
import { addItem, completeBatch } from './repeated-adds.js';
import { clearErased } from './sweep.js';
import type { UserStores } from './user-stores.js';
import { subjectOfRow } from './subjects.js';

/** The state of a pending batch is prefixed with the time of the first attempt. */
const TIME_BYTES = 6;

type AgedRequest = ListStoreRequest & Pick<WriteRequest, 'ageMs'>;

export interface GuardOptions {
  /** Whether writes share their reads of the open erasures (recent-erasures.ts). Not for gateways. Default: false. */
  readonly sharesErasureReads?: boolean;
}

export function guardedStore(
  stores: UserStores,
  clock: Pick<Clock, 'wallMs' | 'monotonicMs'>,
  { sharesErasureReads = false }: GuardOptions = {},
): ListStore {
  const { store } = stores;
  const recent = sharesErasureReads ? new RecentErasures(store, clock) : null;

  const closeErasures = (key: RowKey, context: CallContext): Observable<unknown> => {
    const user = subjectOfRow(key);
    if (user === null) return of(null);
    const mayBeOpen$ = recent?.has(user, context) ?? of(true);
    return mayBeOpen$.pipe(concatMap((mayBeOpen) => (mayBeOpen ? closeErasuresOf(stores, user, key, context) : of(null))));
  };

  /** Returns when a device made the change, or Infinity if the request has no age. */
  const madeAtMs = ({ ageMs }: AgedRequest): number => (ageMs ? clock.wallMs() - ageMs : Infinity);

  /** Fails without a `pending`, because the caller's own write has not been sent. */
  const prepare = (key: AgedRequest, isDated: boolean, context: CallContext): Observable<unknown> =>
    registry
      .register(key, () => context)
      .pipe(
        concatMap(() => (key.ageMs ? rejectIfOlder(store, key, madeAtMs(key), context) : of(null))),
        concatMap(() => (isDated ? closeErasures(key, context) : of(null))),
        catchError((error: unknown) => throwError(() => notSent(error))),
      );

  const send = (request: WriteRequest, context: CallContext): Observable<WriteReply> =>
    request.operation.kind === 'add' && request.writtenAtMs === undefined
      ? addItem(stores, request, context, clock.wallMs())
      : store.write(request, context);

  const write = (request: WriteRequest, context: CallContext): Observable<WriteReply> => {
    const { pending, operation, writtenAtMs, seen } = request;
    const isDated = writtenAtMs !== undefined;
    const mayAdd =
      operation.kind === 'add' ||
      (operation.kind === 'update' && (operation.defaults ?? request.refreshAtMs ?? request.ageMs) !== undefined);
    const firstAttempt = mayAdd && pending && sameOperation(pending.operation, operation) && pending.result;
    const ready$ = firstAttempt
      ? rejectIfErased(store, request, Math.min(firstAttempt.writtenAtMs, writtenAtMs ?? madeAtMs(request)), context).pipe(
          stillUnknown((error) => new UncertainWrite('STORE_WRITE_UNCERTAIN', error.message, error.details, pending, seen)),
        )
      : prepare(request, isDated, context);
    return ready$.pipe(concatMap(() => (firstAttempt ? store.write(request, context) : send(request, context))));
  };

  const writeAll = (request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> => {
    const { pending, add = [], seen } = request;
    if (pending !== undefined && pending.state.length < TIME_BYTES) throw retryInvalid('the retry token is invalid');
    const time = pending === undefined ? timeBytes(clock.wallMs()) : Buffer.from(pending.state.subarray(0, TIME_BYTES));
    const own =
      pending === undefined ? request : { ...request, pending: { ...pending, state: pending.state.subarray(TIME_BYTES) } };
    let ready$: Observable<unknown> = of(null);
    if (add.length > 0 && pending === undefined) ready$ = prepare(request, hasDates(add), context);
    if (add.length > 0 && pending !== undefined) {
      ready$ = rejectIfErased(store, request, Math.min(time.readUIntBE(0, TIME_BYTES), madeAtMs(request)), context).pipe(
        stillUnknown((error) => new UncertainBatch('STORE_WRITE_UNCERTAIN', error.message, error.details, pending, seen)),
      );
    }
    const written$ = defer(() => store.writeAll(own, context)).pipe(catchError((error) => throwError(() => dated(error, time))));
    return ready$.pipe(
      concatMap(() => written$),
      concatMap((reply) => (hasDates(add) ? of(reply) : completeBatch(stores, request, reply, context))),
    );
  };

  const guarded: ListStore = {
    retention: store.retention,
    ownerIndex: store.ownerIndex,
    hints: store.hints,
    write: (request, context) =>
      request.pending === undefined && request.writtenAtMs === undefined && !request.ageMs && !registry.lacks(request)
        ? send(request, context)
        : write(request, context),
    writeAll: (request, context) => defer(() => writeAll(request, context)),
    addAll: (request, context) =>
      prepare(request, hasDates(request.items), context).pipe(concatMap(() => store.addAll(request, context))),
    clear: (request, context) => store.clear(request, context),
    list: (request, context) => store.list(request, context),
    get: (request, context) => store.get(request, context),
    count: (request, context) => store.count(request, context),
    watch: (request, context) => store.watch(request, context),
  };
  const registry = registryOf(guarded);
  return guarded;
}

const hasDates = (items: readonly NewItem[]): boolean => items.some(({ writtenAtMs }) => writtenAtMs !== undefined);

function closeErasuresOf(stores: UserStores, user: string, key: RowKey, context: CallContext): Observable<unknown> {
  const next = (): CallContext => context;
  return openErasures(stores.store, next, user).pipe(
    concatMap((open) => open),
    concatMap((erasure) =>
      erasure.bases !== undefined
        ? clearErased(stores, erasure, key, 'QUORUM', next)
        : sweepErasure(stores, erasure, next).pipe(
            concatMap(() => closeErasure(stores.store, erasure, next)),
            catchError((cause: Error) => {
              const message = `${erasure.user} was erased recently, and all replicas must confirm the erasure before an import: ${cause.message}`;
              throw new TriptychError('STORE_QUORUM_UNAVAILABLE', message, {}, { cause });
            }),
          ),
    ),
    toArray(),
  );
}

function lastErasure(store: ListStore, request: ListStoreRequest, context: CallContext): Observable<number | null> {
  const user = subjectOfRow(request);
  if (user === null) return of(null);
  // A write that does not need a quorum must not fail because no quorum is available.
  const needsQuorum = request.fallback === undefined && request.level !== 'ONE' && request.level !== 'ANY';
  return erasedAt(store, user, () => context, { level: 'QUORUM', ...(!needsQuorum && { fallback: 'ONE' }) });
}

/** It allows for no clock skew, because the device drops a rejected change, and has already checked for an earlier erasure. */
function rejectIfOlder(store: ListStore, request: ListStoreRequest, madeAtMs: number, context: CallContext): Observable<unknown> {
  return lastErasure(store, request, context).pipe(
    map((erasedAtMs) => {
      if (erasedAtMs === null || madeAtMs > erasedAtMs) return null;
      const erasedAt = new Date(erasedAtMs).toISOString();
      throw new TriptychError('REQUEST_CONFLICT', 'the list was erased after this change was made', { erasedAt });
    }),
  );
}

/** The two times may come from different clocks, so a write that began shortly after the erasure is rejected too. */
function rejectIfErased(store: ListStore, request: ListStoreRequest, beganMs: number, context: CallContext): Observable<unknown> {
  return lastErasure(store, request, context).pipe(
    map((erasedAtMs) => {
      if (erasedAtMs === null || beganMs > erasedAtMs + CLOCK_SKEW_MAX_MS) return null;
      throw retryInvalid('the user was erased, so this write cannot be retried: read the list to see whether it took effect');
    }),
  );
}

const retryInvalid = (message: string): TriptychError => new TriptychError('RETRY_TOKEN_INVALID', message);

/** If the check of a retry fails, the outcome of the earlier attempt remains unknown. */
const stillUnknown = (uncertain: (error: TriptychError) => TriptychError) =>
  catchError((error: unknown) =>
    throwError(() => (error instanceof TriptychError && error.code !== 'RETRY_TOKEN_INVALID' ? uncertain(error) : error)),
  );

function notSent(error: unknown): unknown {
  if (!(error instanceof TriptychError) || error.applied === 'no') return error;
  return new TriptychError('STORE_QUORUM_UNAVAILABLE', error.message, error.details, { cause: error });
}

function timeBytes(ms: number): Buffer {
  const bytes = Buffer.alloc(TIME_BYTES);
  bytes.writeUIntBE(Math.floor(ms), 0, TIME_BYTES);
  return bytes;
}

function dated(error: unknown, time: Buffer): unknown {
  if (!(error instanceof UncertainBatch)) return error;
  const { code, message, details, pending, seen } = error;
  const state = Buffer.concat([time, pending.state]);
  return new UncertainBatch(code as 'STORE_WRITE_UNCERTAIN', message, details, { ...pending, state }, seen, { cause: error });
}
