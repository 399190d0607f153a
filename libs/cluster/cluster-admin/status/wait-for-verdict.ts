import { waitUntil } from '@app/runtime';
import { CommandError, type Output, UsageError } from '@app/terminal';
import type { Clock } from '@app/time';
import { ClusterUnreachable } from '../remote/entry-point.js';
import type { Verdict } from './verdicts.js';

const POLL_MS = 500;

/**
 * Repeats `check` until its verdict is positive and nothing is `pending`, or `waitMs` has passed, and returns its last result. A cluster that cannot be
 * reached may be starting, so that failure is retried too.
 * @throws the error of the last check
 */
export function waitForVerdict<T extends { readonly verdict: Verdict; readonly pending?: string | undefined }>(
  check: () => Promise<T>,
  waitMs: number,
  output: Output,
  clock?: Clock,
): Promise<T> {
  let last: T | CommandError;
  const checkOnce = async (): Promise<T | string> => {
    try {
      const { verdict, pending } = (last = await check());
      return verdict.ok ? (pending ?? last) : (verdict.findings[0]?.detail ?? verdict.summary);
    } catch (error) {
      if (!(error instanceof CommandError) || error instanceof UsageError) throw error;
      last = error;
      // During the bootstrap, all hosts close their admin ports at once to start their roles.
      return error instanceof ClusterUnreachable ? 'the store nodes cannot be reached yet, and may be starting' : error.message;
    }
  };
  return waitUntil(checkOnce, {
    intervalMs: POLL_MS,
    timeoutMs: waitMs,
    clock,
    progress: output.progress({ label: 'waiting' }),
    onTimeout: (): T => {
      if (last instanceof CommandError) throw last;
      return last;
    },
  });
}
