/** Runs seeds in a test. Each must be clean and long enough, and together they must have met every fault and the main mechanisms. */
import { expect } from 'vitest';
import { FAULTS } from './faults.js';
import { RunTally } from './run-figures.js';
import { reportOf } from './seed-pool.js';
import { MIN_FAULTS, MIN_OPERATIONS, MIN_VIRTUAL_MS } from './simulation.js';

/** Mechanisms that must run in any few dozen seeds. A name that is no longer counted fails too. */
const MECHANISMS = [
  'fault: node is upgraded',
  'fault: node returns to the older release',
  'backup',
  'restored to a moment',
  'restored without a segment',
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
  'start: of a torn log',
  'start: after a clean stop',
  'membership.gossip.rounds',
  'asked.promise',
  'asked.keep',
  'scrub.passes',
  'slotSync.syncedSlots',
  'slotSync.rowsPulled',
];

export function expectCleanSeeds(from: number, to: number): void {
  const stackTraceLimit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  const tally = new RunTally();
  try {
    for (let seed = from; seed <= to; seed++) {
      const report = reportOf(seed);
      expect(report.violations, `npm run sim -- --seeds 1 --from ${seed} --history`).toEqual([]);
      expect(report.operations).toBeGreaterThanOrEqual(MIN_OPERATIONS);
      expect(report.faults).toBeGreaterThanOrEqual(MIN_FAULTS);
      expect(report.virtualMs).toBeGreaterThanOrEqual(MIN_VIRTUAL_MS);
      tally.add(report);
    }
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  console.log(`seeds ${from} to ${to}: ${tally.operations} operations, ${tally.faults} faults, ${tally.rate}`);
  expect(FAULTS.map(({ name }) => name).filter((name) => tally.coverage[`fault: ${name}`] === 0)).toEqual([]);
  expect(MECHANISMS.filter((name) => !(tally.coverage[name]! > 0))).toEqual([]);
}
