/**
 * Copies one part of a table. Only the lists that have changed since the last checkpoint are copied, or all lists if there is no
 * checkpoint.
 */
import type { RowKey } from '@app/contracts';
import type { ListStore, ScannedRow, TableScan } from '@app/list-store';
import { pacedScan } from '@app/paced-scan';
import { catchError, concat, defer, map, type Observable, of, tap } from 'rxjs';
import { KnownVersions } from './known-versions.js';
import { type ListCopyPorts, repairList } from './repair-list.js';

export interface TablePart {
  readonly table: string;
  /** 0 <= part < parts. */
  readonly part: number;
  readonly parts: number;
}

/** Stores the versions of the lists that have been copied, for each part. */
export interface Checkpoints {
  load(part: TablePart): Uint8Array | null;
  save(part: TablePart, bytes: Uint8Array): void;
}

export interface CopyPorts extends ListCopyPorts {
  readonly source: Pick<ListStore, 'list'> & TableScan;
  readonly checkpoints: Checkpoints;
  /** Emits and completes when the next list may be read. */
  readonly permit: () => Observable<unknown>;
  /** The number of lists to copy concurrently. */
  readonly concurrency: number;
  /** Copies one list, and never fails. Default: makes the target's list equal to the source's. */
  readonly copyList?: (key: RowKey) => Observable<CopyCounts>;
}

export interface CopyCounts {
  /** The number of lists in the source. */
  readonly lists: number;
  /** Lists that have changed since the last checkpoint. */
  readonly changed: number;
  /** How many of the `changed` lists did not match the target and were copied. */
  readonly copied: number;
  /** Items that were added, removed, rewritten or moved in the target. */
  readonly items: number;
  /** Items that an import skipped because the target has a later write of them. */
  readonly outdated: number;
  /** Items that an import left out because they are beyond the limits of their list. */
  readonly discarded: number;
  /** How many of the `items` an import added, and how many it removed. */
  readonly added: number;
  readonly removed: number;
  /** Items that an import skipped because their list was erased. */
  readonly erased: number;
  /** Items that an import did not write or move, because that could undo a user's change. */
  readonly withheld: number;
  /** Lists left for the next round, because a store failed or their users kept changing them. */
  readonly left: number;
  /** One of the lists for which a store returned an error. */
  readonly failedList: { readonly key: RowKey; readonly error: unknown } | null;
}

export const NO_COPIES: CopyCounts = {
  lists: 0,
  changed: 0,
  copied: 0,
  items: 0,
  outdated: 0,
  discarded: 0,
  added: 0,
  removed: 0,
  erased: 0,
  withheld: 0,
  left: 0,
  failedList: null,
};

export const addCounts = (a: CopyCounts, b: CopyCounts): CopyCounts => ({
  lists: a.lists + b.lists,
  changed: a.changed + b.changed,
  copied: a.copied + b.copied,
  items: a.items + b.items,
  outdated: a.outdated + b.outdated,
  discarded: a.discarded + b.discarded,
  added: a.added + b.added,
  removed: a.removed + b.removed,
  erased: a.erased + b.erased,
  withheld: a.withheld + b.withheld,
  left: a.left + b.left,
  failedList: a.failedList ?? b.failedList,
});

/**
 * Emits counts as it goes, whose sum is that of the part. Fails only if the scan fails. A list that cannot be copied is counted, and is retried in the next
 * round.
 */
export function copyPart(ports: CopyPorts, part: TablePart): Observable<CopyCounts> {
  return defer(() => {
    const saved = ports.checkpoints.load(part);
    const known = saved === null ? new KnownVersions() : KnownVersions.decode(saved);
    const { copyList = (key: RowKey) => repairedCounts(ports, key) } = ports;
    let hasChanged = false;
    const copy = (row: ScannedRow): Observable<CopyCounts> =>
      // This version was read before the copy, so any later change is detected in the next round.
      copyList({ table: part.table, row: row.row }).pipe(
        tap(({ left }) => {
          hasChanged = true;
          if (left === 0) known.set(row);
        }),
      );
    let unchanged = 0;
    const { source: engine, context, permit, concurrency } = ports;
    const copied$ = pacedScan({ engine, context, permit, concurrency }, part, (row) => {
      if (!known.has(row)) return defer(() => copy(row));
      unchanged++;
      return null;
    });
    const unchanged$ = defer(() => of({ ...NO_COPIES, lists: unchanged }));
    return concat(copied$, unchanged$).pipe(tap({ complete: () => hasChanged && ports.checkpoints.save(part, known.encode()) }));
  });
}

/** Emits the counts for one changed list. Never fails: after an error, the list is retried in the next round. */
function repairedCounts(ports: ListCopyPorts, key: RowKey): Observable<CopyCounts> {
  return repairList(ports, key).pipe(
    map(({ found, isEqual }) => ({ ...countsOfCopied(found.steps.length), left: isEqual ? 0 : 1 })),
    catchError((error: unknown) => of(countsOfFailed(key, error))),
  );
}

export const countsOfCopied = (items: number): CopyCounts => ({
  ...NO_COPIES,
  lists: 1,
  changed: 1,
  copied: items > 0 ? 1 : 0,
  items,
});

export const countsOfFailed = (key: RowKey, error: unknown): CopyCounts => ({
  ...NO_COPIES,
  lists: 1,
  changed: 1,
  left: 1,
  failedList: { key, error },
});
