import type { RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import type { LeafRange } from '../../core/merkle/leaf-ranges.js';
import { firstTokenOf, leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import type { RowStore } from '../rows/row-store.js';

const ROWS_PER_SCAN = 32;

/**
 * Yields the rows of the given leaf ranges in token order. Unlike with `rowsByToken`, the caller may read rows while iterating.
 * @param after the row to resume after
 * @throws STORE_RECORD_CORRUPT
 */
export function* rowsInRanges(
  rows: Pick<RowStore, 'rowsByToken'>,
  ranges: readonly LeafRange[],
  after: RowKey | null = null,
): Generator<RowKey> {
  const afterLeaf = after === null ? -1 : leafOf(tokenOf(after.table, after.row));
  for (const { start, end } of ranges) {
    if (end <= afterLeaf) continue;
    let from: bigint | RowKey | undefined = after !== null && start <= afterLeaf ? after : firstTokenOf(start);
    while (from !== undefined) {
      const keys: RowKey[] = [];
      rows.rowsByToken(from, firstTokenOf(end), (key) => keys.push(key) < knob(ROWS_PER_SCAN, 2));
      yield* keys;
      from = keys[knob(ROWS_PER_SCAN, 2) - 1];
    }
  }
}
