/**
 * `backup --to DIR --every 60s`: adds restore points continuously, so that every acknowledged write is in the backup within that
 * interval. Each run starts early enough to finish in time. Failed runs are retried until they succeed. The backup is open only
 * during a run, so a one-off `backup` can add a restore point between runs.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { backoffMs, systemRandom } from '@app/time';
import type { BackupRequest } from './create-restore-point.js';
import type { BackedUpCluster } from './backed-up-cluster.js';
import { isBehind, type BackupState } from './backup-report.js';
import { backUpInTurn } from './back-up-in-turn.js';

export interface ContinuousRequest extends Omit<BackupRequest, 'cluster' | 'ending'> {
  /** Asked before each run, since processes come and go. */
  readonly readCluster: () => Promise<BackedUpCluster>;
  readonly everyMs: number;
  /** Stops the continuous backup. A run in progress adds no restore point. */
  readonly ending: AbortSignal;
  readonly report: (state: Partial<BackupState>) => void;
}

const FIRST_RETRY_MS = 1_000;
const LONGEST_RETRY_MS = 30_000;

/**
 * When to begin the next run: it must end `everyMs` after the last one began, and may take twice as long as that.
 * @param startedMs when the last run began   @param endedMs when it ended
 */
export const nextStartMs = (startedMs: number, endedMs: number, everyMs: number): number =>
  Math.max(endedMs, startedMs + everyMs - 2 * (endedMs - startedMs));

/** @returns whether the backup was up to date at the end   @throws CommandError if the first run fails: then something has to be changed */
export async function keepBackingUp(request: ContinuousRequest): Promise<boolean> {
  const { everyMs, ending, print } = request;
  let state: BackupState = { coveredMs: null, withinMs: everyMs, failure: null };
  let failures = 0;
  const report = (change: Partial<BackupState>): void => {
    state = { ...state, ...change };
    request.report({ withinMs: everyMs, ...change });
  };
  while (!ending.aborted) {
    const startedMs = performance.now();
    let waitMs: number;
    try {
      // The first run can take long. Later ones are alike.
      const details = state.coveredMs === null ? print : () => {};
      const coveredMs = await backUpInTurn({ ...request, cluster: await request.readCluster(), print: details, warn: print });
      if (state.failure !== null) print('the backup is up to date again');
      report({ coveredMs, failure: null });
      waitMs = nextStartMs(startedMs, performance.now(), everyMs) - performance.now();
      failures = 0;
    } catch (error) {
      if (ending.aborted) break;
      report({ failure: (error as Error).message });
      if (state.coveredMs === null) throw error;
      waitMs = backoffMs(++failures, FIRST_RETRY_MS, LONGEST_RETRY_MS, systemRandom.fraction());
      const behind = isBehind(state, Date.now())
        ? `THE BACKUP IS BEHIND, it has everything until ${new Date(state.coveredMs).toISOString()}`
        : 'this backup failed';
      print(`${behind}: ${(error as Error).message}; trying again in ${Math.ceil(waitMs / 1_000)} s`);
    }
    await delay(Math.max(0, waitMs), null, { signal: ending }).catch(() => {});
  }
  const isUpToDate = !isBehind(state, Date.now()) && state.failure === null;
  // Nobody promises anything from here on.
  report({ withinMs: null });
  return isUpToDate;
}
