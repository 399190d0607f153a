import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { arrivals, type ArrivalPlan } from './arrivals.js';

const all = (plan: Partial<ArrivalPlan>, seed = 1): number[] => [
  ...arrivals({ process: 'poisson', ratePerS: 100, durationMs: 60_000, ...plan }, new SeededRandom(seed)),
];

describe('arrivals', () => {
  it('of a Poisson process come in order at the given rate, and their gaps vary as much as their mean', () => {
    const times = all({});
    const gaps = times.map((time, index) => time - (times[index - 1] ?? 0));
    const mean = gaps.reduce((sum, gap) => sum + gap, 0) / gaps.length;
    const deviation = Math.sqrt(gaps.reduce((sum, gap) => sum + (gap - mean) ** 2, 0) / gaps.length);
    expect(times.length).toBeGreaterThan(5_700);
    expect(times.length).toBeLessThan(6_300);
    expect(deviation / mean).toBeCloseTo(1, 1);
    expect(gaps.every((gap) => gap >= 0)).toBe(true);
    expect(times.at(-1)).toBeLessThan(60_000);
  });
  it('are evenly spaced if uniform', () =>
    expect(all({ process: 'uniform', ratePerS: 10, durationMs: 450 })).toEqual([100, 200, 300, 400]));
  it('depend only on the seed', () => {
    expect(all({})).toEqual(all({}));
    expect(all({}, 2)).not.toEqual(all({}));
  });
  it('come faster during a step', () => {
    const times = all({ process: 'uniform', steps: [{ fromMs: 1_000, toMs: 2_000, factor: 5 }], durationMs: 3_000 });
    const within = (from: number, to: number): number => times.filter((time) => time > from && time <= to).length;
    expect([within(0, 1_000), within(1_000, 2_000), within(2_000, 3_000)]).toEqual([100, 500, 99]);
  });
  it('multiply the factors of overlapping steps, in any order', () => {
    const times = all({
      process: 'uniform',
      steps: [
        { fromMs: 2_000, toMs: 3_000, factor: 5 },
        { fromMs: 1_000, toMs: 4_000, factor: 2 },
      ],
      durationMs: 5_000,
    });
    const within = (from: number, to: number): number => times.filter((time) => time > from && time <= to).length;
    expect([0, 1_000, 2_000, 3_000, 4_000].map((from) => Math.round(within(from, from + 1_000) / 100))).toEqual([1, 2, 10, 2, 1]);
  });
});
