/**
 * Compares all lists of a part of a table, whatever is known of them, also those that only the other store has. A difference counts if it is
 * still there a little later, since users change lists all the time.
 */
import { pause } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import type { Clock } from '@app/time';
import { catchError, concatMap, filter, forkJoin, from, map, mergeMap, type Observable, of, retry, toArray } from 'rxjs';
import { type CopyPorts, scanPart, type TablePart } from './copy-part.js';
import type { ListDifference } from './list-difference.js';
import { compareLists } from './repair-list.js';

export interface CheckPorts extends Pick<CopyPorts, 'source' | 'context' | 'keepsExtra' | 'turn' | 'atOnce'> {
  readonly target: CopyPorts['source'];
  readonly clock: Clock;
}

export interface ComparedList {
  readonly key: RowKey;
  /** Null: the lists could not be compared. */
  readonly difference: ListDifference | null;
}

/** Longer than a change by a user takes from one store to the other. */
const SETTLED_MS = 2_000;
const LOOKS_MAX = 5;

/**
 * Lists that were found in one store only, and compared. The stores divide a table into parts in ways of their own, so such a list can turn up in
 * another part of the other one. It is forgotten then.
 */
export class ComparedRows {
  readonly #rows = new Set<string>();

  /** Whether it was not compared yet. */
  add(table: string, row: string): boolean {
    const name = `${table}/${row}`;
    if (this.#rows.delete(name)) return false;
    this.#rows.add(name);
    return true;
  }
}

/**
 * The number of lists, and those that differ. Lists that only the target has count unless it may keep them. Errors: those of a scan that keeps failing.
 * @param compared the same for all parts of a check
 */
export function checkPart(
  ports: CheckPorts,
  part: TablePart,
  compared: ComparedRows,
): Observable<{ readonly lists: number; readonly different: readonly ComparedList[] }> {
  const namesIn = (scan: TableScan): Observable<string[]> =>
    scanPart(scan, part, ports.context).pipe(
      concatMap(({ rows }) => rows.map(({ row }) => row)),
      toArray(),
      retry({ count: LOOKS_MAX, delay: () => pause(ports.clock, SETTLED_MS) }),
    );
  return forkJoin([namesIn(ports.source), ports.keepsExtra ? of([]) : namesIn(ports.target)]).pipe(
    concatMap(([ours, theirs]) => {
      const [inSource, inTarget] = [new Set(ours), new Set(theirs)];
      const isNew = (row: string): boolean =>
        ports.keepsExtra === true || (inSource.has(row) && inTarget.has(row)) || compared.add(part.table, row);
      const keys = [...new Set([...ours, ...theirs])].filter(isNew).map((row): RowKey => ({ table: part.table, row }));
      return differentIn(ports, keys).pipe(
        concatMap((seen) => stillDifferentIn(ports, seen)),
        map((different) => ({ lists: keys.length, different })),
      );
    }),
  );
}

/**
 * Looks again a little later. There is one pause for all lists: with one for each, a million different lists would take a day. Lists that could
 * not be compared are tried a few more times, because a store may have been busy.
 */
function stillDifferentIn(
  ports: CheckPorts,
  seen: readonly ComparedList[],
  looksLeft = LOOKS_MAX,
): Observable<readonly ComparedList[]> {
  if (seen.length === 0 || looksLeft === 0) return of(seen);
  return pause(ports.clock, SETTLED_MS).pipe(
    concatMap(() =>
      differentIn(
        ports,
        seen.map(({ key }) => key),
      ),
    ),
    concatMap((again) => {
      const [compared, failed] = [
        again.filter(({ difference }) => difference !== null),
        again.filter(({ difference }) => difference === null),
      ];
      return stillDifferentIn(ports, failed, looksLeft - 1).pipe(map((later) => [...compared, ...later]));
    }),
  );
}

/** Those that differ at this moment, or could not be compared. */
function differentIn(ports: CheckPorts, keys: readonly RowKey[]): Observable<readonly ComparedList[]> {
  const compare = (key: RowKey): Observable<ComparedList> =>
    compareLists(ports, key).pipe(
      filter(({ steps }) => steps.length > 0),
      map((difference) => ({ key, difference })),
      catchError(() => of({ key, difference: null })),
    );
  return from(keys).pipe(
    mergeMap((key) => ports.turn().pipe(concatMap(() => compare(key))), ports.atOnce),
    toArray(),
  );
}
