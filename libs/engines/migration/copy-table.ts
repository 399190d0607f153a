/** Runs one copy round over all parts of a set of tables, with several workers. */
import type { Clock } from '@app/time';
import { catchError, defer, endWith, from, map, mergeMap, type Observable, of, scan, startWith } from 'rxjs';
import { addCounts, type CopyCounts, type CopyPorts, copyPart, NO_COPIES, type TablePart } from './copy-part.js';

export interface CopyRound extends CopyCounts {
  readonly partsDone: number;
  readonly parts: number;
  /** The parts that could not be scanned. They are retried in the next round. */
  readonly failedParts: readonly { readonly part: TablePart; readonly error: unknown }[];
  /** When the round began, on the monotonic clock. */
  readonly beganMs: number;
  /** The same time, in ms since 1970. */
  readonly beganWallMs: number;
}

/** Divides each table into `parts` parts. */
export const partsOf = (tables: readonly string[], parts: number): TablePart[] =>
  tables.flatMap((table) => Array.from({ length: parts }, (_, part) => ({ table, part, parts })));

/** Emits the running totals after each list and each part. `workers` is the number of parts to copy concurrently. */
export const copyRound = (
  ports: CopyPorts & { readonly clock: Clock },
  parts: readonly TablePart[],
  workers: number,
): Observable<CopyRound> => roundOf((part) => copyPart(ports, part), parts, workers, ports.clock);

/** Like `copyRound`, but the caller supplies the function that copies a part, and emits counts as `copyPart` does. */
export function roundOf(
  copyOne: (part: TablePart) => Observable<CopyCounts>,
  parts: readonly TablePart[],
  workers: number,
  clock: Clock,
): Observable<CopyRound> {
  const copy = (part: TablePart): Observable<Increment> =>
    copyOne(part).pipe(
      map((counts) => ({ ...counts, partsDone: 0, failedParts: [] })),
      endWith(PART_DONE),
      catchError((error: unknown) => of({ ...PART_DONE, failedParts: [{ part, error }] })),
    );
  return defer(() => {
    const began = { beganMs: clock.monotonicMs(), beganWallMs: clock.wallMs() };
    const none: CopyRound = { ...NO_COPIES, ...began, partsDone: 0, parts: parts.length, failedParts: [] };
    return from(parts).pipe(mergeMap(copy, workers), scan(addIncrement, none), startWith(none));
  });
}

type Increment = CopyCounts & Pick<CopyRound, 'partsDone' | 'failedParts'>;

const PART_DONE: Increment = { ...NO_COPIES, partsDone: 1, failedParts: [] };

const addIncrement = (round: CopyRound, added: Increment): CopyRound => ({
  ...round,
  ...addCounts(round, added),
  partsDone: round.partsDone + added.partsDone,
  failedParts: [...round.failedParts, ...added.failedParts],
});

/** Returns whether the target has every write that was acknowledged before the round began. */
export const isComplete = ({ partsDone, parts, failedParts, left }: CopyRound): boolean =>
  partsDone === parts && failedParts.length === 0 && left === 0;
