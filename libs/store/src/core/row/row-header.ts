/**
 * A row's header, and the digest that replicas compare to check that their copies are identical.
 *
 * The digest covers the context, the voided dots and all live versions (row model, F3). The live versions contribute the XOR of
 * their keyed hashes, so a write updates the digest in constant time. Hashes include the table and row, because otherwise two
 * users with identical lists would cancel out in the Merkle tree (C9).
 */
import { CausalContext } from '../causality/causal-context.js';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash128 } from '../codec/sip-hash.js';
import { assert } from '@app/contracts';
import { NOTHING_KNOWN, type RowKnowledge } from './causal-map.js';
import { encodeDelta, type LiveDelta } from './delta.js';
import { hashInlineItems } from './inline-hash.js';

export interface RowHeader extends RowKnowledge {
  /** XOR of the hashes of all live versions, 16 bytes. */
  readonly versionsHash: Uint8Array;
  /** Number of items with at least one live cell version. */
  readonly itemCount: number;
  /**
   * Whether this replica has lost part of the row. Until the row is rebuilt, the replica accepts writes to it, but cannot vote on
   * it or repair other replicas (F8, F9).
   */
  readonly isDamaged: boolean;
  /** Whether the items are stored in the header record (inline-items.ts). Otherwise each has its own record and order entry. */
  readonly isInline: boolean;
}

export const HASH_BYTES = 16;

/** With more actors, hashing a header costs more than remembering its digest. */
const COSTLY_ACTORS = 64;

export const EMPTY_HEADER: RowHeader = {
  ...NOTHING_KNOWN,
  versionsHash: new Uint8Array(HASH_BYTES),
  itemCount: 0,
  isDamaged: false,
  isInline: true,
};

/** Hashes rows. All nodes of a cluster must use the same 16-byte key. */
export class RowHasher {
  readonly #writer = new ByteWriter(512);
  /** A header is hashed when it enters the Merkle tree, when it is read, and when it leaves the tree. */
  readonly #costlyDigests = new WeakMap<RowHeader, Uint8Array>();

  constructor(private readonly key: Uint8Array) {}

  hashVersion(table: string, row: string, version: LiveDelta): Uint8Array {
    const writer = this.#writer;
    writer.clear();
    writer.string(table);
    writer.string(row);
    return sipHash128(this.key, encodeDelta(version, writer));
  }

  /** Hashes and counts the items of a single-record row (`InlineItems.bytes`). May throw STORE_RECORD_CORRUPT. */
  hashItems(table: string, row: string, items: Uint8Array): Pick<RowHeader, 'versionsHash' | 'itemCount'> {
    return hashInlineItems(this.key, table, row, items);
  }

  /** Returns the hash of one record, to be combined with the hashes of other records. */
  hashRecord(key: Uint8Array, value: Uint8Array): Uint8Array {
    const writer = new ByteWriter();
    writer.bytes(key);
    writer.fixed(value);
    return sipHash128(this.key, writer.finish());
  }

  /** Returns the row's 16-byte digest, which must not be modified. */
  digest(header: RowHeader): Uint8Array {
    const isCostly = header.context.actorCount > COSTLY_ACTORS;
    const known = isCostly ? this.#costlyDigests.get(header) : undefined;
    if (known !== undefined) return known;
    const writer = this.#writer;
    writer.clear();
    header.context.encode(writer);
    header.voided.encode(writer);
    writer.fixed(header.versionsHash);
    const digest = sipHash128(this.key, writer.finish());
    if (isCostly) this.#costlyDigests.set(header, digest);
    return digest;
  }

  /**
   * Returns the same as `digest(decodeHeader(record))`, without decoding the contexts. Returns null if the row is marked damaged
   * or has seen no operation.
   * @throws TriptychError STORE_RECORD_CORRUPT
   */
  digestOfRecord(record: Uint8Array): Uint8Array | null {
    const reader = new ByteReader(record);
    skipItems(reader);
    if (reader.u8() === 1) return null;
    reader.varint();
    const hashAt = reader.offset;
    reader.skip(HASH_BYTES);
    if (reader.remaining <= EMPTY_CONTEXTS_BYTES) return null;
    const writer = this.#writer;
    writer.clear();
    writer.copy(record, reader.offset, record.length);
    writer.copy(record, hashAt, reader.offset);
    return sipHash128(this.key, writer.finish());
  }
}

/** Derives the hash key from the cluster's name, so that identical rows in different clusters have different hashes. */
export const digestKeyOf = (storeId: string): Uint8Array => sipHash128(new Uint8Array(HASH_BYTES), Buffer.from(storeId));

export function xorInto(target: Uint8Array, hash: Uint8Array): void {
  for (let i = 0; i < HASH_BYTES; i++) target[i]! ^= hash[i]!;
}

/** Most inputs are digests or short values, for which a loop is faster than a native call. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.length > 64) return Buffer.compare(a, b) === 0;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

const HEADER_FORMAT = 1;
const WITH_ITEMS = 2;
const EMPTY_CONTEXTS_BYTES = 2;

/** @param items the encoded items (inline-items.ts) if the row is inline, otherwise null */
export function encodeHeader(header: RowHeader, items: Uint8Array | null = null): Uint8Array {
  assert(header.isInline === (items !== null), 'items must be given if and only if the row is inline');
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

/** Advances a header record's reader to the inline items. Returns their byte length, or null if the row is not inline. */
export const seekItems = (reader: ByteReader): number | null =>
  reader.format('row header', WITH_ITEMS, HEADER_FORMAT) === WITH_ITEMS ? reader.varint() : null;

/** Returns the `itemCount` of a header record, without decoding the contexts. May throw STORE_RECORD_CORRUPT. */
export function itemCountOfRecord(record: Uint8Array): number {
  const reader = new ByteReader(record);
  skipItems(reader);
  reader.u8();
  return reader.varint();
}

function skipItems(reader: ByteReader): boolean {
  const byteCount = seekItems(reader);
  if (byteCount !== null) reader.skip(byteCount);
  return byteCount !== null;
}
