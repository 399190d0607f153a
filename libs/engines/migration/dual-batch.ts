/**
 * Batches and clears under dual writes. They follow the steps of dual-write.ts: write to the serving store, write to the other
 * store, and then compare the items in both. If only the first step is certain, the pending state is marked as half done and holds
 * the results, so that a retry only completes the second store.
 */
import { type CallContext, type Item, type RowKey, TriptychError } from '@app/contracts';
import {
  batchItems,
  type ClearReply,
  type ClearRequest,
  isUncertainBatch,
  type ItemResult,
  type PackedResult,
  packResult,
  pendingBatch,
  readList,
  resumedState,
  type RowReply,
  UncertainBatch,
  unpackResult,
  type WriteAllReply,
  type WriteAllRequest,
} from '@app/list-store';
import { catchError, concatMap, defer, map, type Observable, of } from 'rxjs';
import { halfDoneMessage, ignoreRejection } from './dual-write.js';
import { makeItemsEqual, readItems } from './equal-items.js';
import { startedElsewhere, withoutForeignSession } from './foreign-data.js';
import type { MigrationSide } from './migration-plan.js';
import { HALF_DONE } from './write-one.js';

/** Fails with the errors of `writeAll`, or with RETRY_TOKEN_INVALID if the batch was started in the other store. */
export function writeAllInOne(side: MigrationSide, request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
  return inOne(
    side,
    request,
    context,
    (own) => side.store.writeAll(own, context),
    (recorded): Pick<WriteAllReply, 'results'> => {
      const names = batchItems(request);
      return { results: (recorded as PackedResult[]).map((one, at) => unpackResult(one, names[at]!)) };
    },
  );
}

/** Fails like `writeAllInOne`. */
export function clearInOne(side: MigrationSide, request: ClearRequest, context: CallContext): Observable<ClearReply> {
  return inOne(
    side,
    request,
    context,
    (own) => side.store.clear(own, context),
    (recorded) => ({ removed: recorded as number }),
  );
}

export function dualWriteAll(
  first: MigrationSide,
  second: MigrationSide,
  request: WriteAllRequest,
  context: CallContext,
): Observable<WriteAllReply> {
  const state = request.pending?.state;
  if (state !== undefined && (isHalfDone(second, state) || second.made(state)))
    return resumeAfterCutover(first, second, request, context);
  const key = { table: request.table, row: request.row };
  return writeAllInOne(first, request, context).pipe(
    concatMap((reply) => {
      // A retry only compares, because its items may have changed since the first attempt.
      const copy = state === undefined ? copyOf(request, reply.results) : null;
      const copied$: Observable<unknown> = copy === null ? of(null) : second.store.writeAll(copy, context);
      return copied$.pipe(
        catchError(ignoreRejection),
        concatMap(() => makeItemsEqual(first.store, second.store, key, batchItems(request), context)),
        map(() => reply),
        catchError((error: unknown) => {
          throw halfDone(first, request, reply.results.map(packResult), reply.seen, error);
        }),
      );
    }),
  );
}

/**
 * The second store is synchronized with the first instead of being cleared, because a clear could remove an item that was just
 * added to both. A retry after a cutover fails with RETRY_TOKEN_INVALID: the new serving store cannot tell which items the clear
 * saw.
 */
export function dualClear(
  first: MigrationSide,
  second: MigrationSide,
  request: ClearRequest,
  context: CallContext,
): Observable<ClearReply> {
  const key = { table: request.table, row: request.row };
  return clearInOne(first, request, context).pipe(
    concatMap((reply) =>
      readList(second.store, key, () => context).pipe(
        map((items) => items.map(({ item }) => item)),
        concatMap((names) => makeItemsEqual(first.store, second.store, key, names, context)),
        map(() => reply),
        catchError((error: unknown) => {
          throw halfDone(first, request, reply.removed, reply.seen, error);
        }),
      ),
    ),
  );
}

