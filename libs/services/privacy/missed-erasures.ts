/**
 * Applies erasures to a region that missed them while it was unlinked. No sweep does that, because each erasure was closed when the
 * linked regions had nothing left, and its bases lack the writes that only the unlinked region has. Dates must decide instead.
 */
import { concatMap, count, filter, from, mergeMap, type Observable } from 'rxjs';
import { DECLARED_LIST_TABLES, type RowKey } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { readErasures } from './erasure-records.js';
import type { Erasure } from './erasure-rows.js';
import { LatestErasures } from './latest-erasures.js';
import { rowsOfUser } from './list-registry.js';
import type { NextContext } from './read-row.js';

const ERASURES_AT_ONCE = 8;

/**
 * For each erasure that the store has no record of, removes the items that are dated before it. Emits the number of those erasures.
 * It records nothing, so that a repetition after a failure skips nothing. Fails with the errors of the store.
 */
export function applyMissedErasures(store: ListStore, erasures: Iterable<Erasure>, context: NextContext): Observable<number> {
  const removeBefore = (key: RowKey, writtenBeforeMs: number): Observable<unknown> =>
    readList(store, key, context).pipe(
      concatMap((items) => items),
      // An updated item shows the date of its update, so only the store can tell whether an item of a map is old.
      filter(({ writtenAtMs }) => key.table === DECLARED_LIST_TABLES.map || writtenAtMs < writtenBeforeMs),
      concatMap(({ item }) =>
        store.write({ ...key, item, operation: { kind: 'remove' }, writtenBeforeMs, level: 'QUORUM' }, context()),
      ),
    );
  const apply = ({ user, erasedAtMs }: Erasure): Observable<unknown> =>
    rowsOfUser(store, user, context).pipe(
      concatMap((keys) => keys),
      concatMap((key) => removeBefore(key, erasedAtMs)),
      count(),
    );
  const applyUnknown = (some: Iterable<Erasure>, known: LatestErasures): Observable<unknown> =>
    from(some).pipe(
      filter((erasure) => known.lacks(erasure)),
      mergeMap(apply, ERASURES_AT_ONCE),
    );
  // `mergeMap` queues its whole input, so it gets one group at a time.
  return readErasures(store, context).pipe(
    concatMap((known) => from(LatestErasures.from(erasures).byRow()).pipe(concatMap(([, some]) => applyUnknown(some, known)))),
    count(),
  );
}
