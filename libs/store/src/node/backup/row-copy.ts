/**
 * Copies a single-record row to another cluster without re-encoding it. The record is the same in every cluster, except for the
 * hash of its versions, whose key is derived from the store id (row-header.ts).
 */
import type { RowKey } from '@app/contracts';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { decodeHeader, HASH_BYTES, seekItems, type RowHasher } from '../../core/row/row-header.js';
import { inlineOf, unlessCorrupt } from '../rows/row-records.js';
import { isEmpty } from '../rows/row-store.js';

/** Returns a copy of a header record, rehashed with `hasher`, or null if the record is not a complete, consistent row. */
export function rehashed({ table, row }: RowKey, record: Uint8Array, hasher: RowHasher): Uint8Array | null {
  return unlessCorrupt(() => {
    const header = decodeHeader(record);
    if (!header.isInline || header.isDamaged || isEmpty(header)) return null;
    const { versionsHash, itemCount } = hasher.hashItems(table, row, inlineOf(record)!.bytes);
    const copy = Buffer.from(record);
    copy.set(versionsHash, hashOffset(record)!);
    return itemCount === header.itemCount ? copy : null;
  }, null);
}

/** Returns whether two header records hold the same single-record row, ignoring the hash. `known` must be well-formed. */
export function isSameRow(known: Uint8Array, other: Uint8Array): boolean {
  const at = known.length === other.length ? hashOffset(known) : null;
  if (at === null) return false;
  const isSame = (start: number, end?: number): boolean =>
    Buffer.compare(known.subarray(start, end), other.subarray(start, end)) === 0;
  return isSame(0, at) && isSame(at + HASH_BYTES);
}

/** Returns null if the record does not hold the row's items. */
function hashOffset(record: Uint8Array): number | null {
  const reader = new ByteReader(record);
  const itemBytes = seekItems(reader);
  if (itemBytes === null) return null;
  reader.skip(itemBytes + 1); // the items and the damage mark
  reader.varint(); // the item count
  return reader.offset;
}
