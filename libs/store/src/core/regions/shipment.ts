/**
 * The encoding of the writes that one region ships to another. Traffic between regions is billed by the byte, so a delta omits
 * what can be derived, as a stored version does (item-record.ts).
 *
 *     shipment: format, then writes until the end
 *     write:    table, row, and for each delta its item and a list with its version
 *     removal:  an empty list, followed by the dot, the hlc and the superseded dots
 */
import type { RowKey } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { decodeDot, decodeDots, encodeDot, encodeDots, type Delta, type LiveDelta } from '../row/delta.js';
import { decodeVersions, encodeVersions } from '../row/item-record.js';

/** The deltas of one COMMIT. */
export interface ShippedWrite {
  readonly key: RowKey;
  readonly deltas: readonly Delta[];
}

const FORMAT = 1;

export function encodeWrite({ key, deltas }: ShippedWrite): Uint8Array {
  const writer = new ByteWriter();
  writer.string(key.table);
  writer.string(key.row);
  writer.list(deltas, (delta) => {
    writer.string(delta.item);
    encodeVersions(delta.version === null ? [] : [delta as LiveDelta], writer, (value) => writer.bytes(value));
    if (delta.version !== null) return;
    encodeDot(delta.dot, writer);
    writer.varint(delta.hlc);
    encodeDots(delta.supersedes, writer);
  });
  // A view would keep the writer's shared block in memory for as long as the write waits.
  return writer.finish().slice();
}

/** @param writes results of `encodeWrite` */
export const encodeShipment = (writes: readonly Uint8Array[]): Uint8Array => Buffer.concat([Uint8Array.of(FORMAT), ...writes]);

/**
 * Values are views of `bytes`.
 * @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a shipment of a known format
 */
export function decodeShipment(bytes: Uint8Array): ShippedWrite[] {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('shipment', FORMAT);
    const writes: ShippedWrite[] = [];
    while (reader.remaining > 0)
      writes.push({ key: { table: reader.name(), row: reader.string() }, deltas: reader.list(() => readDelta(reader)) });
    return writes;
  });
}

function readDelta(reader: ByteReader): Delta {
  const item = reader.string();
  const versions = decodeVersions(reader, item, () => reader.bytes());
  if (versions.length > 1) throw reader.corrupt('a shipped delta has several versions');
  return versions[0] ?? { item, dot: decodeDot(reader), hlc: reader.varint(), supersedes: decodeDots(reader), version: null };
}
