import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SimClock } from './sim-clock.js';
import { systemClock } from './system-clock.js';

it.each([systemClock, new SimClock()])('a delay that is NaN throws', (clock) => {
  expect(() => clock.after(NaN, () => {})).toThrow(RangeError);
});

it('a task runs after its delay, not before', async () => {
  const startMs = systemClock.monotonicMs();
  const ranAtMs = await new Promise<number>((resolve) => systemClock.after(5.5, () => resolve(systemClock.monotonicMs())));
  expect(ranAtMs - startMs).toBeGreaterThanOrEqual(5.5);
});

describe('tasks of the system clock', () => {
  let ran: string[];
  const task = (name: string) => () => void ran.push(name);
  beforeEach(() => {
    vi.useFakeTimers();
    ran = [];
  });
  afterEach(() => void vi.useRealTimers());

  it('run when they are due, in order, however they were added', () => {
    for (const [name, delayMs] of [
      ['c', 30],
      ['a', -3],
      ['d', 30],
      ['b', 4.2],
    ] as const)
      systemClock.after(delayMs, task(name));
    systemClock.after(20, task('cancelled'))();
    vi.advanceTimersByTime(29);
    expect(ran).toEqual(['a', 'b']);
    vi.advanceTimersByTime(1);
    expect(ran).toEqual(['a', 'b', 'c', 'd']);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('share one timer, which many cancelled ones do not set anew', () => {
    systemClock.after(1_000, task('a'));
    for (let i = 0; i < 5_000; i++) systemClock.after(2_000, task('cancelled'))();
    const cancels = Array.from({ length: 5_000 }, (_, i) => systemClock.after(2_000 + i, task('cancelled')));
    for (const cancel of cancels) cancel();
    expect(vi.getTimerCount()).toBe(1);
    vi.advanceTimersByTime(1_000);
    expect([ran, vi.getTimerCount()]).toEqual([['a'], 0]);
  });

  it('do not wake a quiet process once they are cancelled', () => {
    systemClock.after(1_000, task('a'));
    systemClock.after(5, task('cancelled'))();
    vi.advanceTimersToNextTimer();
    expect(ran).toEqual(['a']);
  });

  it('keep the process alive only until the last one is cancelled', () => {
    const cancels = [systemClock.after(10, task('a')), systemClock.after(20, task('b'))];
    cancels[0]!();
    expect(vi.getTimerCount()).toBe(1);
    cancels[1]!();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('run in a later turn when another one adds them, and also after one that throws', () => {
    systemClock.after(1, () => {
      systemClock.after(0, task('b'));
      throw new Error('of a task');
    });
    systemClock.after(1, task('a'));
    expect(() => vi.advanceTimersByTime(1)).toThrow('of a task');
    vi.advanceTimersByTime(10);
    expect(ran).toEqual(['a', 'b']);
  });

  it.each([2 ** 31, Infinity])('are due after 24 days at the latest: a delay of %f ms', (delayMs) => {
    systemClock.after(delayMs, task('late'));
    vi.advanceTimersByTime(2 ** 31 - 2);
    expect(ran).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(ran).toEqual(['late']);
  });
});
