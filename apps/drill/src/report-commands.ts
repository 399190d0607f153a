/** `triptych drill compare` and `triptych drill results`, which work on the reports of earlier runs. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { CommandError, type Output } from '@app/terminal';
import { readResults, type OtherRequest } from './others/load-results.js';
import { timeOfRun, withOtherLoad } from './others/take-in.js';
import { comparisonPage, comparisonsOf, linesOfComparison } from './report/comparison.js';
import type { DrillReport } from './report/drill-report.js';
import { lastRuns, readOwnReports, readReports, rewriteReport } from './report/report-files.js';
import { pageOf } from './report/report-page.js';
import { linesOfOther } from './report/report-table.js';

/** Prints two runs side by side (by default the last two), and writes an HTML page next to the second report. */
export function compareRuns(files: readonly string[], directory: string, { print }: Output): object {
  if (files.length !== 0 && files.length !== 2)
    throw new CommandError('compare takes two reports, or none for the last two runs');
  const [a, b] = files.length === 0 ? lastRuns(directory, 2) : files;
  const comparisons = comparisonsOf(readReports(a!), readReports(b!));
  if (comparisons.length === 0) throw new CommandError(`${a} and ${b} have no drill in common`);
  for (const comparison of comparisons) linesOfComparison(comparison).forEach(print);
  const name = (file: string): string => path.basename(file).replace(/\.(json|html)$/, '');
  const page = path.join(path.dirname(b!), `${name(a!)}-and-${name(b!)}.html`);
  writeFileSync(page, comparisonPage(comparisons));
  print(`\npage: ${page}`);
  return { a, b, page, drills: comparisons.map(({ drill, conditions, figures }) => ({ drill, conditions, figures })) };
}

/** Adds another load tool's results to the `named` report, or to the report of the last run. */
export async function addResults(
  results: string,
  named: string | undefined,
  directory: string,
  { print }: Output,
): Promise<object> {
  const file = named ?? lastRuns(directory, 1)[0]!;
  const stored = readOwnReports(file);
  const reports = [stored].flat() as DrillReport[];
  const runs = reports.map(timeOfRun).filter((run) => run !== null);
  if (runs.length === 0) throw new CommandError(`${file} is from an earlier release and has no start time: run the drill again`);
  const isInRun = ({ startMs }: OtherRequest): boolean => runs.some(({ fromMs, toMs }) => startMs >= fromMs && startMs < toMs);
  const requests = await readResults(results, isInRun);
  if (requests.length === 0) {
    const times = runs
      .map(({ fromMs, toMs }) => `${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`)
      .join(', ');
    throw new CommandError(
      `${results} has no requests from the time of the drill (${times}): check that it is from the same run and that the clocks agree`,
    );
  }
  const name = path.basename(results);
  const extended = reports.map((report) => withOtherLoad(report, name, requests));
  const page = rewriteReport(file, Array.isArray(stored) ? extended : extended[0]!, pageOf(extended));
  for (const { drill, others = [] } of extended)
    for (const other of others) if (other.name === name) [`\n== ${drill}`, ...linesOfOther(other)].forEach(print);
  print(`\nreport: ${page}`);
  return { page, drills: extended.map(({ drill, others = [] }) => ({ drill, others })) };
}
