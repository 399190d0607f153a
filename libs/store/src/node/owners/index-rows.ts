/**
 * Computes the entries of existing rows, for a build and for a row with a wildcard. It reads records rather than rows, so that a long
 * row spans many slices. A row changes its form only by splitting, after which its item records follow its header.
 */
import type { RowKey } from '@app/contracts';
import { latin1Of } from '../../core/codec/byte-views.js';
import { isCell } from '../../core/row/delta.js';
import { decodeItem } from '../../core/row/item-record.js';
import { decodeHeader } from '../../core/row/row-header.js';
import { isHeaderKey, isItemKey } from '../../core/row/row-keys.js';
import type { RowNames } from '../../core/row/row-names.js';
import type { Mutation } from '../../ports/storage-engine.js';
import { inlineOf, requireIntact } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import type { KeyCursor } from '../walk/key-cursor.js';
import type { IndexedLists } from './indexed-lists.js';

export interface IndexRowsPorts {
  readonly rows: Pick<RowStore, 'isBeingRemoved' | 'isQuarantined' | 'header' | 'failed'>;
  readonly lists: IndexedLists;
}

export interface RowSelection {
  /** Whether the walk has not yet passed the last row of interest. */
  readonly isWithin: (row: RowKey) => boolean;
  readonly isWanted: (row: RowKey) => boolean;
}

export interface IndexedSlice {
  /** Must be written in the same event loop iteration, before any later change of these rows. */
  readonly batch: Mutation[];
  readonly position: Uint8Array;
  readonly isAtEnd: boolean;
}

interface FoundItems {
  readonly row: RowNames;
  readonly items: string[];
  readonly isDamaged: boolean;
  readonly error?: unknown;
}

/** What an entry costs, in the bytes of a cursor's budget. It is inserted at a random place in the table. */
const ENTRY_COST_BYTES = 512;

/** @throws STORE_RECORD_CORRUPT if the table cannot be read */
export function indexRows(
  { rows, lists }: IndexRowsPorts,
  cursor: KeyCursor,
  { isWithin, isWanted }: RowSelection,
): IndexedSlice {
  const found: FoundItems[] = [];
  let isAtEnd = false;
  do {
    let skipped: RowKey | null = null;
    const isAtEndOfTable = cursor.read((row, key, record) => {
      // A damaged key may name any row.
      if (record !== null && !isWithin(row)) return !(isAtEnd = true);
      const isHeader = isHeaderKey(key, row);
      if (isWanted(row) && (isHeader || isItemKey(key, row))) {
        found.push(itemsIn(row, key, record));
        cursor.spend(ENTRY_COST_BYTES * found.at(-1)!.items.length);
      } else if (!isHeader && record !== null) skipped = row;
      return skipped === null;
    });
    if (skipped !== null) cursor.skip(skipped);
    isAtEnd ||= isAtEndOfTable;
  } while (!isAtEnd && cursor.hasBudget);

  const batch: Mutation[] = [];
  for (const { row, items, isDamaged, error } of found) {
    if (error !== undefined && !rows.header(row, false).isDamaged) rows.failed(row, error);
    // The deletion of such an item's entry is already in the log, and would precede this batch.
    const kept = items.filter((item) => !rows.isBeingRemoved(row, item));
    lists.addEntries(batch, row, new Map(kept.map((item) => [item, 1])), isDamaged || rows.isQuarantined(row));
  }
  return { batch, position: cursor.position, isAtEnd };
}

function itemsIn(row: RowNames, key: Uint8Array, record: Uint8Array | null): FoundItems {
  const items: string[] = [];
  try {
    const bytes = requireIntact(record);
    if (isHeaderKey(key, row)) {
      inlineOf(bytes)?.visitShown((names, start, end) => items.push(latin1Of(names, start, end)));
      return { row, items, isDamaged: decodeHeader(bytes).isDamaged };
    }
    const item = row.keys.itemOf(key);
    return { row, items: decodeItem(bytes, item).some(isCell) ? [item] : [], isDamaged: false };
  } catch (error) {
    return { row, items: [], isDamaged: true, error };
  }
}
