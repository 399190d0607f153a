/**
 * The size of a row is that of its encoded items: their names, values and versions. The context and the indexes are left out, so
 * that a row without items has the size 0.
 */
import type { RowKey } from '@app/contracts';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { seekItems } from '../../core/row/row-header.js';
import { isHeaderKey, isItemKey } from '../../core/row/row-keys.js';
import { keysOf, type RecordReader, unlessCorrupt } from './row-records.js';

/** By how much a write changes the size of the items in one record. */
export interface RecordGrowth {
  readonly key: Uint8Array;
  readonly bytes: number;
}

/** @param record null if it is damaged */
export function itemBytesIn(row: RowKey, key: Uint8Array, record: Uint8Array | null): number {
  if (record === null) return 0;
  if (isHeaderKey(key, row)) return unlessCorrupt(() => (seekItems(new ByteReader(record)) ?? 1) - 1, 0);
  return isItemKey(key, row) ? key.length - (row.table.length + row.row.length + 3) + record.length : 0;
}

export function growthOfDeletion(reader: RecordReader, row: RowKey): RecordGrowth[] {
  const growth: RecordGrowth[] = [];
  const add = (key: Uint8Array, record: Uint8Array | null): void =>
    void growth.push({ key: new Uint8Array(key), bytes: -itemBytesIn(row, key, record) });
  unlessCorrupt(() => reader.scan(keysOf(row).all(), add), undefined);
  return growth;
}
