/**
 * Compares all lists in one part of a table, including lists that only the target has. Checkpoints are ignored. Users keep
 * changing lists, so a difference counts only if it is still present a little later.
 */
import { pause } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import { pacedScan } from '@app/paced-scan';
import type { Clock } from '@app/time';
import { catchError, concatMap, filter, forkJoin, from, map, mergeMap, type Observable, of, toArray } from 'rxjs';
import { type CopyPorts, type TablePart } from './copy-part.js';
import type { ListDifference } from './list-difference.js';
import { compareLists } from './repair-list.js';

export interface CheckPorts extends Pick<CopyPorts, 'source' | 'context' | 'permit' | 'concurrency'> {
  readonly target: CopyPorts['source'];
  readonly clock: Clock;
}

export interface ComparedList {
  readonly key: RowKey;
  /** Null if the lists could not be compared. */
  readonly difference: ListDifference | null;
}

/** Longer than it takes a user's change to reach both stores. */
const SETTLED_MS = 2_000;
const ATTEMPTS_MAX = 5;

/**
 * Prevents a list from being compared twice. The two stores partition a table differently, so a list can appear in one part of
 * the source and in another part of the target. A list is remembered from its first appearance until its second.
 */
export class ComparedRows {
  readonly #rows = new Set<string>();

  /** Returns true on the list's first appearance. */
  add(table: string, row: string): boolean {
    const name = `${table}/${row}`;
    if (this.#rows.delete(name)) return false;
    this.#rows.add(name);
    return true;
  }
}

/**
 * Emits the number of lists, and the lists that differ. Fails if a scan keeps failing.
 * @param compared shared by all parts of one check
 */
export function checkPart(
  ports: CheckPorts,
  part: TablePart,
  compared: ComparedRows,
): Observable<{ readonly lists: number; readonly different: readonly ComparedList[] }> {
  const retries = { clock: ports.clock, count: ATTEMPTS_MAX, pauseMs: SETTLED_MS };
  const namesIn = (engine: TableScan): Observable<string[]> =>
    pacedScan({ engine, context: ports.context, retries }, part, ({ row }) => of(row)).pipe(toArray());
  return forkJoin([namesIn(ports.source), namesIn(ports.target)]).pipe(
    concatMap(([ours, theirs]) => {
      const [inSource, inTarget] = [new Set(ours), new Set(theirs)];
      const isNew = (row: string): boolean => (inSource.has(row) && inTarget.has(row)) || compared.add(part.table, row);
      const keys = [...new Set([...ours, ...theirs])].filter(isNew).map((row): RowKey => ({ table: part.table, row }));
      return differentIn(ports, keys).pipe(
        concatMap((seen) => stillDifferentIn(ports, seen)),
        map((different) => ({ lists: keys.length, different })),
      );
    }),
  );
}

/**
 * Compares the lists again after a pause. All lists share one pause, because pausing once per list would take a day for a million
 * lists. Lists that could not be compared are retried a few more times, because a store may have been busy.
 */
function stillDifferentIn(
  ports: CheckPorts,
  seen: readonly ComparedList[],
  attemptsLeft = ATTEMPTS_MAX,
): Observable<readonly ComparedList[]> {
  if (seen.length === 0 || attemptsLeft === 0) return of(seen);
  const keys = seen.map(({ key }) => key);
  return pause(ports.clock, SETTLED_MS).pipe(
    concatMap(() => differentIn(ports, keys)),
    concatMap((again) => {
      const compared = again.filter(({ difference }) => difference !== null);
      const failed = again.filter(({ difference }) => difference === null);
      return stillDifferentIn(ports, failed, attemptsLeft - 1).pipe(map((later) => [...compared, ...later]));
    }),
  );
}

/** Emits the lists that currently differ or could not be compared. */
function differentIn(ports: CheckPorts, keys: readonly RowKey[]): Observable<readonly ComparedList[]> {
  const compare = (key: RowKey): Observable<ComparedList> =>
    compareLists(ports, key).pipe(
      filter(({ steps }) => steps.length > 0),
      map((difference) => ({ key, difference })),
      catchError(() => of({ key, difference: null })),
    );
  return from(keys).pipe(
    mergeMap((key) => ports.permit().pipe(concatMap(() => compare(key))), ports.concurrency),
    toArray(),
  );
}
