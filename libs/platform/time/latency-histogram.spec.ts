import { expect, it } from 'vitest';
import { LatencyHistogram } from './latency-histogram.js';
import { SeededRandom } from './seeded-random.js';

it('counts a latency in the bucket whose upper bound is at most a tenth above it', () => {
  const random = new SeededRandom(3);
  for (let i = 0; i < 1_000; i++) {
    const ms = 0.1 * 10 ** (6 * random.fraction());
    const histogram = new LatencyHistogram();
    histogram.record(ms);
    const { lowestMs, perDoubling, counts } = histogram.counts();
    const end = lowestMs * 2 ** ((counts.length - 1) / perDoubling);
    expect(end / ms).toBeGreaterThan(1 - 1e-9);
    expect(end / ms).toBeLessThan(1.1);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(1);
  }
});

it('has buckets for zero and for the shortest and longest latencies', () => {
  const histogram = new LatencyHistogram();
  expect(histogram.counts().counts).toEqual([]);
  histogram.record(0);
  expect(histogram.counts().counts).toEqual([1]);
  histogram.record(1e12);
  histogram.record(Infinity);
  const { counts } = histogram.counts();
  expect([counts.length, counts[0], counts.at(-1)]).toEqual([193, 1, 2]);
});

it('adds up', () => {
  const [one, other, both] = [new LatencyHistogram(), new LatencyHistogram(), new LatencyHistogram()];
  for (const ms of [0.1, 3, 3, 90]) {
    one.record(ms);
    both.record(ms);
  }
  for (const ms of [3, 700]) {
    other.record(ms);
    both.record(ms);
  }
  one.add(other);
  expect([one.counts(), one.count, one.sumMs]).toEqual([both.counts(), 6, both.sumMs]);
});
