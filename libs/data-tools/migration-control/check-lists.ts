/** Compares every list in both stores, writes the differences to a report, and optionally repairs them. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { checkPart, type ComparedList, ComparedRows, repairLists } from '@app/migration';
import { lastUnlessAborted } from '@app/runtime';
import { counted } from '@app/terminal';
import { from, mergeMap, tap, toArray } from 'rxjs';
import { type JobPorts, type ListSource, type ListTarget, MIGRATED_PARTS, pacedPorts, withoutLocalRows } from './job.js';

export interface CheckOptions {
  /** The file to which the differences are written, as one JSON object per list. */
  readonly report: string;
  readonly repair: boolean;
}

export interface CheckResult {
  readonly lists: number;
  /** The number of lists that differed or could not be compared. */
  readonly differentLists: number;
  readonly differentItems: number;
  /** The number of those lists that have not been repaired. */
  readonly unrepairedLists: number;
  readonly report: string;
}

/** @throws the abort reason of the signal */
export async function checkLists(
  source: ListSource,
  target: ListTarget,
  { report, repair }: CheckOptions,
  ports: JobPorts,
): Promise<CheckResult> {
  const { print } = ports.output;
  writeFileSync(report, '');
  const { lists, different } = await compareAll(source, target, ports);
  const entries = different.map(reportEntryOf);
  for (const { entry } of entries) appendFileSync(report, `${JSON.stringify(entry)}\n`);
  const differentLists = different.length;
  const differentItems = entries.reduce((sum, { items }) => sum + items, 0);
  const result = { lists, differentLists, differentItems, unrepairedLists: differentLists, report };
  const verdict = `${differentLists} different, in ${counted(differentItems, 'item')}; see ${report}`;
  print(`${counted(lists, 'list')} compared: ${differentLists === 0 ? 'all are equal' : verdict}`);
  if (!repair || differentLists === 0) return result;

  const progress = ports.output.progress({ label: `repairing ${counted(differentLists, 'list')}` });
  const keys = different.map(({ key }) => key);
  const repair$ = repairLists({ ...pacedPorts(ports), source, target }, keys);
  const left = await lastUnlessAborted(repair$, ports.signal).finally(progress.end);
  if (left === null) throw ports.signal.reason;
  const remedy = 'users kept changing them, or a store did not respond; run the check again';
  print(left === 0 ? 'all lists are repaired' : `could not repair ${left} of the lists: ${remedy}`);
  return { ...result, unrepairedLists: left };
}

async function compareAll(
  source: ListSource,
  target: ListSource,
  ports: JobPorts,
): Promise<{ readonly lists: number; readonly different: readonly ComparedList[] }> {
  const checkPorts = { ...pacedPorts(ports), source: withoutLocalRows(source), target: withoutLocalRows(target) };
  const compared = new ComparedRows();
  const progress = ports.output.progress({ label: 'comparing lists', unit: 'parts', total: MIGRATED_PARTS.length });
  let done = 0;
  const parts$ = from(MIGRATED_PARTS).pipe(
    mergeMap((part) => checkPart(checkPorts, part, compared), ports.pace.workers),
    tap(() => progress.update({ done: ++done })),
    toArray(),
  );
  const parts = await lastUnlessAborted(parts$, ports.signal).finally(progress.end);
  if (parts === null) throw ports.signal.reason;
  return { lists: parts.reduce((sum, { lists }) => sum + lists, 0), different: parts.flatMap(({ different }) => different) };
}

function reportEntryOf({ key, difference }: ComparedList): { readonly entry: object; readonly items: number } {
  if (difference === null) return { entry: { ...key, error: 'not compared' }, items: 0 };
  const { missing, extra, changed, misplaced } = difference;
  return { entry: { ...key, missing, extra, changed, misplaced }, items: [missing, extra, changed, misplaced].flat().length };
}
