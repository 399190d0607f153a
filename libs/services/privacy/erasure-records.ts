/** Reads and writes the items that erasure-rows.ts describes. Everything here fails with the errors of the store. */
import { catchError, concatMap, defer, from, map, type Observable, of, reduce, toArray } from 'rxjs';
import { type ListStore, type ListStoreRequest, readList } from '@app/list-store';
import type { Random } from '@app/time';
import {
  type Erasure,
  OPEN_ROWS,
  type OpenErasure,
  openErasureIn,
  openRowOf,
  openValue,
  RECORD_ROWS,
  recordIn,
  recordNameOf,
  recordRowOf,
  recordValue,
  SWEPT_ROWS,
  type SweptErasure,
  sweptIn,
  sweptRowOf,
  sweptValue,
} from './erasure-rows.js';
import { LatestErasures } from './latest-erasures.js';
import type { NextContext, RowReader } from './read-row.js';
import { isFull, type PathRow, readPath, readTrees, writeToPath } from './row-paths.js';
import { coveringSubjects } from './subjects.js';

const timesIn = (path: readonly PathRow[]): number[] => path.flatMap(({ items }) => items.map((one) => recordIn(one).erasedAtMs));

/** Emits the time of the latest recorded erasure that covers the subject, or null if there is none. */
export function erasedAt(
  store: Pick<ListStore, 'get'>,
  user: string,
  context: NextContext,
  levels: Pick<ListStoreRequest, 'level' | 'fallback'> = { level: 'QUORUM' },
): Observable<number | null> {
  const request = { ...recordRowOf(user), ...levels, items: coveringSubjects(user).map(recordNameOf) };
  return readPath(store, request, user, context).pipe(
    map(timesIn),
    map((times) => (times.length === 0 ? null : Math.max(...times))),
  );
}

/** Records an erasure, unless the store has the same or a later one. */
export function recordErasure(
  store: Pick<ListStore, 'get' | 'write'>,
  erasure: Erasure,
  context: NextContext,
): Observable<unknown> {
  const { user, erasedAtMs } = erasure;
  const item = recordNameOf(user);
  return readPath(store, { ...recordRowOf(user), level: 'QUORUM', items: [item] }, user, context).pipe(
    concatMap((path) =>
      timesIn(path).some((knownMs) => knownMs >= erasedAtMs)
        ? of(null)
        : writeToPath(store, path, { item, value: recordValue(erasure) }, context),
    ),
  );
}

export function openErasure(
  store: Pick<ListStore, 'write'>,
  erasure: Omit<OpenErasure, 'id'>,
  random: Random,
  context: NextContext,
): Observable<OpenErasure> {
  const operation = { kind: 'add', value: openValue(erasure) } as const;
  const id = Buffer.from(random.bytes(12)).toString('hex');
  return defer(() => store.write({ ...openRowOf(erasure.user), item: id, operation, level: 'QUORUM' }, context())).pipe(
    map(() => ({ ...erasure, id })),
  );
}

export function recordSweep(
  store: Pick<ListStore, 'get' | 'write'>,
  swept: SweptErasure,
  context: NextContext,
): Observable<unknown> {
  const [key, item] = [sweptRowOf(swept.user), recordNameOf(swept.user)];
  const write = (path: readonly PathRow[]) => writeToPath(store, path, { item, value: sweptValue(swept) }, context);
  // Only a full row makes a read necessary.
  return write([{ key, items: [] }]).pipe(
    catchError((error: unknown) => {
      if (!isFull(error)) throw error;
      return readPath(store, { ...key, level: 'QUORUM', items: [item] }, swept.user, context).pipe(concatMap(write));
    }),
  );
}

/** Emits the result of each user's latest sweep. Older releases record none. Needs memory for all of them. */
export const listSweeps = (store: RowReader, context: NextContext): Observable<SweptErasure[]> =>
  readTrees(store, SWEPT_ROWS, context).pipe(map(sweptIn), toArray());

export const closeErasure = (
  store: Pick<ListStore, 'write'>,
  { user, id }: OpenErasure,
  context: NextContext,
): Observable<unknown> =>
  defer(() => store.write({ ...openRowOf(user), item: id, operation: { kind: 'remove' }, level: 'QUORUM' }, context()));

export const isOpen = (store: Pick<ListStore, 'get'>, { user, id }: OpenErasure, context: NextContext): Observable<boolean> =>
  defer(() => store.get({ ...openRowOf(user), items: [id], level: 'QUORUM' }, context())).pipe(
    map(({ items: [item] }) => item !== null),
  );

/** Emits the open erasures that cover a subject, or by default all of them. */
export function openErasures(store: RowReader, context: NextContext, user?: string): Observable<OpenErasure[]> {
  return from(user === undefined ? OPEN_ROWS : new Set(coveringSubjects(user).map(openRowOf))).pipe(
    concatMap((key) => readList(store, key, context)),
    concatMap((items) =>
      items.map(openErasureIn).filter((open) => user === undefined || coveringSubjects(user).includes(open.user)),
    ),
    toArray(),
  );
}

export interface ListedErasure extends Erasure {
  /** Whether the erasure has yet to be swept. */
  readonly isOpen: boolean;
}

/** Adds the records to the open erasures. Read those first: an erasure that is closed in the meantime then has its record. */
const withRecords = (store: RowReader, open: readonly Erasure[], context: NextContext): Observable<LatestErasures> =>
  readTrees(store, RECORD_ROWS, context).pipe(reduce((all, item) => all.add(recordIn(item)), new LatestErasures(open)));

/** Emits the latest erasure of every erased user. */
export const readErasures = (store: RowReader, context: NextContext): Observable<LatestErasures> =>
  openErasures(store, context).pipe(concatMap((open) => withRecords(store, open, context)));

/**
 * Like `readErasures`, as an array with the oldest erasure first.
 * @param checkCount throws if the caller cannot hold that many erasures in the heap
 */
export function listErasures(
  store: RowReader,
  context: NextContext,
  checkCount?: (count: number) => void,
): Observable<ListedErasure[]> {
  return openErasures(store, context).pipe(
    concatMap((open) =>
      withRecords(store, open, context).pipe(
        map((all) => {
          checkCount?.(all.size);
          const unswept = new Set(open.map(({ user }) => user));
          return Array.from(all, ({ user, erasedAtMs }) => ({ user, erasedAtMs, isOpen: unswept.has(user) }));
        }),
      ),
    ),
    map((all) => all.sort((a, b) => a.erasedAtMs - b.erasedAtMs || (a.user < b.user ? -1 : 1))),
  );
}
