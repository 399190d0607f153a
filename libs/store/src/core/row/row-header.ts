/**
 * The header of a row, and the digest by which replicas check that they hold the same row.
 *
 * The digest covers the context, the voided dots and all live versions (row model, F3). Live versions enter as the XOR of one keyed hash
 * each, so a write updates it in constant time. Hashes include table and row; otherwise two users with equal lists would cancel out in
 * the Merkle tree (C9).
 */
import { CausalContext } from '../causality/causal-context.js';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash128 } from '../codec/sip-hash.js';
import { assert } from '@app/contracts';
import { NOTHING_KNOWN, type RowKnowledge } from './causal-map.js';
import { encodeDelta, type LiveDelta } from './delta.js';

export interface RowHeader extends RowKnowledge {
  /** XOR of the hashes of all live versions, 16 bytes. */
  readonly versionsHash: Uint8Array;
  /** Those with at least one live cell version. */
  readonly itemCount: number;
  /** Part of the row was lost here. Until it has been rebuilt, it accepts writes but has no vote and is no source for repair (F8, F9). */
  readonly isDamaged: boolean;
  /** Whether the items are inside the header's record (inline-items.ts). Otherwise each has a record and an order entry of its own. */
  readonly isInline: boolean;
}

export const HASH_BYTES = 16;

export const EMPTY_HEADER: RowHeader = {
  ...NOTHING_KNOWN,
  versionsHash: new Uint8Array(HASH_BYTES),
  itemCount: 0,
  isDamaged: false,
  isInline: true,
};

/** Hashes the rows of one cluster. All its nodes must have the same 16-byte key. */
export class RowHasher {
  readonly #digests = new WeakMap<RowHeader, Uint8Array>();
  readonly #writer = new ByteWriter(512);

  constructor(private readonly key: Uint8Array) {}

  hashVersion(table: string, row: string, version: LiveDelta): Uint8Array {
    const writer = this.#writer;
    writer.clear();
    writer.string(table);
    writer.string(row);
    return sipHash128(this.key, encodeDelta(version, writer));
  }

  /** The hash of one record, for sums over many records. */
  hashRecord(key: Uint8Array, value: Uint8Array): Uint8Array {
    const writer = new ByteWriter();
    writer.bytes(key);
    writer.fixed(value);
    return sipHash128(this.key, writer.finish());
  }

  /** 16 bytes. */
  digest(header: RowHeader): Uint8Array {
    const known = this.#digests.get(header);
    if (known !== undefined) return known;
    const writer = new ByteWriter();
    header.context.encode(writer);
    header.voided.encode(writer);
    writer.fixed(header.versionsHash);
    const digest = sipHash128(this.key, writer.finish());
    this.#digests.set(header, digest);
    return digest;
  }
}

/** The key of a cluster's hashes: from its name, so that equal rows of two clusters have different hashes. */
export const digestKeyOf = (clusterId: string): Uint8Array => sipHash128(new Uint8Array(HASH_BYTES), Buffer.from(clusterId));

export function xorInto(target: Uint8Array, hash: Uint8Array): void {
  for (let i = 0; i < HASH_BYTES; i++) target[i]! ^= hash[i]!;
}

/** Most are digests and short values, for which a loop is faster than a native call. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.length > 64) return Buffer.compare(a, b) === 0;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

const HEADER_FORMAT = 1;
const WITH_ITEMS = 2;

/** @param items the encoded items (inline-items.ts) if the row is inline, else null */
export function encodeHeader(header: RowHeader, items: Uint8Array | null = null): Uint8Array {
  assert(header.isInline === (items !== null), 'a header goes with its inline items');
  const writer = new ByteWriter(128 + (items?.length ?? 0));
  writer.u8(items === null ? HEADER_FORMAT : WITH_ITEMS);
  if (items !== null) writer.bytes(items);
  writer.u8(header.isDamaged ? 1 : 0);
  writer.varint(header.itemCount);
  writer.fixed(header.versionsHash);
  header.context.encode(writer);
  header.voided.encode(writer);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeHeader(bytes: Uint8Array): RowHeader {
  const reader = new ByteReader(bytes);
  const isInline = skipItems(reader);
  const isDamaged = reader.u8() === 1;
  const itemCount = reader.varint();
  const versionsHash = reader.copied(HASH_BYTES);
  const context = CausalContext.decode(reader);
  const voided = CausalContext.decode(reader);
  reader.end();
  return { context, voided, versionsHash, itemCount, isDamaged, isInline };
}

/** Moves the reader of a header's record to its inline items. @returns their length; null if the items have records of their own */
export const seekItems = (reader: ByteReader): number | null =>
  reader.format('row header', WITH_ITEMS, HEADER_FORMAT) === WITH_ITEMS ? reader.varint() : null;

function skipItems(reader: ByteReader): boolean {
  const byteCount = seekItems(reader);
  if (byteCount !== null) reader.skip(byteCount);
  return byteCount !== null;
}
