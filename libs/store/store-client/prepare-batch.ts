/** PREPARE for a batch. */
import { map, type Observable, tap } from 'rxjs';
import type { PrepareBatchReply, PrepareBatchRequest, RowRequest } from '@app/contracts';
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
      map((reply) => decodeBatch(reply.batch, names)),
      tap({ next: restoreSession, error: restoreSession }),
    );
}
