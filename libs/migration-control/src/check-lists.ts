/** `migrate check`: compares every list of both stores, writes down what differs, and mends it if asked to. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { FILM_TABLES } from '@app/contracts';
import { checkPart, type CheckPorts, type ComparedList, ComparedRows, mendLists, partsOf } from '@app/migration';
import { systemClock } from '@app/time';
import { from, fromEvent, lastValueFrom, mergeMap, type Observable, reduce, takeUntil, tap } from 'rxjs';
import { context } from './connection.js';
import { copied } from './copy-lists.js';
import { type Pace, turnsOf } from './pace.js';

const PARTS = 64;
const PROGRESS_MS = 5_000;

export interface CheckRequest {
  readonly source: CheckPorts['target'];
  readonly target: CheckPorts['target'];
  readonly pace: Pace;
  readonly workers: number;
  /** Where the differences go, a JSON object a line. */
  readonly report: string;
  readonly isMending: boolean;
  readonly ending: AbortSignal;
  readonly print: (line: string) => void;
}

/**
 * @returns the number of lists that differ or could not be compared, and were not repaired
 * @throws the abort reason of `ending`
 */
export async function checkLists({
  source,
  target,
  pace,
  workers,
  report,
  isMending,
  ending,
  print,
}: CheckRequest): Promise<number> {
  const unlessEnded = async <T>(work$: Observable<T>): Promise<T> => {
    ending.throwIfAborted();
    const result = await lastValueFrom(work$.pipe(takeUntil(fromEvent(ending, 'abort'))), { defaultValue: null });
    ending.throwIfAborted();
    return result!;
  };
  const ports: CheckPorts = {
    source: copied(source),
    target: comparedCopy(target),
    context,
    clock: systemClock,
    turn: turnsOf(pace, systemClock),
    atOnce: workers,
  };
  writeFileSync(report, '');
  let [partsDone, printedMs] = [0, systemClock.monotonicMs()];
  const parts = partsOf(
    FILM_TABLES.map(({ name }) => name),
    PARTS,
  );
  const compared = new ComparedRows();
  const found = await unlessEnded(
    from(parts).pipe(
      mergeMap((part) => checkPart(ports, part, compared), workers),
      tap(() => {
        partsDone++;
        if (systemClock.monotonicMs() - printedMs < PROGRESS_MS) return;
        printedMs = systemClock.monotonicMs();
        print(`${partsDone} of ${parts.length} parts`);
      }),
      reduce((all, { lists, different }) => ({ lists: all.lists + lists, different: [...all.different, ...different] }), {
        lists: 0,
        different: [] as ComparedList[],
      }),
    ),
  );
  const { lists, different } = found;
  for (const { key, difference } of different) {
    const { missing = [], extra = [], changed = [], misplaced = [] } = difference ?? {};
    appendFileSync(
      report,
      `${JSON.stringify({ ...key, ...(difference === null ? { error: 'not compared' } : { missing, extra, changed, misplaced }) })}\n`,
    );
  }
  const items = different.reduce(
    (sum, { difference }) =>
      sum +
      (difference === null
        ? 0
        : difference.missing.length + difference.extra.length + difference.changed.length + difference.misplaced.length),
    0,
  );
  print(
    `${lists} lists compared: ${different.length === 0 ? 'all are equal' : `${different.length} differ, in ${items} items: see ${report}`}`,
  );
  if (!isMending || different.length === 0) return different.length;
  const left = await unlessEnded(
    mendLists(
      { source, target, context, clock: systemClock, atOnce: workers },
      different.map(({ key }) => key),
    ),
  );
  print(
    left === 0
      ? 'all are mended'
      : `${left} are still different: their users change them, or a store did not answer. Check again`,
  );
  return left;
}

const comparedCopy = (store: CheckPorts['target']): CheckPorts['target'] => ({
  ...copied(store),
  write: (request, call) => store.write(request, call),
  addAll: (request, call) => store.addAll(request, call),
});
