/** `write` for Cassandra. Call it inside `defer`, because it throws if the request is invalid. */
import { type CallContext, type Item, TriptychError } from '@app/contracts';
import { type PendingWrite, sameOperation, UncertainWrite, type WriteReply, type WriteRequest } from '@app/list-store';
import { catchError, concatMap, map, type Observable, of, throwError } from 'rxjs';
import { afterReading, type Levels, levelsOf } from './at-levels.js';
import { itemsByName } from './items-by-name.js';
import type { ListTable } from './list-table.js';
import { needsPlaces, planWrite } from './plan-write.js';
import { decodeSeen, encodeSeen, type Seen } from './seen.js';
import { recordedStamp, recordOf, repeatedMutation } from './write-record.js';
import type { WriteSteps } from './write-steps.js';
import type { PlannedWrite } from './write-plan.js';

/** The steps that a conditional write adds or replaces. */
interface ConditionSteps<Lost> {
  /** Throws if the write must not be planned. */
  readonly check: (current: Item | null) => void;
  /** @param stamp unused by any other mutation, and higher than all that were read */
  readonly commit?: (planned: PlannedWrite, levels: Levels, stamp: number) => Observable<WriteReply | Lost>;
}

export function writeItem<Lost = never>(
  steps: WriteSteps,
  table: ListTable,
  request: WriteRequest,
  context: CallContext,
  conditional?: ConditionSteps<Lost>,
): Observable<WriteReply | Lost> {
  const { item, operation, pending } = request;
  if (item === '') throw new TriptychError('REQUEST_INVALID', 'the item name must not be empty');
  const seen = decodeSeen(request.seen);
  const levels = levelsOf(request);
  if (pending !== undefined) requireSameItem(request, pending);
  if (pending !== undefined && sameOperation(pending.operation, operation)) {
    const mutation = repeatedMutation(pending, steps.stamps.next(recordedStamp(pending)), steps.oldestRepeated());
    return commit(steps, { mutation, result: pending.result }, request, levels, seen, context);
  }
  const unknown = Math.max(seen.pending, pending === undefined ? 0 : recordedStamp(pending));
  // An update applies only to the value that it has read, and one replica may lack an acknowledged value.
  const isUpdate = operation.kind === 'update';
  const readsMore = isUpdate && levels.level === 'ONE';
  return steps.read(request, [item], readsMore ? levelsOf({ level: 'QUORUM', fallback: 'ONE' }) : levels, context).pipe(
    concatMap(({ value: read, ...achieved }) => {
      conditional?.check(itemsByName(read.items).get(item) ?? null);
      const overrides = isUpdate && read.head.stamp < seen.stamp ? Math.max(unknown, seen.stamp) : unknown;
      const newCount = operation.kind === 'add' || (isUpdate && operation.defaults !== undefined) ? 1 : 0;
      const isWhole = needsPlaces(table, read, newCount, operation);
      return steps.inOrder(isWhole && newCount > 0, request, context, () =>
        steps.inputs(table, request, read, isWhole, overrides, seen, achieved.level, context).pipe(
          concatMap((inputs) => {
            const planned = planWrite(item, operation, read, {
              ...inputs,
              writtenAtMs: request.writtenAtMs,
              writtenBeforeMs: request.writtenBeforeMs,
              refreshAtMs: request.refreshAtMs,
              isCopy: request.isCopy,
            });
            if (conditional?.commit) return conditional.commit(planned, afterReading(achieved, levels), inputs.stamp);
            if (planned.mutation === null) return of({ item: planned.result, ...steps.unchanged(read, achieved, seen) });
            return commit(steps, planned, request, readsMore ? levels : afterReading(achieved, levels), seen, context);
          }),
        ),
      );
    }),
  );
}

function commit(
  steps: WriteSteps,
  planned: PlannedWrite,
  request: WriteRequest,
  levels: Levels,
  seen: Seen,
  context: CallContext,
): Observable<WriteReply> {
  const mutation = planned.mutation!;
  return steps.mutate(request, mutation, levels, context).pipe(
    map(({ value, ...at }) => ({
      item: planned.result,
      achieved: steps.achieved(value, at),
      seen: encodeSeen({ stamp: Math.max(seen.stamp, mutation.head.stamp), pending: seen.pending }),
    })),
    catchError((error: unknown) => {
      const isUnknown = error instanceof TriptychError && error.applied === 'unknown';
      // A retried write has been sent before, so its outcome remains unknown even if this attempt sent nothing.
      const isContinued = request.pending !== undefined && sameOperation(request.pending.operation, request.operation);
      if (!(error instanceof TriptychError) || !(isUnknown || isContinued)) return throwError(() => error);
      steps.uncertainWrites++;
      const { table, row, item, operation } = request;
      const pending: PendingWrite = { table, row, item, operation, delta: recordOf(mutation), result: planned.result };
      const unknown = encodeSeen({ ...seen, pending: Math.max(seen.pending, mutation.stamp) });
      const code = error.code === 'DEADLINE_EXCEEDED' ? error.code : 'STORE_WRITE_UNCERTAIN';
      return throwError(() => new UncertainWrite(code, error.message, error.details, pending, unknown, { cause: error }));
    }),
  );
}

/** @throws TriptychError REQUEST_INVALID */
export function requireSameItem({ table, row, item }: WriteRequest, pending: PendingWrite): void {
  if (pending.table === table && pending.row === row && pending.item === item) return;
  throw new TriptychError('REQUEST_INVALID', 'the pending write is for another item');
}
