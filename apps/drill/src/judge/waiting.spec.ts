import { describe, expect, it } from 'vitest';
import type { Sample } from '../load/sample.js';
import { longestDarkMs, slowestMs } from './waiting.js';

const sample = (dueMs: number, ok = true, latencyMs = 5): Sample => ({
  kind: 'list',
  device: 'zone',
  zone: 0,
  dueMs,
  endMs: dueMs + latencyMs,
  ok,
  attempts: 1,
  status: ok ? 200 : null,
  code: null,
  degraded: false,
  level: 'QUORUM',
});
/** An operation every 30 ms, as from one zone's clients at the default rate: two or three per window. */
const failing = (isFailed: (dueMs: number) => boolean): Sample[] =>
  Array.from({ length: 60 }, (_, index) => sample(30 * index, !isFailed(30 * index)));

describe('a dark stretch', () => {
  it('lasts from the first to the last of consecutive failures; the longest one counts', () => {
    expect(
      longestDarkMs(
        failing(() => false),
        [],
      ),
    ).toBe(0);
    expect(
      longestDarkMs(
        failing((dueMs) => dueMs >= 600 && dueMs <= 900),
        [],
      ),
    ).toBe(300);
    expect(
      longestDarkMs(
        failing((dueMs) => (dueMs >= 600 && dueMs <= 900 && dueMs !== 690) || dueMs === 1_200),
        [],
      ),
    ).toBe(180);
    expect(longestDarkMs(failing((dueMs) => dueMs >= 600 && dueMs <= 900).toReversed(), [])).toBe(300);
  });
  it('is 0 for a single failure, excludes stalls of the generator, and is null without operations', () => {
    expect(
      longestDarkMs(
        failing((dueMs) => dueMs === 600),
        [],
      ),
    ).toBe(0);
    expect(
      longestDarkMs(
        failing((dueMs) => dueMs >= 600 && dueMs <= 900),
        [{ fromMs: 590, toMs: 850 }],
      ),
    ).toBe(50);
    expect(longestDarkMs([], [])).toBeNull();
  });
});

it('the slowest operation counts without the time that the generator stalled', () => {
  const samples = [sample(0), sample(100, true, 2_500), sample(4_000, true, 80)];
  expect(slowestMs(samples, [])).toBe(2_500);
  expect(
    slowestMs(samples, [
      { fromMs: 90, toMs: 115 },
      { fromMs: 1_000, toMs: 1_010 },
    ]),
  ).toBe(2_475);
  expect(slowestMs([], [])).toBeNull();
});
