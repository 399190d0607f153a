/** `writeAll`, `addAll` and `clear` for Cassandra. Call them inside `defer`, because they throw if the request is invalid. */
import { type AddAllRequest, type CallContext, type RowKey, TriptychError } from '@app/contracts';
import {
  type AddAllReply,
  batchItems,
  type ClearReply,
  type ClearRequest,
  type LimitedClearRequest,
  pendingBatch,
  resumedState,
  type RowReply,
  UncertainBatch,
  type WriteAllReply,
  type WriteAllRequest,
} from '@app/list-store';
import { catchError, concatMap, defer, map, Observable, of, race, take } from 'rxjs';
import { afterReading, type AtLevel, atLevels, type Levels, levelsOf, readTimeout } from './at-levels.js';
import { batchRecord, clearRecord, repeatedBatch, repeatedClear } from './batch-record.js';
import type { PartitionCall, Change, Mutation, RowRead } from './partitions.js';
import type { ListTable } from './list-table.js';
import { requireDistinct } from './page.js';
import { planBatch, planClear, type PlannedBatch, type PlannedClear } from './plan-batch.js';
import { needsPlaces } from './plan-write.js';
import { decodeSeen, encodeSeen } from './seen.js';
import type { WriteSteps } from './write-steps.js';

export function writeBatch(
  steps: WriteSteps,
  table: ListTable,
  request: WriteAllRequest,
  context: CallContext,
): Observable<WriteAllReply> {
  const names = batchItems(request);
  if (names.includes('')) throw new TriptychError('REQUEST_INVALID', 'the item name must not be empty');
  const [levels, seen, state] = [levelsOf(request), decodeSeen(request.seen), resumedState(request)];
  const commit = (planned: PlannedBatch, at: Levels): Observable<WriteAllReply> =>
    commitAll(steps, planned.mutation!, () => batchRecord(planned), request, at, context).pipe(
      map((reply) => ({ ...reply, results: planned.results })),
    );
  if (state !== undefined)
    return commit(
      repeatedBatch(request, state, (after) => steps.stamps.next(after), steps.oldestRepeated()),
      levels,
    );
  return withPlan(steps, table, request, names, context, (planned, { value: read, ...at }) =>
    planned.mutation === null
      ? of({ ...steps.unchanged(read, at, seen), results: planned.results })
      : commit(planned, afterReading(at, levels)),
  );
}

/** Plans the same mutation as `writeBatch`, and applies it only if every add is accepted. An import is exempt from G1. */
export function addAll(
  steps: WriteSteps,
  table: ListTable,
  request: AddAllRequest,
  context: CallContext,
): Observable<AddAllReply> {
  const { row, level, items, isCopy } = request;
  const names = items.map(({ item }) => item);
  requireDistinct(names);
  const batch = { table: table.name, row, level, add: items, isCopy, isImport: true } as const;
  return withPlan(
    steps,
    table,
    batch,
    names,
    context,
    ({ mutation, results }, { value: read, ...readAt }): Observable<AddAllReply> => {
      if (request.onlyIfNew === true && read.items.length > 0)
        return of({ achieved: steps.achieved(read, readAt), isSkipped: true });
      for (const one of results) if (one.result === 'rejected') throw one.error;
      if (mutation === null) return of({ achieved: steps.achieved(read, readAt) });
      return steps
        .mutate(batch, mutation, levelsOf(batch), context)
        .pipe(
          concatMap(({ value, ...at }) =>
            addOverTombstones(steps, batch, mutation, read, context).pipe(map(() => ({ achieved: steps.achieved(value, at) }))),
          ),
        );
    },
  );
}

/** An earlier removal hides an imported item that has a lower stamp. Writes such items again, just above the head that was read. */
function addOverTombstones(
  steps: WriteSteps,
  request: WriteAllRequest,
  { head, changes }: Mutation,
  read: RowRead,
  context: CallContext,
): Observable<unknown> {
  const isIn = ({ items }: RowRead, name: string): boolean => items.some(({ item }) => item === name);
  const stamp = read.head.stamp + 1;
  const doubtful = changes.flatMap((change) =>
    change.kind === 'put' && (change.stamp ?? stamp) < stamp && !isIn(read, change.item.item) ? change.item : [],
  );
  if (doubtful.length === 0) return of(null);
  const names = doubtful.map(({ item }) => item);
  return steps.read(request, names, levelsOf(request), context).pipe(
    concatMap(({ value: now }) => {
      const hidden = doubtful.filter(({ item }) => !isIn(now, item)).map((item): Change => ({ kind: 'put', item }));
      const next = { stamp: steps.stamps.next(Math.max(head.stamp, now.head.stamp)), itemCount: null };
      return hidden.length === 0
        ? of(null)
        : steps.mutate(request, { stamp, head: next, changes: hidden }, levelsOf(request), context);
    }),
    catchError((cause: Error) => {
      throw new TriptychError('STORE_WRITE_UNCERTAIN', cause.message, {}, { cause });
    }),
  );
}

