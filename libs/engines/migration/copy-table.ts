/** Runs one copy round over all parts of a set of tables, with several workers. */
import type { Clock } from '@app/time';
import { catchError, defer, from, map, mergeMap, type Observable, of, scan, startWith } from 'rxjs';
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

/** Emits the running totals after each part. `workers` is the number of parts to copy concurrently. */
export const copyRound = (
  ports: CopyPorts & { readonly clock: Clock },
  parts: readonly TablePart[],
  workers: number,
): Observable<CopyRound> => roundOf((part) => copyPart(ports, part), parts, workers, ports.clock);

/** Like `copyRound`, but the caller supplies the function that copies a part. */
export function roundOf(
  copyOne: (part: TablePart) => Observable<CopyCounts>,
  parts: readonly TablePart[],
  workers: number,
  clock: Clock,
): Observable<CopyRound> {
  const copy = (part: TablePart): Observable<PartResult> =>
    copyOne(part).pipe(
      map((counts) => ({ counts, failedParts: [] })),
      catchError((error: unknown) => of({ counts: NO_COPIES, failedParts: [{ part, error }] })),
    );
  return defer(() => {
    const began = { beganMs: clock.monotonicMs(), beganWallMs: clock.wallMs() };
    const none: CopyRound = { ...NO_COPIES, ...began, partsDone: 0, parts: parts.length, failedParts: [] };
    return from(parts).pipe(mergeMap(copy, workers), scan(addPart, none), startWith(none));
  });
}

type PartResult = Pick<CopyRound, 'failedParts'> & { readonly counts: CopyCounts };

function addPart(round: CopyRound, { counts, failedParts }: PartResult): CopyRound {
  const progress = { partsDone: round.partsDone + 1, failedParts: [...round.failedParts, ...failedParts] };
  return { ...round, ...addCounts(round, counts), ...progress };
}

/** Returns whether the target has every write that was acknowledged before the round began. */
export const isComplete = ({ partsDone, parts, failedParts, left }: CopyRound): boolean =>
  partsDone === parts && failedParts.length === 0 && left === 0;
