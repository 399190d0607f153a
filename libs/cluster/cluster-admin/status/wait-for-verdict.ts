import { setTimeout as delay } from 'node:timers/promises';
import { CommandError, type Output, UsageError } from '@app/terminal';
import type { Verdict } from './verdicts.js';

const POLL_MS = 500;

/**
 * Repeats `check` until its verdict is positive or `waitMs` has passed, and returns its last result. A cluster that cannot be
 * reached may be starting, so that failure is retried too.
 * @throws the error of the last check
 */
export async function waitForVerdict<T extends { readonly verdict: Verdict }>(
  check: () => Promise<T>,
  waitMs: number,
  output: Output,
): Promise<T> {
  const deadlineMs = performance.now() + waitMs;
  const progress = output.progress({ label: 'waiting' });
  try {
    for (; ; await delay(POLL_MS)) {
      try {
        const result = await check();
        if (result.verdict.ok || performance.now() >= deadlineMs) return result;
        progress.update({ detail: result.verdict.findings[0]?.detail ?? result.verdict.summary });
      } catch (error) {
        if (!(error instanceof CommandError) || error instanceof UsageError || performance.now() >= deadlineMs) throw error;
        progress.update({ detail: error.message });
      }
    }
  } finally {
    progress.end();
  }
}
