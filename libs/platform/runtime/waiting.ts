/** Helpers for commands: `sleep` waits for a duration, `waitUntil` polls a condition, and `retried` retries a failing call. */
import type { Progress } from '@app/terminal';
import { type Cancel, type Clock, systemClock } from '@app/time';
import { unlessAborted } from './unless-aborted.js';

interface WaitPorts {
  /** Ends a pause immediately. A check or an attempt that is in flight is not interrupted. */
  readonly signal?: AbortSignal | undefined;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'monotonicMs' | 'after'> | undefined;
}

interface Polling<Ending> extends WaitPorts {
  /** The pause between two checks. */
  readonly intervalMs: number;
  /** Shows the reason for waiting as its detail. `waitUntil` ends the progress when the wait ends. */
  readonly progress?: Progress;
  /** Called if `signal` is aborted. Returns the result of the wait, or throws. Default: throws the reason of `signal`. */
  readonly onAbort?: () => Ending;
}

type Timeout<Ending> =
  | { readonly timeoutMs?: never; readonly onTimeout?: never }
  | {
      /** The timeout is tested after each check, so even a timeout of 0 allows one check. */
      readonly timeoutMs: number;
      /** Receives the last reason for waiting. Returns the result or throws. */
      readonly onTimeout: (reason: string) => Ending;
    };

interface Retrying extends WaitPorts {
  /** The pause between two attempts. */
  readonly intervalMs: number;
  /** An attempt that fails after this timeout is not retried. Default: no timeout. */
  readonly timeoutMs?: number;
  /** Default: no limit. */
  readonly attemptsMax?: number;
  /** Whether to retry after this error. It is called only while the limits allow another attempt. Default: always. */
  readonly isTemporary?: (error: Error) => boolean | Promise<boolean>;
  /** Called once, before the first pause. */
  readonly onFirstRetry?: () => void;
}

/** Resolves after `durationMs`, or rejects with the reason of `signal` as soon as it is aborted. */
export function sleep(durationMs: number, { signal, clock = systemClock }: WaitPorts = {}): Promise<void> {
  let cancel: Cancel;
  const slept = new Promise<void>((resolve) => (cancel = clock.after(Math.max(0, durationMs), resolve)));
  // A pending timer would keep the process from exiting.
  return signal === undefined ? slept : unlessAborted(slept, signal).finally(() => cancel());
}

/**
 * Repeats `check` while it returns false, or a string that says what it is waiting for. Returns the first other value.
 * @throws any error of `check`, which is not retried
 */
export async function waitUntil<Checked, Ending = never>(
  check: () => Checked | Promise<Checked>,
  options: Polling<Ending> & Timeout<Ending>,
): Promise<Exclude<Checked, string | false> | Ending> {
  const { intervalMs, timeoutMs = Infinity, onTimeout, onAbort, progress, signal, clock = systemClock } = options;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  try {
    while (!signal?.aborted) {
      const checked = await check();
      if (typeof checked !== 'string' && checked !== false) return checked as Exclude<Checked, string | false>;
      if (signal?.aborted) break;
      if (clock.monotonicMs() >= deadlineMs) return onTimeout!(typeof checked === 'string' ? checked : '');
      if (typeof checked === 'string') progress?.update({ detail: checked });
      await sleep(intervalMs, options).catch(() => {});
    }
    if (onAbort === undefined) throw signal.reason;
    return onAbort();
  } finally {
    progress?.end();
  }
}

/**
 * Repeats `attempt` until it succeeds.
 * @param attempt receives the number of the attempt, starting at 1
 * @throws the error of the last attempt; the reason of `signal` if it is aborted before a retry
 */
export async function retried<T>(attempt: (count: number) => Promise<T>, options: Retrying): Promise<T> {
  const { intervalMs, timeoutMs = Infinity, attemptsMax = Infinity, isTemporary = () => true, clock = systemClock } = options;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let count = 1; ; count++) {
    try {
      return await attempt(count);
    } catch (error) {
      if (count >= attemptsMax || clock.monotonicMs() >= deadlineMs || !(await isTemporary(error as Error))) throw error;
    }
    if (count === 1) options.onFirstRetry?.();
    await sleep(intervalMs, options);
  }
}
