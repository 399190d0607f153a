import { describe, expect, it } from 'vitest';
import { backoffMs } from './backoff.js';

describe('the wait after failures in a row', () => {
  const longest = (failures: number) => backoffMs(failures, 100, 1_000, 1);

  it('doubles up to its limit, however many there are', () => {
    expect([1, 2, 3, 4, 5, 6].map(longest)).toEqual([100, 200, 400, 800, 1_000, 1_000]);
    expect(longest(1e9)).toBe(1_000);
    expect(backoffMs(1e9, 100, Infinity, 1)).toBeLessThan(Infinity);
  });

  it('is at least half of that', () => expect([0, 0.5].map((draw) => backoffMs(2, 100, 1_000, draw))).toEqual([100, 150]));
});
