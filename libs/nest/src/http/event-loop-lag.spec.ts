import { Activity, type Cancel, type Clock, SimClock } from '@app/time';
import { expect, it, vi } from 'vitest';
import { EventLoopLag } from './event-loop-lag.js';

/** A clock whose timers fire late, as in a busy process. */
class LateClock implements Clock {
  lateMs = 0;
  constructor(readonly sim: SimClock) {}
  wallMs = (): number => this.sim.wallMs();
  monotonicMs = (): number => this.sim.monotonicMs();
  after = (delayMs: number, task: () => void): Cancel => this.sim.after(delayMs + this.lateMs, task);
}

function scene() {
  const clock = new LateClock(new SimClock());
  const lateness = new EventLoopLag(clock, 500);
  lateness.start();
  lateness.hasExceeded(100);
  return { clock, lateness, pass: (durationMs: number) => clock.sim.advance(durationMs) };
}

it('lag counts once it has lasted half a second, and ends with the first timer on time', () => {
  const { clock, lateness, pass } = scene();
  pass(1_000);
  expect([lateness.hasExceeded(100), lateness.lagMs]).toEqual([false, 0]);
  clock.lateMs = 150;
  for (let arrival = 0; arrival < 9; arrival++) lateness.sheds(100);
  pass(400);
  expect([lateness.hasExceeded(100), lateness.lagMs >= 100]).toEqual([false, true]);
  pass(600);
  expect(lateness.hasExceeded(100)).toBe(true);
  clock.lateMs = 0;
  pass(250);
  expect(lateness.hasExceeded(100)).toBe(false);
});

it('a burst after a quiet time is shed as soon as its lag has lasted half a second', () => {
  const { clock, lateness, pass } = scene();
  pass(1_001);
  clock.lateMs = 150;
  let elapsedMs = 0;
  for (; !lateness.sheds(100); elapsedMs++) pass(1);
  expect(elapsedMs).toBeLessThanOrEqual(9 + 20 + 150 + 500);
});

it('sheds only the requests beyond the first few of each turn', () => {
  const { clock, lateness, pass } = scene();
  const shedOf = (count: number) => Array.from({ length: count }, () => lateness.sheds(100)).filter(Boolean).length;
  expect(shedOf(100)).toBe(0);
  clock.lateMs = 300;
  pass(2_000);
  for (const [arrivals, shed] of [
    [3, 0],
    [100, 92],
    [8, 0],
  ] as const) {
    expect(shedOf(arrivals)).toBe(shed);
    pass(320);
  }
});

it('a timer that is set halfway between two ticks reports no lag', () => {
  const sim = new SimClock();
  let readings = 0;
  const clock = { wallMs: () => 0, monotonicMs: () => sim.monotonicMs() + readings++ / 1_000, after: sim.after.bind(sim) };
  const lagsMs = Array.from({ length: 10 }, (_, step) => {
    const activity = new Activity(clock);
    const stop = activity.start();
    const lateness = new EventLoopLag({ ...clock, activity }, 500);
    sim.advance(249);
    readings += 990 + step;
    lateness.start();
    sim.advance(700);
    const { lagMs } = lateness;
    lateness.stop();
    stop();
    return lagMs;
  });
  expect(Math.max(...lagsMs)).toBeLessThan(1);
});

it('a single pause does not count, however long', () => {
  const { clock, lateness, pass } = scene();
  pass(499);
  clock.lateMs = 10_000;
  pass(20);
  clock.lateMs = 0;
  for (let i = 0; i < 11_300; i++) {
    pass(1);
    expect(lateness.hasExceeded(100)).toBe(false);
  }
});

it('without start, or after stop, there is no lag and no timer', () => {
  const { clock, lateness } = scene();
  lateness.stop();
  expect([clock.sim.pending, lateness.lagMs]).toEqual([0, 0]);
  expect(new EventLoopLag(clock, 500).lagMs).toBe(0);
});

it('the timer runs often only while many requests arrive', () => {
  const timersWith = (perMs: number) => {
    const { clock, lateness, pass } = scene();
    const after = vi.spyOn(clock, 'after');
    for (let ms = 0; ms < 1_000; ms++, pass(1)) if (ms % (1 / perMs) === 0) lateness.sheds(100);
    return after.mock.calls.length;
  };
  expect([timersWith(1 / 200), timersWith(1)]).toEqual([2, 50]);
});
