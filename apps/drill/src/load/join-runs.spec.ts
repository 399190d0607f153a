import { expect, it } from 'vitest';
import { evidence } from '../testing/made-up-run.js';
import { joinRuns } from './join-runs.js';
import { liveFiguresOf } from './live-figures.js';
import { activeMs } from './stall-detector.js';

it('joins the records of several generators, and counts simultaneous stalls once', () => {
  const { run } = evidence();
  const stall = (fromMs: number, toMs: number) => ({ fromMs, toMs });
  const joined = joinRuns([
    { ...run, stalls: [stall(10, 40), stall(100, 130)], busyShare: 0.3, watchers: { listeners: 3, events: 7, reconnects: 1 } },
    { ...run, stalls: [stall(20, 50), stall(105, 110)], busyShare: 0.8 },
  ]);
  expect(joined).toMatchObject({ stalls: [stall(10, 50), stall(100, 130)], busyShare: 0.8, watchers: { events: 7 } });
  expect([joined.samples.length, joined.claims.length]).toEqual([2 * run.samples.length, 2 * run.claims.length]);
  expect([activeMs(0, 200, joined.stalls), activeMs(45, 110, joined.stalls), activeMs(50, 100, joined.stalls)]).toEqual([
    130, 50, 50,
  ]);
});

it('computes live percentiles from the latencies of all generators', () => {
  const batches = [
    { population: 'devices', latenciesMs: [1, 2, 3, 4], failed: 1 },
    { population: 'devices', latenciesMs: [90], failed: 1 },
  ];
  expect(liveFiguresOf(batches)).toMatchObject([{ done: 7, failed: 2, p50Ms: 3, p99Ms: 90 }]);
});
