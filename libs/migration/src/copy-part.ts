/** Copies what has changed in a part of a table since the last time: all of it at first, and then again and again what users did meanwhile. */
import type { CallContext, RowKey } from '@app/contracts';
import type { ListStore, ScannedRow, TableScan, TableScanReply } from '@app/list-store';
import { catchError, concatMap, defer, EMPTY, expand, from, map, mergeMap, type Observable, of, reduce } from 'rxjs';
import { KnownVersions } from './known-versions.js';
import { type ListCopyPorts, type RepairedList, repairList } from './repair-list.js';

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
  /** Emits once the next list may be read, and completes. */
  readonly turn: () => Observable<unknown>;
  /** Lists to copy at the same time. */
  readonly atOnce: number;
}

export interface CopyCounts {
  /** Lists in the part. */
  readonly lists: number;
  /** Those that had changed since the last time. */
  readonly changed: number;
  /** Of these, the ones that differed in the other store. */
  readonly copied: number;
  /** Items added, removed, rewritten or moved there. */
  readonly items: number;
  /** Lists left for the next time, since a store failed or their users were changing them all the time. */
  readonly left: number;
  /** One that a store has refused, or at which it failed. */
  readonly failedList: { readonly key: RowKey; readonly error: unknown } | null;
}

export const NO_COPIES: CopyCounts = { lists: 0, changed: 0, copied: 0, items: 0, left: 0, failedList: null };

export const addCounts = (a: CopyCounts, b: CopyCounts): CopyCounts => ({
  lists: a.lists + b.lists,
  changed: a.changed + b.changed,
  copied: a.copied + b.copied,
  items: a.items + b.items,
  left: a.left + b.left,
  failedList: a.failedList ?? b.failedList,
});

/** One value at the end. Errors: those of the scan. Lists that fail are counted, and copied the next time. */
export function copyPart(ports: CopyPorts, part: TablePart): Observable<CopyCounts> {
  return defer(() => {
    const saved = ports.checkpoints.load(part);
    const known = saved === null ? new KnownVersions() : KnownVersions.decode(saved);
    return scanPart(ports.source, part, ports.context).pipe(
      concatMap(({ rows }) =>
        from(rows.filter((row) => !known.has(row))).pipe(
          mergeMap((row) => ports.turn().pipe(concatMap(() => copyList(ports, part.table, row, known))), ports.atOnce),
          reduce(addCounts, { ...NO_COPIES, lists: rows.length }),
        ),
      ),
      reduce(addCounts, NO_COPIES),
      map((counts) => {
        if (counts.changed > 0) ports.checkpoints.save(part, known.encode());
        return counts;
      }),
    );
  });
}

/** The pages of a part, one after the other. */
export function scanPart(scan: TableScan, part: TablePart, context: () => CallContext): Observable<TableScanReply> {
  return scan
    .scan(part, context())
    .pipe(expand(({ next }) => (next === null ? EMPTY : scan.scan({ ...part, after: next }, context()))));
}

function copyList(ports: CopyPorts, table: string, row: ScannedRow, known: KnownVersions): Observable<CopyCounts> {
  const changed = { ...NO_COPIES, changed: 1 };
  const key = { table, row: row.row };
  return repairList(ports, key).pipe(
    map(({ found, isEqual }: RepairedList) => {
      // The version is from before the copying: a change since then gives the list another one.
      if (isEqual) known.set(row);
      return { ...changed, copied: found.steps.length > 0 ? 1 : 0, items: found.steps.length, left: isEqual ? 0 : 1 };
    }),
    catchError((error: unknown) => of({ ...changed, left: 1, failedList: { key, error } })),
  );
}
