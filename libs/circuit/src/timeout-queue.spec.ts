import { SimClock } from '@app/time';
import { expect, it, vi } from 'vitest';
import { type TimedCall, TimeoutQueue } from './timeout-queue.js';

function scene() {
  const clock = new SimClock();
  const queue = new TimeoutQueue(clock);
  const timedOutAtMs: number[] = [];
  const begin = (): TimedCall => {
    const timeOut = (): void => {
      queue.remove(call);
      timedOutAtMs.push(clock.monotonicMs());
    };
    const call: TimedCall = { dueMs: clock.monotonicMs() + 1_000, older: null, younger: null, timeOut };
    queue.add(call);
    queue.startTimer();
    return call;
  };
  return { clock, queue, begin, timedOutAtMs };
}

it('a rare call leaves no timer behind, and the next call still times out', () => {
  const { clock, queue, begin, timedOutAtMs } = scene();
  queue.remove(begin());
  expect(clock.pending).toBe(0);
  clock.advance(700);
  begin();
  clock.advance(5_000);
  expect(timedOutAtMs).toEqual([1_700]);
});

it('frequent calls share their timers', () => {
  const { clock, queue, begin } = scene();
  const after = vi.spyOn(clock, 'after');
  for (let ms = 0; ms < 10_000; ms++, clock.advance(1)) queue.remove(begin());
  expect(after.mock.calls.length).toBeLessThanOrEqual(20);
});