/** Returns the batch that has the same effect in another store, with the same dates, or null if every add was rejected. */
export function copyOf(
  { table, row, remove = [], refreshAtMs }: WriteAllRequest,
  results: readonly ItemResult[],
): WriteAllRequest | null {
  const add = results.flatMap((one) => (one.result === 'added' || one.result === 'present' ? one.item : []));
  return batchOf({ table, row, refreshAtMs }, add, remove);
}

function batchOf(
  key: RowKey & { readonly refreshAtMs?: number },
  items: readonly Item[],
  remove: readonly string[],
): WriteAllRequest | null {
  const add = items.map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs }));
  return add.length + remove.length === 0 ? null : { ...key, level: 'QUORUM', add, remove, isCopy: true };
}

/** Completes the batch in the store where it started. Then writes the changes that are still in effect as a new dual batch. */
function resumeAfterCutover(
  first: MigrationSide,
  second: MigrationSide,
  request: WriteAllRequest,
  context: CallContext,
): Observable<WriteAllReply> {
  const { table, row, level, fallback, seen, refreshAtMs, add = [], remove = [] } = request;
  return writeAllInOne(second, request, context).pipe(
    concatMap(({ results }) =>
      readItems(second.store, { table, row }, batchItems(request), context).pipe(
        concatMap((now): Observable<RowReply> => {
          const kept = add.flatMap((_, at) => (results[at]!.result === 'rejected' ? [] : (now[at] ?? [])));
          const anew = batchOf(
            { table, row, refreshAtMs },
            kept,
            remove.filter((_, at) => now[add.length + at] === null),
          );
          return anew === null
            ? currentState(first, request, context)
            : dualWriteAll(first, second, { ...anew, level, fallback, seen }, context);
        }),
        map((reply) => ({ achieved: reply.achieved, seen: reply.seen, results })),
        catchError((error: unknown) => {
          // The session records the new batch, so that the next attempt supersedes it.
          throw halfDone(second, request, results.map(packResult), (isUncertainBatch(error) && error.seen) || seen, error);
        }),
      ),
    ),
  );
}

/** @param fromRecord rebuilds the outcome from what `halfDone` recorded */
function inOne<Request extends ClearRequest, Outcome>(
  side: MigrationSide,
  request: Request,
  context: CallContext,
  write: (own: Request) => Observable<RowReply & Outcome>,
  fromRecord: (recorded: unknown) => Outcome,
): Observable<RowReply & Outcome> {
  return defer(() => {
    const state = resumedState(request);
    if (state === undefined || side.made(state)) return write(withoutForeignSession(side, request));
    if (!isHalfDone(side, state)) throw startedElsewhere();
    const recorded: unknown = JSON.parse(Buffer.from(state.subarray(1)).toString());
    return currentState(side, request, context).pipe(
      map((reply) => ({ ...reply, ...fromRecord(recorded) })),
      catchError((error: unknown) => {
        throw error instanceof TriptychError && error.about === 'request'
          ? error
          : halfDone(side, request, recorded, request.seen, error);
      }),
    );
  });
}

function currentState(
  side: MigrationSide,
  { table, row, level, fallback, seen }: ClearRequest,
  context: CallContext,
): Observable<RowReply> {
  return side.store
    .list(withoutForeignSession(side, { table, row, level, fallback, seen, limit: 1 }), context)
    .pipe(map((reply) => ({ achieved: reply.achieved, seen: reply.seen })));
}

const isHalfDone = ({ engine }: MigrationSide, state: Uint8Array): boolean => state[0] === HALF_DONE[engine][0];

/** @param side the store in which the write is complete */
function halfDone(side: MigrationSide, request: ClearRequest, recorded: unknown, seen: Uint8Array | undefined, cause: unknown) {
  const state = Buffer.concat([HALF_DONE[side.engine], Buffer.from(JSON.stringify(recorded))]);
  return new UncertainBatch('STORE_WRITE_UNCERTAIN', halfDoneMessage(cause), {}, pendingBatch(request, state), seen, { cause });
}
