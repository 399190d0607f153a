import { concatMap, from, type Observable, toArray } from 'rxjs';
import { ITEMS_AT_ONCE_MAX, type RowKey } from '@app/contracts';
import { chunksOf, type ListStore } from '@app/list-store';
import { recordRowOf, recordValue, ROW_LIMIT } from '../erasure-rows.js';
import type { NextContext } from '../read-row.js';

export const ANNS_RECORD_ROW: RowKey = recordRowOf('ann');

/** Fills one row with the records of other users, as it is after about 2.4 million erasures. */
export function fillRow(
  store: Pick<ListStore, 'addAll'>,
  key: RowKey,
  context: NextContext,
  count = ROW_LIMIT.items,
): Observable<unknown> {
  const value = recordValue({ user: 'other', erasedAtMs: 1 });
  const items = Array.from({ length: count }, (_, at) => ({ item: `${key.row}-${at}`, value }));
  return from(chunksOf(items, ITEMS_AT_ONCE_MAX)).pipe(
    concatMap((some) => store.addAll({ ...key, level: 'QUORUM', items: some }, context())),
    toArray(),
  );
}
