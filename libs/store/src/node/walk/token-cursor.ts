/** Walks rows in the order of the ring, through the token index. Each row whose records are needed costs a random read. */
import type { RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import type { LeafRange } from '../../core/merkle/leaf-ranges.js';
import { firstTokenOf, leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import { RowNames } from '../../core/row/row-names.js';
import { rowOfTokenIndexKey, tokenIndexKey, tokenRange } from '../../core/row/token-index.js';
import type { KeyRange, StorageEngine } from '../../ports/storage-engine.js';

export interface RingSpan {
  /** In ascending order. */
  readonly ranges: readonly LeafRange[];
  /** The row to resume after. */
  readonly after?: RowKey | null | undefined;
}

const ROWS_PER_SCAN = 32;

/**
 * Yields the rows of the span. The caller may read rows while iterating.
 * @throws STORE_RECORD_CORRUPT
 */
export function* tokenCursor(table: Pick<StorageEngine, 'scan'>, span: RingSpan): Generator<RowNames> {
  const batchSize = knob(ROWS_PER_SCAN, 2);
  for (const { from, end } of remainderOf(span)) {
    for (let start: bigint | RowKey | undefined = from; start !== undefined;) {
      const keys: RowNames[] = [];
      table.scan(tokenRange(start, firstTokenOf(end)), (entry, record) => {
        const key = rowOfTokenIndexKey(entry);
        // A damaged name has another token, so a walk that resumed after it would jump to another place in the ring.
        if (key === null || (record === null && Buffer.compare(tokenIndexKey(key), entry) !== 0)) return true;
        return keys.push(new RowNames(key.table, key.row)) < batchSize;
      });
      yield* keys;
      start = keys[batchSize - 1];
    }
  }
}

/** Yields the keys at which the cursor enters each leaf of the span. */
export function* indexKeysOf(span: RingSpan): Generator<KeyRange['start']> {
  for (const { from, start, end } of remainderOf(span))
    for (let leaf = start; leaf < end; leaf++) yield tokenRange(leaf === start ? from : firstTokenOf(leaf), 0n).start;
}

function* remainderOf({ ranges, after }: RingSpan): Generator<LeafRange & { readonly from: bigint | RowKey }> {
  const afterLeaf = after == null ? -1 : leafOf(tokenOf(after.table, after.row));
  for (const { start, end } of ranges) {
    if (end <= afterLeaf) continue;
    yield start <= afterLeaf ? { from: after!, start: afterLeaf, end } : { from: firstTokenOf(start), start, end };
  }
}
