/**
 * Applies erasures to a region that missed them while it was unlinked. No sweep does that, because each erasure was closed when the
 * linked regions had nothing left, and its bases lack the writes that only the unlinked region has. Dates must decide instead.
 */
import { concatMap, count, filter, from, map, mergeMap, type Observable } from 'rxjs';
import { DECLARED_LIST_TABLES, type RowKey } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { listErasures } from './erasure-records.js';
import { type Erasure, latestErasures } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import type { NextContext } from './read-row.js';

const ERASURES_AT_ONCE = 8;

/**
 * For each erasure that the store has no record of, removes the items that are dated before it. Emits the number of those erasures.
 * It records nothing, so that a repetition after a failure skips nothing. Fails with the errors of the store.
 */
export function applyMissedErasures(store: ListStore, erasures: readonly Erasure[], context: NextContext): Observable<number> {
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
  return listErasures(store, context).pipe(
    map((known) => latestErasures(known)),
    concatMap((known) => from(erasures.filter(({ user, erasedAtMs }) => (known.get(user) ?? 0) < erasedAtMs))),
    mergeMap(apply, ERASURES_AT_ONCE),
    count(),
  );
}
