import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { Flood, FloodedServer, percentile, type ServerShape } from '../testing/flooded-server.js';
import { gatewayAdmission, gatewayLimit } from './admission-policy.js';
import type { AdmissionPolicy } from './admission-queue.js';
import { ConcurrencyLimit, type LimitPolicy } from './concurrency-limit.js';

/** Serves 800 requests per second. Each takes 10 ms, so eight concurrent requests keep the server busy. */
const SHAPE: ServerShape = { workers: 8, serviceMs: 10 };
const policyWith = (limit: Partial<LimitPolicy>): AdmissionPolicy => ({
  ...gatewayAdmission,
  limit: { ...gatewayLimit, initial: 64, min: 4, toleratedMs: 0, ...limit },
});
const UNLIMITED = { initial: 1_000_000, min: 1_000_000, max: 1_000_000 };

function scene(limit: Partial<LimitPolicy> = {}, shape = SHAPE) {
  const clock = new SimClock();
  const server = new FloodedServer(clock, shape);
  const flood = new Flood(clock, server, policyWith(limit));
  return { clock, server, flood, limit: () => flood.queue.state().limit };
}

/** Runs the load, and returns the limit sampled every 100 ms. */
function watched({ clock, flood, limit }: ReturnType<typeof scene>, rate: number, durationMs: number): number[] {
  const seen: number[] = [];
  for (let atMs = 0; atMs < durationMs; atMs += 100) clock.after(atMs, () => seen.push(limit()));
  flood.run(rate, durationMs);
  return seen;
}
const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;

describe('a flood', () => {
  it.each([
    [1.5, 0.99],
    [2, 0.99],
    [3, 0.99],
    [10, 0.99],
  ])('of %f times the capacity keeps goodput at %f of it, and serves nobody late', (times, share) => {
    const { flood, server } = scene();
    flood.run(server.capacity / 2, 3_000);
    const { good, late, latenciesMs } = flood.run(times * server.capacity, 10_000);
    expect(good / 10 / server.capacity).toBeGreaterThan(share);
    expect(late).toBe(0);
    // The latency is at most the longest wait in the queue, plus the time to serve all admitted requests.
    expect(percentile(latenciesMs, 0.99)).toBeLessThan(gatewayAdmission.lines.read.burstWaitMs);
    expect(percentile(latenciesMs, 0.5)).toBeLessThan(60);
  });

  it('without a limit wastes the work on callers who have left', () => {
    const { flood, server } = scene(UNLIMITED);
    flood.run(server.capacity / 2, 3_000);
    const { good, late } = flood.run(2 * server.capacity, 10_000);
    expect(good / 10 / server.capacity).toBeLessThan(0.3);
    expect(late).toBeGreaterThan(good);
  });

  it('leaves no trace: a moment after its end nobody is refused', () => {
    const { flood, server } = scene();
    flood.run(server.capacity / 2, 3_000);
    flood.run(3 * server.capacity, 10_000);
    flood.run(server.capacity / 2, 500);
    const { came, good, refused, latenciesMs } = flood.run(server.capacity / 2, 3_000);
    expect(refused).toBe(0);
    expect(good).toBeGreaterThan(0.98 * came);
    expect(percentile(latenciesMs, 0.99)).toBeLessThan(30);
  });
});

