/**
 * Copies the lists of a file. Unlike a live source, a file cannot change during the copy, so a list that is new to the target needs
 * one write and no comparison. Any other list is merged, and so is every list with limits, and every list
 * that has been erased or imported from this file before.
 */
import { pause } from '@app/circuit';
import { ITEMS_AT_ONCE_MAX } from '@app/contracts';
import {
  type CopyCounts,
  type CopyPorts,
  type CopyRound,
  countsOfCopied,
  countsOfFailed,
  NO_COPIES,
  partsOf,
  roundOf,
  type TablePart,
} from '@app/migration';
import type { Clock } from '@app/time';
import {
  asapScheduler,
  catchError,
  concatMap,
  defer,
  from,
  mergeMap,
  type Observable,
  of,
  startWith,
  subscribeOn,
  tap,
} from 'rxjs';
import { mergeList, type MergePorts } from './merge-list.js';
import type { FileList, FileSource } from './sources/file-options.js';

export interface FileCopyPorts extends MergePorts, Pick<CopyPorts, 'permit' | 'concurrency'> {
  readonly clock: Clock;
}

/** With a single group, the store would be idle while the group's last lists finish. Each group is held in memory. */
const GROUPS_AT_ONCE = 2;
/** Kept low, because a client request may have to queue at a node behind all of the lists in flight. */
const LISTS_PER_WORKER = 8;

/** Each subscription is one round over the file's groups. A later round retries only the lists that were not copied. */
export function copyFile(source: FileSource, ports: FileCopyPorts): Observable<CopyRound> {
  const { table, groupCount } = source;
  const listsAtOnce = (ports.concurrency * LISTS_PER_WORKER) / GROUPS_AT_ONCE;
  /** For each group that a round has finished, the number of its lists and the indexes of those that were not copied. */
  const finished = new Map<number, { readonly listCount: number; readonly left: readonly number[] }>();
  const copyLeft = (group: number): Observable<CopyCounts> => {
    const before = finished.get(group);
    if (before?.left.length === 0) return of({ ...NO_COPIES, lists: before.listCount });
    const lists = source.listsIn(group);
    const left: number[] = [];
    const copy = (at: number): Observable<CopyCounts> =>
      ports.permit().pipe(
        // Calls to an unreachable store fail synchronously. Scheduling each list separately prevents a stack overflow.
        subscribeOn(asapScheduler),
        concatMap(() => copyFileList(table, lists[at]!, ports)),
        tap((counts) => counts.left > 0 && left.push(at)),
      );
    return from(before?.left ?? lists.keys()).pipe(
      mergeMap(copy, listsAtOnce),
      startWith({ ...NO_COPIES, lists: before ? lists.length - before.left.length : 0 }),
      tap({ complete: () => finished.set(group, { listCount: lists.length, left }) }),
    );
  };
  // A group can finish without any I/O. The pause unwinds the stack, and lets the event loop handle connections and signals.
  const copyGroup = ({ part }: TablePart): Observable<CopyCounts> => pause(ports.clock, 0).pipe(concatMap(() => copyLeft(part)));
  return roundOf(copyGroup, partsOf([table], groupCount), GROUPS_AT_ONCE, ports.clock);
}

function copyFileList(table: string, list: FileList, ports: FileCopyPorts): Observable<CopyCounts> {
  const { target, context, limit$, earlier, isDryRun, erasedAt = () => of(null) } = ports;
  const key = { table, row: list.row };
  const items = list.items();
  const merged$ = defer(() => mergeList(ports, key, of(items)));
  // A longer list takes several writes, whose order depends on the clocks of their coordinators and must be checked.
  if (items.length > ITEMS_AT_ONCE_MAX || limit$ || earlier?.hasSameSource || isDryRun) return merged$;
  const added = items.map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs }));
  const added$ = defer(() => target.addAll({ ...key, level: 'QUORUM', items: added, onlyIfNew: true }, context())).pipe(
    concatMap(({ isSkipped }) => (isSkipped === true ? merged$ : of({ ...countsOfCopied(items.length), added: items.length }))),
  );
  return erasedAt(key).pipe(
    concatMap((erasedAtMs) => (erasedAtMs === null ? added$ : merged$)),
    catchError((error: unknown) => of(countsOfFailed(key, error))),
  );
}
