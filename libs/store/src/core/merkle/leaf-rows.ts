/** Encodes the rows of a set of Merkle leaves. Two nodes compare these lists after their trees have shown which leaves differ. */
import type { RowKey } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { HASH_BYTES } from '../row/row-header.js';

export interface LeafRow {
  readonly key: RowKey;
  /** Null if the sender's copy is damaged. Such a copy is neither a source nor a target of repair until it has been rebuilt. */
  readonly digest: Uint8Array | null;
}

const INTACT = 1;
const DAMAGED = 0;

export function encodeLeafRows(rows: readonly LeafRow[]): Uint8Array {
  const writer = new ByteWriter(1024);
  writer.list(rows, ({ key, digest }) => {
    writer.string(key.table);
    writer.string(key.row);
    writer.u8(digest === null ? DAMAGED : INTACT);
    if (digest !== null) writer.fixed(digest);
  });
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeLeafRows(bytes: Uint8Array): LeafRow[] {
  return ByteReader.decode(bytes, (reader) =>
    reader.list(() => {
      const key = { table: reader.string(), row: reader.string() };
      return { key, digest: reader.u8() === INTACT ? reader.fixed(HASH_BYTES) : null };
    }),
  );
}

export function encodeLeaves(leaves: readonly number[]): Uint8Array {
  const writer = new ByteWriter();
  writer.list(leaves, (leaf) => writer.varint(leaf));
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export const decodeLeaves = (bytes: Uint8Array): number[] =>
  ByteReader.decode(bytes, (reader) => reader.list(() => reader.varint()));
