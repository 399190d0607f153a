/**
 * Simulates the first seeds of each kind once, in one worker thread that runs the bundle of `npm run sim`. The bundle takes about
 * half as long per seed as vitest's modules do, and a single thread optimizes the code only once.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { requireCurrentBuild } from '../../support/current-build.js';
import { FAULTS } from './faults.js';
import { RunTally } from './run-figures.js';
import { SHORTEST_RUN } from './run-record.js';
import { runSeeds, type SeedReport, type SeedRun } from './seed-pool.js';
import { ABANDONED, BATCHES, ERASURES, MANY_ADDS, REGIONS, type SimulationOptions } from './simulation.js';
import { ZONE_FAULTS } from './zone-faults.js';

/** Mechanisms that run in any few dozen seeds. A counter that was renamed fails the test too. */
const MECHANISMS = [
  'fault: node is upgraded',
  'fault: node returns to the older release',
  'read repaired',
  'read by item names',
  'profile: values are set',
  'profile: five copies',
  'profile: periodic',
  'profile: more nodes than witnesses',
  'profile: idle lists',
  'uncertain write retried',
  'uncertain write overridden',
  'commit arrived late',
  'habit: omitsRetryToken',
  'habit: repeatsOldWrite',
  'habit: usesStaleTokens',
  'habit: sharesTokens',
  'hints.stored',
  'hints.replayed',
  'hints.dropped',
  'antiEntropy.rowsRepaired',
  'antiEntropy.equalRounds',
  'rebuiltRows',
  'engine.checkpoints',
  'engine.corruptRecords',
  'read hedged',
  'gateway.failovers',
  'gateway.hedges',
  'session answered by one replica',
  'session escalated',
  'read at LINEARIZABLE with different replicas',
  'start: from the log',
  'start: on the table of a crashed process',
  'start: on a rebuilt table',
  'start: of a torn log',
  'start: after a clean stop',
  'membership.gossip.rounds',
  'asked.promise',
  'asked.keep',
  'scrub.passes',
  'summary.scans',
  'stored tree checked',
  'stored counts checked',
  'slotSync.syncedSlots',
  'slotSync.rowsPulled',
  'slotSync.rowsStreamed',
  'asked.stream',
];

const firstSeeds = (count: number, options: SimulationOptions): SeedRun[] =>
  Array.from({ length: count }, (_, index) => ({ seed: index + 1, options }));
/** later-seeds.long-spec.ts continues these series. */
const PLAIN_RUNS = firstSeeds(60, {});
const MANY_ADDS_RUNS = firstSeeds(20, MANY_ADDS);
const BATCH_RUNS = firstSeeds(12, BATCHES);
const ABANDONED_RUNS = firstSeeds(10, { ...ABANDONED, ...BATCHES });
const ERASURE_RUNS = firstSeeds(4, ERASURES);
/** Seeds 18 and 37 found that a write did not report `tokenAhead`. */
const REGION_RUNS = [1, 2, 18, 37].map((seed) => ({ seed, options: REGIONS }));
/** Few plain seeds take backups. */
const BACKUP_RUNS = firstSeeds(4, { hasBackups: true });
const SORTED_RUNS = [2_002, 2_003, 2_005, 2_006].map((seed) => ({ seed, options: {} }));

const reports = new Map<SeedRun, SeedReport>();
beforeAll(async () => {
  await requireCurrentBuild('sim');
  await runSeeds({
    runs: [
      ...PLAIN_RUNS,
      ...MANY_ADDS_RUNS,
      ...BATCH_RUNS,
      ...ABANDONED_RUNS,
      ...ERASURE_RUNS,
      ...BACKUP_RUNS,
      ...REGION_RUNS,
      ...SORTED_RUNS,
    ],
    workerCount: 1,
    script: new URL('../../../dist/apps/sim/run.js', import.meta.url),
    onSeed: (report, run) => reports.set(run, report),
  });
}, 40 * 60_000);

