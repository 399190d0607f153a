/** Builds the batches that change a row's records without applying an operation. */
import type { RowKey } from '@app/contracts';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { showItem, type SiblingRule } from '../../core/row/causal-map.js';
import type { RowItems } from '../../core/row/inline-items.js';
import { encodeOrderEntry } from '../../core/row/item-record.js';
import { seekItems } from '../../core/row/row-header.js';
import type { Mutation } from '../../ports/storage-engine.js';
import { keysOf, type RecordReader } from './row-records.js';

/** Deletes the row's records, apart from its token index entry. Decodes none of them. */
export function deletionOf(reader: RecordReader, key: RowKey): Mutation[] {
  const batch: Mutation[] = [];
  reader.scan(keysOf(key).all(), (recordKey) => void batch.push({ key: new Uint8Array(recordKey), value: null }));
  return batch;
}

/** Makes the row's order index list exactly `items`. */
export function orderIndexRepair(reader: RecordReader, key: RowKey, items: RowItems, siblings: SiblingRule): Mutation[] {
  const keys = keysOf(key);
  const wanted = new Map<string, Mutation>();
  for (const [item, versions] of items) {
    const shown = showItem(versions, siblings);
    if (shown === null) continue;
    const recordKey = keys.order(shown.position, item);
    wanted.set(Buffer.from(recordKey).toString('latin1'), { key: recordKey, value: encodeOrderEntry(shown) });
  }
  const batch: Mutation[] = [];
  reader.scan(keys.orderAfter(), (recordKey, bytes) => {
    const name = Buffer.from(recordKey).toString('latin1');
    const entry = wanted.get(name);
    if (entry === undefined) batch.push({ key: new Uint8Array(recordKey), value: null });
    else if (bytes !== null && Buffer.compare(bytes, entry.value!) === 0) wanted.delete(name);
  });
  return [...batch, ...wanted.values()];
}

/**
 * Sets the damage mark in the row's header record without decoding the row. Returns null if there is no such record.
 * @throws STORE_RECORD_CORRUPT
 */
export function damageMarkOf(reader: RecordReader, key: RowKey): Mutation | null {
  const headerKey = keysOf(key).header();
  const record = reader.get(headerKey);
  if (record === undefined) return null;
  const bytes = new ByteReader(record);
  bytes.skip(seekItems(bytes) ?? 0);
  record[bytes.offset] = 1;
  return { key: headerKey, value: record };
}
