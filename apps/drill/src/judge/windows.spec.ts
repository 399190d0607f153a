import { describe, expect, it } from 'vitest';
import type { Sample } from '../load/sample.js';
import { backWithinMs, unmeasuredShare, windowsOf, worstWindowMs, type WindowPolicy } from './windows.js';

const sample = (dueMs: number, latencyMs = 5, ok = true): Sample => ({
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
/** An operation every 4 ms: 25 per window. */
const steady = (of: (dueMs: number) => Sample = sample, toMs = 2_000): Sample[] =>
  Array.from({ length: toMs / 4 }, (_, index) => of(index * 4));
const windows = (samples: readonly Sample[], more: Partial<WindowPolicy> = {}) =>
  windowsOf(samples, { originMs: 0, fromMs: 0, toMs: 2_000, stalls: [], ...more });
const failedIn =
  (fromMs: number, toMs: number) =>
  (dueMs: number): Sample =>
    sample(dueMs, 5, dueMs < fromMs || dueMs >= toMs);

describe('windows', () => {
  it('last 100 ms and hold the operations due in them', () => {
    const all = windows(steady());
    expect(all).toHaveLength(20);
    expect(all[3]).toMatchObject({ startMs: 300, endMs: 400, due: 25, succeeded: 25, p50Ms: 5, p99Ms: 5, isMeasured: true });
  });
  it('are joined until they have twenty arrivals', () => {
    const few = Array.from({ length: 100 }, (_, index) => sample(index * 20));
    expect(
      windows(few)
        .map(({ startMs, endMs, due }) => [startMs, endMs, due])
        .slice(0, 2),
    ).toEqual([
      [0, 400, 20],
      [400, 800, 20],
    ]);
  });
  it('count an operation when it was due, however late it was answered', () => {
    const all = windows(steady((dueMs) => sample(dueMs, dueMs === 400 ? 1_500 : 5)));
    expect(all.filter(({ p99Ms }) => p99Ms > 5).map(({ startMs }) => startMs)).toEqual([400]);
  });
});

it('a window in which the generator stalled does not count as slow', () => {
  const late = steady((dueMs) => sample(dueMs, dueMs === 700 ? 900 : 5));
  expect(worstWindowMs(windows(late))).toBe(900);
  expect(worstWindowMs(windows(late, { stalls: [{ fromMs: 450, toMs: 1_050 }] }))).toBe(5);
});

describe('recovery', () => {
  const slowIn =
    (fromMs: number, toMs: number) =>
    (dueMs: number): Sample =>
      sample(dueMs, dueMs >= fromMs && dueMs < toMs ? 50 : 5);
  it('takes ten good windows in a row', () => {
    expect(backWithinMs(windows(steady(slowIn(300, 700))), 300, 6.5)).toBe(400);
    expect(backWithinMs(windows(steady(slowIn(0, 0))), 300, 6.5)).toBe(0);
    expect(backWithinMs(windows(steady(failedIn(300, 500))), 300, 6.5)).toBe(200);
  });
  it('is not reached by shorter good spells', () => {
    const flickering = (dueMs: number): Sample => sample(dueMs, Math.floor(dueMs / 100) % 3 === 0 ? 50 : 5);
    expect(backWithinMs(windows(steady(flickering)), 300, 6.5)).toBeNull();
  });
});

it('the share of windows in which the generator stalled', () => {
  expect(unmeasuredShare([], 0, 1_000)).toBe(0);
  expect(unmeasuredShare([{ fromMs: 150, toMs: 210 }], 0, 1_000)).toBe(0.2);
});