describe('the limit', () => {
  it.each([2, 8, 40])('settles where a server of %i workers is busy and its queue short', (workers) => {
    const made = scene({}, { workers, serviceMs: 10 });
    made.flood.run(made.server.capacity / 2, 3_000);
    watched(made, 2 * made.server.capacity, 10_000);
    const limits = watched(made, 2 * made.server.capacity, 20_000);
    expect(mean(limits)).toBeGreaterThan(workers);
    // The latency may reach twice the baseline, and the square root term raises the limit further to probe for capacity.
    expect(mean(limits)).toBeLessThan(2 * workers + 2 * Math.sqrt(2 * workers) + 4);
    // The limit does not oscillate. It barely changes, except while the baseline is being measured.
    const steady = limits.filter((limit) => limit > mean(limits) / 2);
    expect(steady.length).toBeGreaterThan(0.97 * limits.length);
    expect(Math.max(...steady) - Math.min(...steady)).toBeLessThan(0.35 * mean(limits) + 4);
  });

  it('does not creep up in a lasting flood: the sixth minute is like the first', () => {
    const made = scene();
    made.flood.run(made.server.capacity / 2, 3_000);
    const first = watched(made, 2 * made.server.capacity, 60_000);
    made.flood.run(2 * made.server.capacity, 240_000);
    const last = watched(made, 2 * made.server.capacity, 60_000);
    expect(mean(last)).toBeLessThan(1.2 * mean(first));
    expect(made.flood.queue.state().baselineMs).toBeLessThan(1.3 * SHAPE.serviceMs);
  });

  it('grows again after it was too small', () => {
    const made = scene({ initial: 4 }, { workers: 100, serviceMs: 10 });
    const limits = watched(made, 0.9 * made.server.capacity, 15_000);
    expect(limits[0]).toBe(4);
    expect(limits.at(-1)).toBeGreaterThan(90);
    expect(made.flood.run(0.9 * made.server.capacity, 3_000).refused).toBe(0);
  });

  it('shrinks when the server loses capacity', () => {
    const made = scene({}, { workers: 40, serviceMs: 10 });
    made.flood.run(2 * made.server.capacity, 10_000);
    const before = made.limit();
    made.server.shape = { workers: 8, serviceMs: 10 };
    made.flood.run(2 * made.server.capacity, 10_000);
    expect(made.limit()).toBeLessThan(before / 2);
    const { good, late } = made.flood.run(2 * made.server.capacity, 5_000);
    expect(good / 5 / made.server.capacity).toBeGreaterThan(0.97);
    expect(late).toBe(0);
  });

  it('follows a server that answers later at the same capacity, as with a dead zone, without refusing anybody', () => {
    const made = scene({}, { workers: 40, serviceMs: 10 });
    made.flood.run(2_000, 10_000);
    // Responses now take three times as long. The server can still handle 2,000 requests per second, given three times the
    // concurrency.
    made.server.shape = { workers: 120, serviceMs: 30 };
    made.flood.run(2_000, 60_000);
    const { came, refused } = made.flood.run(2_000, 10_000);
    expect(refused).toBeLessThan(0.01 * came);
    expect(made.limit()).toBeGreaterThan(60);
  });

  it('holds with several gateways in front of one server, which measure together', () => {
    const clock = new SimClock();
    const server = new FloodedServer(clock, SHAPE);
    const floods = [1, 2, 3].map(() => new Flood(clock, server, policyWith({})));
    const all = (rate: number, durationMs: number) => {
      floods.slice(1).forEach((flood) => flood.begin({ read: rate / 3 }, durationMs));
      floods[0]!.run(rate / 3, durationMs);
      const sum = (of: 'good' | 'late'): number => floods.reduce((total, { tallies }) => total + tallies.read[of], 0);
      return { good: sum('good'), late: sum('late') };
    };
    all(server.capacity / 2, 3_000);
    all(2 * server.capacity, 120_000);
    const { good, late } = all(2 * server.capacity, 20_000);
    expect(good / 20 / server.capacity).toBeGreaterThan(0.97);
    expect(late).toBe(0);
    for (const flood of floods) expect(flood.queue.state().limit).toBeLessThan(60);
  });

  it('allows latency up to `toleratedMs`', () => {
    const made = scene({ toleratedMs: 100, initial: 16 });
    made.flood.run(made.server.capacity / 2, 3_000);
    const limits = watched(made, 2 * made.server.capacity, 10_000).slice(50);
    // A latency of 100 ms at 800 requests per second means 80 in flight, and the square root term adds a few more.
    expect(mean(limits)).toBeGreaterThan(70);
    expect(mean(limits)).toBeLessThan(110);
  });

  it('learns from callers who leave unserved if nobody is served in time', () => {
    // The server handles 33 requests per second. With 100 in flight, a response takes three seconds, but callers wait only one
    // second.
    const made = scene({ initial: 100, toleratedMs: 100 }, { workers: 1, serviceMs: 30 });
    made.flood.leaveAtOnce = true;
    made.flood.run(2 * made.server.capacity, 20_000);
    const { good } = made.flood.run(2 * made.server.capacity, 20_000);
    expect(good / 20 / made.server.capacity).toBeGreaterThan(0.9);
  });

  it('backs off when requests are dropped, and never leaves its bounds', () => {
    const clock = new SimClock();
    const limit = new ConcurrencyLimit({ ...gatewayLimit, initial: 100, min: 20, max: 110 }, clock);
    const window = (latencyMs: number, isDropped: boolean, inFlight = 100) => {
      for (let i = 0; i < 20; i++) {
        clock.advance(10);
        limit.sample({ latencyMs, inFlight, isDropped: isDropped && i % 2 === 0 });
      }
    };
    window(10, true);
    expect(limit.limit).toBeLessThan(95);
    for (let i = 0; i < 40; i++) window(10, true);
    expect(limit.limit).toBe(20);
    for (let i = 0; i < 200; i++) window(10, false);
    expect(limit.limit).toBe(110);
  });

  it('is a valid number even if all latencies are 0', () => {
    const clock = new SimClock();
    const limit = new ConcurrencyLimit({ ...gatewayLimit, toleratedMs: 0 }, clock);
    for (let window = 0; window < 4; window++) {
      clock.advance(200);
      for (let call = 0; call < 20; call++) limit.sample({ latencyMs: 0, inFlight: 32, isDropped: false });
    }
    expect(limit.limit).toBeGreaterThan(0);
  });

  it('stays unchanged while it is hardly used', () => {
    const { flood, server, limit } = scene();
    const before = limit();
    flood.run(server.capacity / 10, 20_000);
    expect(limit()).toBe(before);
  });

  it.each([
    ['a light load', 15],
    ['no load', 0],
  ])('is not lowered for a measurement if the server stalls twice after %s', (_, rate) => {
    const { flood, server, clock } = scene(gatewayLimit);
    flood.run(rate, 60_000);
    for (const [atMs, workers] of [
      [0, 0],
      [800, 8],
      [1_000, 0],
      [1_800, 8],
    ] as const)
      clock.after(atMs, () => (server.shape = { ...SHAPE, workers }));
    expect(flood.run(15, 3_000).refused).toBe(0);
  });

  it('keeps measuring its baseline when the wall clock jumps', () => {
    let skewMs = 0;
    const sim = new SimClock();
    const limit = new ConcurrencyLimit(
      gatewayLimit,
      sim.at(() => skewMs),
    );
    let measurements = 0;
    let was = limit.limit;
    for (let i = 0; i < 60_000; i++) {
      sim.advance(1);
      if (i === 20_000) skewMs = -86_400_000;
      if (i === 40_000) skewMs = 86_400_000;
      limit.sample({ latencyMs: i < 5_000 ? 10 : 500, inFlight: limit.limit, isDropped: false });
      if (limit.limit < was / 2) measurements++;
      was = limit.limit;
    }
    expect(measurements).toBeGreaterThanOrEqual(4);
    expect(measurements).toBeLessThanOrEqual(8);
  });

  it('refuses an invalid policy', () => {
    const made = (change: Partial<LimitPolicy>) => () => new ConcurrencyLimit({ ...gatewayLimit, ...change }, new SimClock());
    expect(made({ min: 0 })).toThrow('min');
    expect(made({ initial: 1_000 })).toThrow('initial');
    expect(made({ tolerance: 0.5 })).toThrow('tolerance');
    expect(made({ windowMs: 0 })).toThrow('window');
    expect(made({ measureEveryMs: 0 })).toThrow('measureEveryMs');
    expect(made({})).not.toThrow();
  });
});

it('a limit that starts below its minimum climbs to it under load, however slow the responses are', () => {
  const clock = new SimClock();
  const limit = new ConcurrencyLimit({ ...gatewayLimit, initial: 16, min: 20 }, clock);
  const limits = Array.from({ length: 6 }, () => {
    clock.advance(gatewayLimit.windowMs);
    for (let i = 0; i < gatewayLimit.windowSamples; i++) limit.sample({ latencyMs: 900, inFlight: 16, isDropped: true });
    return limit.limit;
  });
  expect(limits).toEqual([17, 18, 19, 20, 20, 20]);
});
