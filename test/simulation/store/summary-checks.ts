/** Checks the Merkle tree and the item counts of every process against its rows. */
import { summaryErrors } from '../../../libs/store/src/testing/summary-errors.js';
import type { CheckedRun } from './final-checks.js';

/** A stored summary must describe exactly the rows that the process starts with. */
export function checkLoadedSummary(run: CheckedRun, name: string): void {
  const { loads, areCountsReady } = run.cluster.node(name).summary.stats();
  const errors = loads === 0 ? null : summaryErrors(run.cluster, name, run.profile.films);
  if (errors === null) return;
  run.count('stored tree checked');
  run.count('stored counts checked', Number(areCountsReady));
  if (errors.length > 0) report(run, `${name} loaded a stale summary: ${errors.join('; ')}`);
}

/** Every simulated corruption fails a checksum, so a scan never has a reason to correct a leaf or a count. */
export function checkNothingCorrected(run: CheckedRun, name: string): void {
  const { leavesCorrected, countsCorrected } = run.cluster.node(name).summary.stats();
  if (leavesCorrected + countsCorrected > 0)
    report(run, `a scan at ${name} corrected ${leavesCorrected} leaves and ${countsCorrected} counts`);
}

function report({ violations }: CheckedRun, what: string): void {
  violations.push({ rule: 'broken-invariant', what, operations: [] });
}
