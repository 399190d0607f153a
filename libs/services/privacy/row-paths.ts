/** Reads and writes items in the rows that overflow (erasure-rows.ts). Everything here fails with the errors of the store. */
import { catchError, concat, concatMap, defer, from, map, mergeMap, type Observable, of } from 'rxjs';
import { type Item, type RowKey, TriptychError } from '@app/contracts';
import { type ListStore, type ListStoreRequest, readList } from '@app/list-store';
import { mayHaveOverflowed, nextRowOf, overflowRowsOf } from './erasure-rows.js';
import type { NextContext, RowReader } from './read-row.js';

const ROWS_AT_ONCE = 8;

export interface PathRow {
  readonly key: RowKey;
  /** Those of the requested items that the row has. */
  readonly items: readonly Item[];
}

export const isFull = (error: unknown): boolean => error instanceof TriptychError && error.code === 'LIST_FULL';

/**
 * Looks for items in each row of a subject's path, from the row of `request`. It continues after a find, because two regions can
 * put the same item into different rows.
 */
export function readPath(
  store: Pick<ListStore, 'get'>,
  request: ListStoreRequest & { readonly items: readonly string[] },
  subject: string,
  context: NextContext,
): Observable<PathRow[]> {
  const key = { table: request.table, row: request.row };
  // `forLimits` asks for the size of the row.
  return defer(() => store.get({ ...request, forLimits: true }, context())).pipe(
    concatMap(({ items, total, estimatedTotal }) => {
      const rest$ = mayHaveOverflowed(total ?? estimatedTotal ?? 0, total === undefined)
        ? readPath(store, { ...request, ...nextRowOf(key, subject) }, subject, context)
        : of([]);
      return rest$.pipe(map((rest) => [{ key, items: items.filter((item) => item !== null) }, ...rest]));
    }),
  );
}

/**
 * Writes an item to the row of its path that has it, or else to the first with room. It never goes beyond the rows that a reader
 * has found, and fails with LIST_FULL instead.
 */
export function writeToPath(
  store: Pick<ListStore, 'write'>,
  path: readonly PathRow[],
  { item, value }: Pick<Item, 'item' | 'value'>,
  context: NextContext,
): Observable<unknown> {
  const write = ([first, ...rest]: readonly PathRow[]): Observable<unknown> =>
    defer(() => store.write({ ...first!.key, item, operation: { kind: 'add', value }, level: 'QUORUM' }, context())).pipe(
      catchError((error: unknown) => {
        if (isFull(error) && rest.length > 0) return write(rest);
        throw error;
      }),
    );
  const holder = path.find(({ items }) => items.length > 0);
  return write(holder ? [holder] : path);
}

/** Emits the items of the rows and of all their overflow rows, and holds only a few rows at a time. */
export function readTrees(store: RowReader, roots: readonly RowKey[], context: NextContext): Observable<Item> {
  const read = (key: RowKey): Observable<Item> =>
    readList(store, key, context).pipe(
      concatMap((items) => concat(items, from(mayHaveOverflowed(items.length) ? overflowRowsOf(key) : []).pipe(concatMap(read)))),
    );
  return from(roots).pipe(mergeMap(read, ROWS_AT_ONCE));
}
