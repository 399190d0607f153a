/** Compares many items of one row in both stores, and copies those that differ. dual-write.ts does the same for a single item. */
import { BATCH_ITEMS_MAX, type CallContext, type Item, ITEMS_AT_ONCE_MAX, type RowKey } from '@app/contracts';
import { chunksOf, type ListStore, type WriteAllRequest } from '@app/list-store';
import { concatMap, forkJoin, from, map, type Observable, of, tap, toArray } from 'rxjs';
import { isSame, replacesValues } from './dual-write.js';

/** Emits once, when the target has the source's version of each named item. Fails with the errors of the stores. */
export function makeItemsEqual(
  source: ListStore,
  target: ListStore,
  key: RowKey,
  names: readonly string[],
  context: CallContext,
): Observable<unknown> {
  const write = (batch: Pick<WriteAllRequest, 'add' | 'remove'>): Observable<unknown> =>
    (batch.add ?? batch.remove)!.length === 0
      ? of(null)
      : target.writeAll({ ...key, level: 'QUORUM', isCopy: true, ...batch }, context).pipe(
          tap(({ results }) => {
            for (const one of results) if (one.result === 'rejected') throw one.error;
          }),
        );
  /** The first pass adds in place. In a set, later passes remove first, because adding an existing item leaves its old value. */
  const pass = (asked: readonly string[], rewrites: number): Observable<unknown> =>
    forkJoin([readItems(source, key, asked, context), readItems(target, key, asked, context)]).pipe(
      concatMap(([wanted, found]) => {
        const different = [...asked.keys()].filter((at) => !isSame(wanted[at]!, found[at]!, rewrites > 1));
        if (different.length === 0) return of(null);
        const remove = different
          .filter((at) => wanted[at] === null || (rewrites > 0 && found[at] !== null && !replacesValues(key.table)))
          .map((at) => asked[at]!);
        const add = different
          .flatMap((at) => wanted[at] ?? [])
          .sort((a, b) => (a.position < b.position ? -1 : 1))
          .map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs }));
        return write({ remove }).pipe(
          concatMap(() => write({ add })),
          concatMap(() =>
            pass(
              different.map((at) => asked[at]!),
              rewrites + 1,
            ),
          ),
        );
      }),
    );
  return from(chunksOf(names, BATCH_ITEMS_MAX)).pipe(
    concatMap((some) => pass(some, 0)),
    toArray(),
  );
}

/** Reads at least one item at QUORUM. Emits the items in the order of their names, with null for each missing one. */
export function readItems(
  store: ListStore,
  key: RowKey,
  names: readonly string[],
  context: CallContext,
): Observable<(Item | null)[]> {
  const reads = chunksOf(names, ITEMS_AT_ONCE_MAX).map((items) => store.get({ ...key, items, level: 'QUORUM' }, context));
  return forkJoin(reads).pipe(map((replies) => replies.flatMap(({ items }) => items)));
}