/** Expects every run to be long enough and free of violations. Returns the coverage counters of all runs together. */
function expectClean(runs: readonly SeedRun[], flag = ''): Record<string, number> {
  const tally = new RunTally();
  for (const run of runs) {
    const report = reports.get(run)!;
    expect(report.violations, `npm run sim -- --seeds 1 --from ${run.seed}${flag} --history`).toEqual([]);
    expect(report.operations).toBeGreaterThanOrEqual(SHORTEST_RUN.operations);
    expect(report.faults).toBeGreaterThanOrEqual(SHORTEST_RUN.faults);
    expect(report.virtualMs).toBeGreaterThanOrEqual(SHORTEST_RUN.virtualMs);
    tally.add(report);
  }
  return tally.coverage;
}

describe('simulated clusters', () => {
  it('keep their guarantees over 60 seeds, which exercise every fault and mechanism', () => {
    const coverage = expectClean(PLAIN_RUNS);
    const expected = [...FAULTS.map(({ name }) => `fault: ${name}`), ...MECHANISMS];
    expect(expected.filter((name) => !(coverage[name]! > 0))).toEqual([]);
  });

  it('keep their guarantees when empty nodes copy rows in key order', () => {
    expect(expectClean(SORTED_RUNS)['slotSync.rowsSorted']).toBeGreaterThan(0);
  });

  it('run the same way for the same seed, and differently for another', () => {
    // A second run that differs from the first is reported as a violation.
    const repeated = PLAIN_RUNS.filter((run) => reports.get(run)!.coverage['seed run twice'] === 1);
    expect(expectClean(repeated)['seed run twice']).toBe(2);
    expect(new Set(PLAIN_RUNS.map((run) => reports.get(run)!.traceHash)).size).toBe(PLAIN_RUNS.length);
  });

  it('give each film of a bulk add the guarantees of a single add', () => {
    const coverage = expectClean(MANY_ADDS_RUNS, ' --many-adds');
    expect(coverage['many added: acknowledged']).toBeGreaterThan(20 * MANY_ADDS_RUNS.length);
    expect(coverage['many added if new: skipped']).toBeGreaterThan(0);
    expect(coverage['many added if new: written']).toBeGreaterThan(0);
    expect(coverage['many added: unknown']).toBeGreaterThan(0);
    expect(coverage['many added: refused']).toBeGreaterThan(0);
  });

  it('give each film of a batch or a clear the guarantees of a single write', () => {
    const coverage = expectClean(BATCH_RUNS, ' --batches');
    const events = [
      ': acknowledged',
      ': unknown',
      ': refused',
      ' retried',
      ' arrived late',
      ' repeated after its acknowledgement',
    ];
    const expected = ['batch', 'clear'].flatMap((kind) => events.map((event) => kind + event));
    expect(expected.filter((name) => !(coverage[name]! > 0))).toEqual([]);
  });

  it('let no abandoned write undo a later one while one zone is faulty', () => {
    const coverage = expectClean(ABANDONED_RUNS, ' --abandoned --batches');
    const abandoned = ['add', 'remove', 'batch'].map((kind) => `plain ${kind}: unknown`);
    const expected = [...ZONE_FAULTS.map(({ name }) => `fault: ${name}`), ...abandoned, 'relayedWrites'];
    expect(expected.filter((name) => !(coverage[name]! > 0))).toEqual([]);
  });

  it('never bring back the data of an erased user, and keep what the same id adds afterwards', () => {
    const coverage = expectClean(ERASURE_RUNS, ' --erasures');
    const events = ['acknowledged', 'interrupted', 'import', 'retry rejected', 'sweep failed', 'checked after a restore'];
    expect(events.filter((event) => !(coverage[`erasure: ${event}`]! > 0))).toEqual([]);
  });

  it('keep their guarantees when they are restored from a backup', () => {
    const coverage = expectClean(BACKUP_RUNS, ' --backups');
    expect(['backup', 'restored to a moment', 'restored without a segment'].filter((name) => !(coverage[name]! > 0))).toEqual([]);
  });

  it('keep their guarantees as linked regions', () => {
    const coverage = expectClean(REGION_RUNS, ' --regions');
    const replies = ['shipped', 'fetched', 'compared', 'differences'];
    expect(replies.filter((kind) => !(coverage[`reply between regions: ${kind}`]! > 0))).toEqual([]);
  });
});
