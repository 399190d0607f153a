/**
 * `triptych backup --every 60s`: adds restore points continuously, so that every acknowledged write is in the backup within that
 * interval. Each run starts early enough to finish in time. Failed runs are retried until they succeed. The backup is open only
 * during a run, so a one-off `backup` can add a restore point between runs.
 */
import type { BackedUpCluster, BackupState } from '@app/cluster-admin';
import { sleep } from '@app/runtime';
import { plainOutput, type Output } from '@app/terminal';
import { backoffMs, systemRandom } from '@app/time';
import { timeOf } from '../format/restore-point.js';
import { isBehind } from './backup-report.js';
import { backUpWhenFree, type BackupRequest, CheckFailed } from './create-restore-point.js';

export interface ContinuousRequest extends BackupRequest {
  /** Called before each run, because the members can change. */
  readonly readCluster: () => Promise<BackedUpCluster>;
  readonly everyMs: number;
  readonly output: Output;
  /** Stops the continuous backup. A run in progress adds no restore point. */
  readonly signal: AbortSignal;
  /** Records a change, and returns the resulting state. */
  readonly report: (change: Partial<BackupState>) => BackupState;
}

const FIRST_RETRY_MS = 1_000;
const LONGEST_RETRY_MS = 30_000;

/**
 * Returns the start time of the next run. The time is early enough for the next run to end within `everyMs` of the previous run's
 * start, even if it takes twice as long as the previous run.
 */
export const nextStartMs = (startedMs: number, endedMs: number, everyMs: number): number =>
  Math.max(endedMs, startedMs + everyMs - 2 * (endedMs - startedMs));

/**
 * @returns whether the backup was up to date when it was stopped
 * @throws CommandError if the first run fails, because the cause is probably a wrong setting
 */
export async function keepBackingUp(request: ContinuousRequest): Promise<boolean> {
  const { everyMs, signal, output, report } = request;
  let state: BackupState = { coveredMs: null, withinMs: everyMs, failure: null };
  let failures = 0;
  while (!signal.aborted) {
    const startedMs = performance.now();
    let waitMs: number;
    try {
      const details = state.coveredMs === null ? output : plainOutput(() => {});
      const coveredMs = await backUpWhenFree({ ...request, cluster: await request.readCluster(), details });
      if (state.failure !== null) output.print('the backup is up to date again');
      state = report({ withinMs: everyMs, coveredMs, failure: null });
      waitMs = nextStartMs(startedMs, performance.now(), everyMs) - performance.now();
      failures = 0;
    } catch (error) {
      if (signal.aborted) break;
      const covered = error instanceof CheckFailed && { coveredMs: error.markedMs };
      state = report({ withinMs: everyMs, failure: (error as Error).message, ...covered });
      if (state.coveredMs === null) throw error;
      waitMs = backoffMs(++failures, FIRST_RETRY_MS, LONGEST_RETRY_MS, systemRandom.fraction());
      const what = isBehind(state, Date.now())
        ? `THE BACKUP IS BEHIND, its last restore point is ${timeOf(state.coveredMs)}`
        : 'this run failed';
      output.warn(`${what}: ${state.failure}; retrying in ${Math.ceil(waitMs / 1_000)} s`);
    }
    await sleep(waitMs, { signal }).catch(() => {});
  }
  const isUpToDate = !isBehind(state, Date.now()) && state.failure === null;
  report({ withinMs: null });
  return isUpToDate;
}
