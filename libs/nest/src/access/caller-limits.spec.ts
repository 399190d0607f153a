import { EventEmitter } from 'node:events';
import { SeededRandom, SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { CallerLimits } from './caller-limits.js';
import { SharedUsage } from './shared-usage.js';

const LIMIT = { requestsPerSecond: 10, streams: 2 };

it("lets a caller go on at the limit for ever, and five seconds' worth at once after a quiet time", () => {
  const clock = new SimClock();
  const limits = new CallerLimits(clock, LIMIT);
  const atOnce = (): number => {
    let admitted = 0;
    while (limits.admit('ann') === 0) admitted++;
    return admitted;
  };
  expect(atOnce()).toBe(51);
  clock.advance(1_000);
  expect(atOnce()).toBe(10);
  for (let request = 0; request < 200; request++) {
    clock.advance(100);
    expect(limits.admit('ann')).toBe(0);
  }
  clock.advance(60_000);
  expect(atOnce()).toBe(51);
});

it('says how long to wait: a moment later the next request goes through', () => {
  const clock = new SimClock();
  const limits = new CallerLimits(clock, LIMIT);
  let waitMs = 0;
  while (waitMs === 0) waitMs = limits.admit('ann');
  clock.advance(waitMs - 1);
  expect(limits.admit('ann')).toBeGreaterThan(0);
  clock.advance(1);
  expect(limits.admit('ann')).toBe(0);
});

/** Returns the same limit in several workers, and the supervisor that relays their messages. */
function limitsOfWorkers(clock: SimClock) {
  const supervisor = new EventEmitter();
  let running = [1, 2, 3, 4];
  const start = (pid: number): CallerLimits => {
    const channel = {
      send: (message) => running.includes(pid) && supervisor.emit('usage', { ...message, pid }),
      on: (type, listener) => (supervisor.on(type, (message) => message.pid === pid || listener(message)), () => {}),
    } satisfies ConstructorParameters<typeof SharedUsage>[0];
    return new CallerLimits(clock, LIMIT, (charge) => new SharedUsage(channel, clock, 'user', charge));
  };
  return { start, announce: (...pids: number[]) => supervisor.emit('siblings', { pids: (running = pids) }) };
}

it.each([1, 4])("gives a caller the host's rate if its requests reach %i of four workers", (reached) => {
  const clock = new SimClock();
  const workers = [1, 2, 3, 4].map(limitsOfWorkers(clock).start);
  let admitted = 0;
  for (let request = 0; request < 6_000; request++) {
    if (workers[request % reached]!.admit('ann') === 0) admitted++;
    clock.advance(10);
  }
  // One minute at the limit, and the burst.
  expect(Math.abs(admitted - 650)).toBeLessThan(10);
});

it('counts the streams of all running workers, also in a worker that starts later', () => {
  const clock = new SimClock();
  const { start, announce } = limitsOfWorkers(clock);
  const ends: (() => void)[] = [];
  const listen = (worker: CallerLimits): boolean => {
    clock.advance(1_000);
    return worker.admit('ann', (end) => ends.push(end)) === 0;
  };
  const [first, second] = [start(1), start(2)];
  expect([listen(first), listen(second), listen(first)]).toEqual([true, true, false]);
  const third = start(3);
  announce(1, 2, 3);
  expect(listen(third)).toBe(false);
  ends[0]!();
  expect([listen(third), listen(first)]).toEqual([true, false]);
  // The third worker crashes, so it never reports the end of its stream.
  announce(1, 2);
  expect(listen(first)).toBe(true);
});

it('counts streams until they end, and each caller by itself', () => {
  const limits = new CallerLimits(new SimClock(), LIMIT);
  const ends: (() => void)[] = [];
  const listen = (caller: string): boolean => limits.admit(caller, (end) => ends.push(end)) === 0;
  expect([listen('ann'), listen('ann'), listen('ann'), listen('bob')]).toEqual([true, true, false, true]);
  ends[0]!();
  expect([listen('ann'), listen('ann')]).toEqual([true, false]);
});

it('remembers only callers that were active lately, however many come, and never one too few', () => {
  const clock = new SimClock();
  const limits = new CallerLimits(clock, LIMIT);
  const random = new SeededRandom(7);
  for (let second = 0; second < 100; second++) {
    for (let request = 0; request < 200; request++) limits.admit(`caller-${random.below(1_000_000)}`);
    limits.admit('busy');
    clock.advance(1_000);
  }
  expect(limits.size).toBeLessThan(1_000);
  const streams: (() => void)[] = [];
  for (let stream = 0; stream < 2; stream++) limits.admit('listener', (end) => streams.push(end));
  for (let caller = 0; caller < 3_000; caller++) {
    clock.advance(200);
    limits.admit(`other-${caller}`);
  }
  expect(limits.admit('listener', () => {})).toBeGreaterThan(0);
});
