import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { retried, sleep, waitUntil } from './waiting.js';

/** A clock on which every pause passes immediately. */
function instantClock() {
  let nowMs = 0;
  return {
    monotonicMs: () => nowMs,
    after(delayMs: number, task: () => void) {
      nowMs += delayMs;
      queueMicrotask(task);
      return () => {};
    },
  };
}

const HOUR_MS = 3_600_000;

it('an interrupted sleep leaves no timer, which would keep the process from exiting', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const interruption = new AbortController();
  const sleeping = sleep(HOUR_MS, { signal: interruption.signal });
  expect(vi.getTimerCount()).toBe(1);
  interruption.abort(new Error('Ctrl-C'));
  await expect(sleeping).rejects.toThrow('Ctrl-C');
  expect(vi.getTimerCount()).toBe(0);
});

describe('waitUntil', () => {
  it('shows each reason for waiting, returns the first result, and ends the progress', async () => {
    const checks = ['a1 is down', false, 'b1 is down', 0];
    const progress = { update: vi.fn<(state: object) => void>(), end: vi.fn<() => void>() };
    expect(await waitUntil(() => checks.shift(), { intervalMs: 10, progress, clock: instantClock() })).toBe(0);
    expect(progress.update.mock.calls).toEqual([[{ detail: 'a1 is down' }], [{ detail: 'b1 is down' }]]);
    expect(progress.end).toHaveBeenCalledOnce();
  });

  it.each([
    [0, 'checked at 0'],
    [25, 'checked at 30'],
  ])('checks once more when a timeout of %i ms has passed, and reports that reason', async (timeoutMs, reason) => {
    const clock = instantClock();
    const options = { intervalMs: 10, timeoutMs, onTimeout: (last: string) => last, clock };
    expect(await waitUntil(() => `checked at ${clock.monotonicMs()}`, options)).toBe(reason);
  });

  it('ends a pause when the signal is aborted, and checks nothing afterwards', async () => {
    const interruption = new AbortController();
    const check = vi.fn<() => boolean>(() => (setImmediate(() => interruption.abort(new Error('Ctrl-C'))), false));
    const options = { intervalMs: HOUR_MS, signal: interruption.signal };
    await expect(waitUntil(check, options)).rejects.toThrow('Ctrl-C');
    expect(await waitUntil(check, { ...options, onAbort: () => 'stopped' })).toBe('stopped');
    expect(check).toHaveBeenCalledOnce();
  });
});

describe('retried', () => {
  const fail = (count: number): Promise<never> => Promise.reject(new Error(`attempt ${count}`));

  it('returns the first success, and announces only the first retry', async () => {
    const onFirstRetry = vi.fn<() => void>();
    const attempt = async (count: number): Promise<number> => (count < 3 ? fail(count) : count);
    expect(await retried(attempt, { intervalMs: 10, onFirstRetry, clock: instantClock() })).toBe(3);
    expect(onFirstRetry).toHaveBeenCalledOnce();
  });

  it.each([
    [{ attemptsMax: 3 }, 'attempt 3'],
    [{ timeoutMs: 0 }, 'attempt 1'],
    [{ timeoutMs: 25 }, 'attempt 4'],
    [{ isTemporary: ({ message }: Error) => message === 'attempt 1' }, 'attempt 2'],
    [{ signal: AbortSignal.abort(new Error('Ctrl-C')) }, 'Ctrl-C'],
  ])('with %o, fails with "%s"', async (limit, message) => {
    await expect(retried(fail, { intervalMs: 10, clock: instantClock(), ...limit })).rejects.toThrow(message);
  });
});
