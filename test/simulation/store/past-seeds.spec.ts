/**
 * Replays the seeds that once failed. Like first-seeds.long-spec.ts, it runs the bundle of `npm run sim`, which is about twice as
 * fast as vitest's modules.
 */
import { beforeAll, expect, it } from 'vitest';
import { requireCurrentBuild } from '../../support/current-build.js';
import { ORDINARY } from './habits.js';
import { PAST_SEEDS } from './past-seeds.js';
import { runSeeds, type SeedReport, type SeedRun } from './seed-pool.js';

const RUNS = PAST_SEEDS.map(({ seed, found, isErratic, copiesSorted = false, shrinksSizes = false }) => ({
  seed,
  found,
  options: { copiesSorted, shrinksSizes, ...(!isErratic && { habits: ORDINARY }) },
}));

const reports = new Map<SeedRun, SeedReport>();
beforeAll(async () => {
  await requireCurrentBuild('sim');
  await runSeeds({
    runs: RUNS,
    workerCount: 1,
    script: new URL('../../../dist/apps/sim/run.js', import.meta.url),
    onSeed: (report, run) => reports.set(run, report),
  });
}, 15 * 60_000);

it.each(RUNS)('a simulated cluster passes with seed $seed, which once failed: $found', (run) => {
  expect(reports.get(run)!.violations).toEqual([]);
});