/** Reads the named items and plans the batch. If the plan needs an exact item count, `apply` runs before the next such plan. */
function withPlan<T>(
  steps: WriteSteps,
  table: ListTable,
  request: WriteAllRequest & { readonly isImport?: true },
  names: readonly string[],
  context: CallContext,
  apply: (planned: PlannedBatch, read: AtLevel<RowRead>) => Observable<T>,
): Observable<T> {
  const seen = decodeSeen(request.seen);
  // Only some replicas may still have a tombstone that is older, so they would disagree on whether it hides the item.
  const importedFrom = Math.max(1, Math.ceil(steps.oldestRepeated()));
  return steps.read(request, names, levelsOf(request), context).pipe(
    concatMap((found) => {
      const { value: read, level } = found;
      const added = new Set(request.add?.map(({ item }) => item));
      const isWhole = needsPlaces(table, { ...read, items: read.items.filter(({ item }) => added.has(item)) }, added.size);
      return steps.inOrder(isWhole, request, context, () =>
        steps
          .inputs(table, request, read, isWhole, seen.pending, seen, level, context, names.length)
          .pipe(
            concatMap((inputs) =>
              apply(
                planBatch(request, read, request.isImport ? { ...inputs, rewritesFound: false, importedFrom } : inputs),
                found,
              ),
            ),
          ),
      );
    }),
  );
}

export function clearRow(steps: WriteSteps, request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
  const { partitions, clock } = steps.options;
  const [levels, seen, state] = [levelsOf(request), decodeSeen(request.seen), resumedState(request)];
  const nextStamp = (after: number): number => steps.stamps.next(after);
  const commit = (planned: PlannedClear, at: Levels): Observable<ClearReply> =>
    commitAll(steps, planned.mutation, () => clearRecord(planned), request, at, context).pipe(
      map((reply) => ({ ...reply, removed: planned.removed })),
    );
  if (state !== undefined) return commit(repeatedClear(state, nextStamp), levels);
  // One replica may lack acknowledged items, so a clear at ONE reads from a quorum if a quorum is available.
  const isAtOne = levels.level === 'ONE';
  const readLevels = isAtOne ? levelsOf({ level: 'QUORUM', fallback: 'ONE' }) : levels;
  const readWith = <T>(read: (call: PartitionCall) => Observable<T>): Observable<AtLevel<T>> =>
    atLevels(clock, readLevels, context.deadlineMs, (consistency, timeoutMs) => read({ consistency, timeoutMs }));
  const limit = request.within && Math.max(1, ...request.within.map(decodeSeen).flatMap((one) => [one.stamp, one.pending]));
  // Like a removal, a clear must outdate another device's lost write, whose retry would bring its item back.
  const sessionStamp = limit ?? Math.max(seen.stamp, seen.pending, nextStamp(0));
  return readWith((call) => partitions.readItems(request, [], call)).pipe(
    concatMap(({ value: { head } }) =>
      head.stamp >= sessionStamp ? of(null) : advanceHead(steps, request, sessionStamp, levels, context),
    ),
    concatMap(() => readWith((call) => readCountedHead(steps, request, call))),
    concatMap(({ value: read, ...at }) =>
      commit(planClear(read, seen, nextStamp, limit), isAtOne ? levels : afterReading(at, levels)),
    ),
  );
}

/**
 * Reads the head, with an exact item count if possible. Counting scans the list's tombstones, and fails or takes too long if
 * there are very many. A clear is the remedy for such a list, so it then uses the head's approximate count.
 */
function readCountedHead(
  { options: { partitions, clock } }: WriteSteps,
  key: RowKey,
  call: PartitionCall,
): Observable<Omit<RowRead, 'items'>> {
  const head$ = defer(() => partitions.readItems(key, [], call));
  const counted$ = partitions.readPlaces(key, call).pipe(
    map(({ places, ...read }) => ({ ...read, head: { ...read.head, itemCount: places.length } })),
    catchError((error: unknown) => {
      if (error instanceof TriptychError && error.code === 'STORE_READ_TIMEOUT') return head$;
      throw error;
    }),
  );
  const halfTime$ = new Observable((subscriber) => clock.after(call.timeoutMs / 2, () => subscriber.next(null)));
  return race(counted$, halfTime$.pipe(concatMap(() => head$))).pipe(take(1));
}

/** Applies a batch or a clear. `record` returns the state from which a retry rebuilds the mutation. */
function commitAll(
  steps: WriteSteps,
  mutation: Mutation,
  record: () => Uint8Array,
  request: ClearRequest,
  levels: Levels,
  context: CallContext,
): Observable<RowReply> {
  const seen = decodeSeen(request.seen);
  return steps.mutate(request, mutation, levels, context).pipe(
    map(({ value, ...at }) => ({
      achieved: steps.achieved(value, at),
      seen: encodeSeen({ ...seen, stamp: Math.max(seen.stamp, mutation.head.stamp) }),
    })),
    catchError((error: unknown) => {
      if (!(error instanceof TriptychError) || (error.applied === 'no' && request.pending === undefined)) throw error;
      steps.uncertainWrites++;
      // The tombstone of a clear also hides items with an equal stamp, so the session's next add must exceed the stamp.
      const stamp = mutation.stamp + (mutation.changes[0]!.kind === 'clear' ? 1 : 0);
      const unknown = encodeSeen({ ...seen, pending: Math.max(seen.pending, stamp) });
      const code = error.code === 'DEADLINE_EXCEEDED' ? error.code : 'STORE_WRITE_UNCERTAIN';
      throw new UncertainBatch(code, error.message, error.details, pendingBatch(request, record()), unknown, { cause: error });
    }),
  );
}

/**
 * Advances the head to a stamp that the row does not know, so that every later write of the row exceeds it. The stamp may come
 * from a clock that is ahead. No item changes, so a failure is never an unknown outcome.
 */
function advanceHead(steps: WriteSteps, key: RowKey, stamp: number, levels: Levels, context: CallContext): Observable<unknown> {
  return steps.mutate(key, { stamp, head: { stamp, itemCount: null }, changes: [] }, levels, context).pipe(
    catchError((error: unknown) => {
      throw error instanceof TriptychError && error.applied === 'unknown' ? readTimeout() : error;
    }),
  );
}
