/** PREPARE for a batch. */
import { map, type Observable, tap } from 'rxjs';
import { type PrepareBatchReply, type PrepareBatchRequest, refreshOf, type RowRequest, TriptychError } from '@app/contracts';
import { batchItems } from '@app/list-store';
import { CausalContext, decodeBatch, type PendingDot, type PreparedItem } from '@app/store';
import type { BatchRun } from './batch-run.js';

type Writes = Omit<PrepareBatchRequest, keyof RowRequest>;

/**
 * Has no effect on the row. Emits the adds and then the removals.
 * @param overridden writes of unknown outcome that the deltas must supersede, in addition to those of the session
 */
export function prepareBatch(
  run: BatchRun,
  writes: Writes,
  overridden: readonly PendingDot[],
  onReply?: (reply: PrepareBatchReply) => void,
): Observable<PreparedItem[]> {
  const names = batchItems(writes);
  const { pending } = run.seen;
  const restoreSession = (): void => {
    const own = CausalContext.of(pending.map(({ dot }) => dot));
    run.seen = { ...run.seen, pending: run.seen.pending.filter(({ dot }) => own.has(dot)) };
  };
  run.seen = { ...run.seen, pending: [...pending, ...overridden] };
  return run
    .read((rowRequest, until) => run.calls.prepareBatch({ ...rowRequest, ...writes }, until))
    .pipe(
      tap(onReply),
      map((reply) => {
        const { add, refreshAtMs } = writes;
        if (refreshAtMs !== undefined && !reply.datesEachAdd && add.some((one) => refreshOf(one, refreshAtMs) !== refreshAtMs))
          throw new TriptychError(
            'STORE_TABLE_UNKNOWN',
            'a batch with its own dates needs store nodes of a later release than 0.4.0',
          );
        return decodeBatch(reply.batch, names);
      }),
      tap({ next: restoreSession, error: restoreSession }),
    );
}
