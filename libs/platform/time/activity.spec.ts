import { expect, it } from 'vitest';
import { Activity, pollTimers } from './activity.js';
import { repeat } from './repeat.js';
import { SimClock } from './sim-clock.js';

function scene() {
  const sim = new SimClock();
  const activity = new Activity(sim);
  const stop = activity.start();
  const clock = { activity, after: (delayMs: number, task: () => void) => sim.after(delayMs, task) };
  /** Starts a poll, and returns the times at which it runs. */
  const polled = (everyMs: number, idleDelayMs?: number): number[] => {
    const times: number[] = [];
    const startMs = sim.monotonicMs();
    repeat(
      pollTimers(clock, idleDelayMs),
      () => everyMs,
      () => times.push(sim.monotonicMs() - startMs),
    );
    return times;
  };
  return { sim, activity, clock, polled, stop };
}

it('polls keep their intervals for as long as there is work', () => {
  const { sim, activity, polled } = scene();
  const times = polled(500, 60_000);
  for (let round = 0; round < 10; round++) {
    sim.advance(29_000);
    activity.note();
  }
  expect(times).toHaveLength(580);
});

it('polls that began at different times run together, and a short interval stays exact', () => {
  const { sim, clock, polled } = scene();
  const times = new Set<number>();
  for (const everyMs of [500, 1_000, 930, 5_000]) {
    sim.advance(137);
    repeat(
      pollTimers(clock),
      () => everyMs,
      () => times.add(sim.monotonicMs()),
    );
  }
  const short = polled(100);
  sim.advance(10_000);
  expect([...times]).toEqual(Array.from({ length: 21 }, (_, tick) => 500 * (tick + 1)));
  expect(short.slice(0, 2)).toEqual([100, 200]);
});

it('an idle process runs all its polls in rounds, on one timer', () => {
  const { sim, activity, polled } = scene();
  sim.advance(40_000);
  expect(activity.isIdle).toBe(true);
  const [often, seldom, slow] = [polled(20), polled(1_000, 10_000), polled(12_000)];
  expect(sim.pending).toBe(1);
  sim.advance(20_000);
  expect([often, seldom, slow]).toEqual([[5_000, 10_000, 15_000, 20_000], [10_000, 20_000], [15_000]]);
});

it('work runs the overdue polls at once, but not synchronously, and the others when they are due', () => {
  const { sim, activity, polled } = scene();
  sim.advance(40_000);
  const [overdue, due] = [polled(1_000, 60_000), polled(3_000, 60_000)];
  sim.advance(2_500);
  activity.note();
  expect(overdue).toEqual([]);
  sim.advance(1_000);
  expect([overdue, due]).toEqual([[2_500, 3_500], [3_000]]);
});

it('a poll that finds work, or cancels another, makes no poll run twice or after its cancellation', () => {
  const { sim, activity, clock } = scene();
  sim.advance(40_000);
  const ran: string[] = [];
  const timers = pollTimers(clock);
  timers.after(1, () => cancel());
  const cancel = timers.after(1, () => ran.push('cancelled'));
  timers.after(1, () => activity.note());
  timers.after(1, () => ran.push('later'));
  sim.advance(20_000);
  expect(ran).toEqual(['later']);
});

it('stopping returns the postponed polls to the clock', () => {
  const { sim, polled, stop } = scene();
  sim.advance(40_000);
  const times = polled(1_000);
  stop();
  sim.advance(100_000);
  expect(times).toHaveLength(100);
});
