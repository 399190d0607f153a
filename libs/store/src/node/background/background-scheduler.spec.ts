import { type Clock, repeat, SimClock } from '@app/time';
import { expect, it } from 'vitest';
import type { WorkKind } from '../../ports/scheduler.js';
import { BackgroundScheduler } from './background-scheduler.js';

function serving() {
  const timers = new SimClock(0);
  let spentMs = 0;
  const monotonicMs = () => timers.monotonicMs() + spentMs;
  const clock: Clock = { monotonicMs, wallMs: () => Math.floor(monotonicMs()), after: (ms, task) => timers.after(ms, task) };
  const scheduler = new BackgroundScheduler(clock);
  scheduler.requestArrived();
  const endRequests = repeat(
    clock,
    () => 0.5,
    () => scheduler.requestArrived(),
  );
  /** Runs endless work for 6 s, and returns the times at which its slices began. */
  const work = (kind: WorkKind, sliceMs = 1): number[] => {
    const starts: number[] = [];
    const slice = (): void => {
      starts.push(monotonicMs());
      spentMs += sliceMs;
      scheduler.after(kind, 0.01, slice);
    };
    scheduler.run(kind, slice);
    timers.runUntil(() => monotonicMs() >= 6_000, 10_000);
    return starts;
  };
  return { timers, scheduler, endRequests, work };
}

it.each([1, 4, 20])('work keeps to its share while clients are served, with slices of %i ms', (sliceMs) => {
  expect((serving().work('rebuild', sliceMs).length * sliceMs) / 6_000).toBeCloseTo(0.15, 1);
});

it('work runs at full speed once the clients have left', () => {
  const { work, endRequests } = serving();
  endRequests();
  expect(work('rebuild').length).toBeGreaterThan(5_700);
});

it('work gets more time only once it is behind, and in the end all of it', () => {
  const counts = [0, 0.5, 0.75, 1].map((lag) => {
    const { work, scheduler } = serving();
    scheduler.takeTurnsWith(['a', 'b', 'c'], 'b');
    scheduler.watchLag('checkpoint', () => lag);
    return work('checkpoint').length;
  });
  expect(counts[0]).toBeLessThan(300);
  expect(counts[1]).toBe(counts[0]);
  expect(counts[2]).toBeGreaterThan(1_500);
  expect(counts[3]).toBeGreaterThan(5_700);
});

it('the zones take turns', () => {
  const seconds = ['a', 'b', 'c'].map((zone) => {
    const { work, scheduler } = serving();
    scheduler.takeTurnsWith(['c', 'a', 'a', 'b'], zone);
    return [...new Set(work('checkpoint').map((ms) => Math.floor(ms / 1_000)))].slice(0, 2).join();
  });
  expect(seconds).toEqual(['0,3', '1,4', '2,5']);
});

it('a burst of slices runs in order, and ends before its callers time out', () => {
  const { timers, scheduler } = serving();
  const ran: number[] = [];
  const all = Array.from({ length: 256 }, (_, index) => index);
  for (const index of all) scheduler.run('import', () => void ran.push(index));
  timers.advance(200);
  expect(ran.length).toBeLessThan(200);
  timers.advance(205);
  expect(ran).toEqual(all);
});

it.each(['cancelled', 'stopped'])('a %s slice does not run, and leaves no timer', (how) => {
  const { timers, scheduler, endRequests } = serving();
  endRequests();
  scheduler.run('import', () => {});
  const cancel = scheduler.after('import', 1, () => expect.unreachable());
  timers.advance(2);
  expect(timers.pending).toBe(1);
  if (how === 'cancelled') cancel();
  else scheduler.stop();
  expect(timers.pending).toBe(0);
});
