/**
 * The file format of the commit log and of checkpoints.
 *
 *     file      "TRIPTLOG" or "TRIPTCKP"  version u32  LSN u64  CRC u32 of these      then a sequence of groups
 *     group     F5 'G' 'R' 'P'  length u32  CRC u32 of length and payload     then `length` bytes of payload
 *     payload   first LSN, wall time in ms when opened (varints)              then a sequence of batches
 *     batch     number of mutations (varint)                                  then the mutations
 *     mutation  key length (varint), key, sealed length (varint; 0 deletes), value, record CRC u32
 *     frame     F5 'Z' 'G' 'P'  length u32  CRC u32 of length and payload     replaces a group in a checkpoint
 *     payload   group size (varint), then the compressed group; or only the total size of all preceding groups
 *
 * A group is the unit of both syncing and checksumming. The log writes a group only after the previous one is durable, so only
 * the last group can be torn. With a checksum per batch, a lost sector in the middle of the last group would leave valid batches
 * after an invalid one, which recovery could not distinguish from damage to acknowledged writes.
 *
 * A *sealed* value is followed by a checksum of its key and value. The table stores values sealed, so every read verifies the
 * checksum that the writer computed.
 *
 * A frame's checksum covers the compressed bytes, so damaged data is never decompressed. Version 1 checkpoints contain only
 * groups. The end marker is a group in both versions, so a release that knows only version 1 rejects a newer checkpoint because
 * of its version, instead of deleting it as truncated. Groups and frames start with a byte that never occurs in UTF-8, so a scan
 * can find the next group after a damaged one.
 */
import { TriptychError } from '@app/contracts';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { crc32 } from './checksum.js';

/** The format version that is written, and the oldest version that can be read. */
const VERSIONS = { log: { written: 1, oldest: 1 }, checkpoint: { written: 2, oldest: 1 } };
export const FILE_HEADER_BYTES = 24;
const MAGIC = { log: Buffer.from('TRIPTLOG', 'latin1'), checkpoint: Buffer.from('TRIPTCKP', 'latin1') };

const GROUP_MARK = Buffer.from([0xf5, 0x47, 0x52, 0x50]);
const MARKED_HEADER_BYTES = 12;
const GROUP_HEADER = Buffer.concat([GROUP_MARK, Buffer.alloc(8)]);
const FRAME_MARK = Buffer.from([0xf5, 0x5a, 0x47, 0x50]);
const FRAME_HEADER = Buffer.concat([FRAME_MARK, Buffer.alloc(8)]);

const SEAL_BYTES = 4;

/** Mutations that are written atomically. */
export type WriteBatch = readonly Mutation[];
export interface Mutation {
  readonly key: Uint8Array;
  /** Null removes the record. */
  readonly value: Uint8Array | null;
}

/**
 * @param lsn for a log segment, the LSN of its first batch; for a checkpoint, the LSN of the last batch that it contains in full
 */
export function encodeFileHeader(kind: keyof typeof MAGIC, lsn: number): Uint8Array {
  const writer = new ByteWriter(FILE_HEADER_BYTES);
  writer.fixed(MAGIC[kind]);
  writer.u32(VERSIONS[kind].written);
  writer.u64(BigInt(lsn));
  writer.u32(crc32(writer.finish()));
  return writer.finish();
}

/** Returns the header's LSN, or null if the header is missing or damaged. Throws STORE_FAILED on an unknown version. */
export function decodeFileHeader(kind: keyof typeof MAGIC, bytes: Uint8Array): number | null {
  if (bytes.length < FILE_HEADER_BYTES) return null;
  const reader = new ByteReader(bytes.subarray(0, FILE_HEADER_BYTES));
  if (!MAGIC[kind].equals(reader.fixed(MAGIC[kind].length))) return null;
  const version = reader.u32();
  const lsn = reader.u64();
  if (reader.u32() !== crc32(bytes, 0, 0, FILE_HEADER_BYTES - 4)) return null;
  const { written, oldest } = VERSIONS[kind];
  if (version < oldest || version > written) {
    throw new TriptychError(
      'STORE_FAILED',
      `a ${kind} file has version ${version}, but this release supports only version ${oldest === written ? written : `${oldest} to ${written}`}`,
      { version },
    );
  }
  return Number(lsn);
}

export class GroupWriter {
  readonly #writer = new ByteWriter(16 * 1024);
  #batchCount = 0;

  get batchCount(): number {
    return this.#batchCount;
  }

  get byteLength(): number {
    return this.#writer.length;
  }

  /** Starts a new group, reusing the memory of the previous one. */
  open(firstLsn: number, wallMs: number): void {
    this.#batchCount = 0;
    this.#writer.clear();
    this.#writer.fixed(GROUP_HEADER);
    this.#writer.varint(firstLsn);
    this.#writer.varint(wallMs);
  }

  add(batch: WriteBatch): void {
    const writer = this.#writer;
    writer.varint(batch.length);
    for (const { key, value } of batch) {
      writer.bytes(key);
      if (value === null) {
        writer.varint(0);
        continue;
      }
      writer.varint(value.length + SEAL_BYTES);
      writer.fixed(value);
      writer.u32(recordChecksum(key, value, value.length));
    }
    this.#batchCount++;
  }

  /** Adds a batch of one record. */
  addSealed(key: Uint8Array, sealed: Uint8Array): void {
    this.#writer.varint(1);
    this.#writer.bytes(key);
    this.#writer.bytes(sealed);
    this.#batchCount++;
  }

  /** Returns the encoded group as a view, valid until the next `open`. */
  finish(): Uint8Array {
    return fillHeader(this.#writer.finish());
  }
}

export interface Group {
  readonly firstLsn: number;
  readonly batchCount: number;
  /** The writer's wall time in ms since 1970, for point-in-time restore. */
  readonly wallMs: number;
  /** The mutations of all batches, in order, with sealed values. Views of the decoded bytes. */
  readonly mutations: readonly Mutation[];
  readonly byteLength: number;
}

/** Decodes the group at `offset`. Returns null if it is incomplete or damaged. */
export function decodeGroup(bytes: Uint8Array, offset: number): Group | null {
  const end = endOf(GROUP_MARK, bytes, offset);
  if (end === null) return null;
  const reader = new ByteReader(bytes, offset + MARKED_HEADER_BYTES, end);
  const firstLsn = reader.varint();
  const wallMs = reader.varint();
  const mutations: Mutation[] = [];
  let batchCount = 0;
  for (; reader.remaining > 0; batchCount++) {
    for (let count = reader.varint(); count > 0; count--) {
      const key = reader.bytes();
      const sealedLength = reader.varint();
      mutations.push({ key, value: sealedLength === 0 ? null : reader.fixed(sealedLength) });
    }
  }
  return { firstLsn, batchCount, wallMs, mutations, byteLength: end - offset };
}

/** Returns the offset of the first intact group at or after `offset`, or -1 if there is none. */
export function findGroup(bytes: Uint8Array, offset: number): number {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = buffer.indexOf(GROUP_MARK, offset); at >= 0; at = buffer.indexOf(GROUP_MARK, at + 1)) {
    if (endOf(GROUP_MARK, bytes, at) !== null) return at;
  }
  return -1;
}

export interface Frame {
  /** Uncompressed size of the group. If `compressed` is empty, the total size of all preceding groups. */
  readonly groupBytes: number;
  readonly compressed: Uint8Array;
  readonly byteLength: number;
}

/** @param compressed a compressed group of `groupBytes` bytes, or empty to record the total size of all preceding groups */
export function encodeFrame(groupBytes: number, compressed: Uint8Array): Uint8Array {
  const writer = new ByteWriter(MARKED_HEADER_BYTES + 8 + compressed.length);
  writer.fixed(FRAME_HEADER);
  writer.varint(groupBytes);
  writer.fixed(compressed);
  return fillHeader(writer.finish());
}

/** Decodes the frame at `offset`. Returns null if it is incomplete or damaged. */
export function decodeFrame(bytes: Uint8Array, offset: number): Frame | null {
  const end = endOf(FRAME_MARK, bytes, offset);
  if (end === null) return null;
  const reader = new ByteReader(bytes.subarray(offset + MARKED_HEADER_BYTES, end));
  const groupBytes = reader.varint();
  return { groupBytes, compressed: reader.fixed(reader.remaining), byteLength: end - offset };
}

/** Returns a copy of a record's value, followed by the record's checksum. */
export function seal(key: Uint8Array, value: Uint8Array): Uint8Array {
  const writer = new ByteWriter(value.length + SEAL_BYTES);
  writer.fixed(value);
  writer.u32(recordChecksum(key, value, value.length));
  return writer.finish();
}

/** Returns a view of a sealed value without its checksum, or null if the checksum does not match. */
export function unseal(key: Uint8Array, sealed: Uint8Array): Uint8Array | null {
  const end = sealed.length - SEAL_BYTES;
  if (end < 0) return null;
  const seal = ((sealed[end]! << 24) | (sealed[end + 1]! << 16) | (sealed[end + 2]! << 8) | sealed[end + 3]!) >>> 0;
  return recordChecksum(key, sealed, end) === seal ? sealed.subarray(0, end) : null;
}

/** Seeds the checksum with the key's length, to detect a shifted boundary between key and value. */
function recordChecksum(key: Uint8Array, value: Uint8Array, valueEnd: number): number {
  return crc32(value, crc32(key, key.length), 0, valueEnd);
}

function fillHeader(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint32(4, bytes.length - MARKED_HEADER_BYTES);
  view.setUint32(8, checksum(bytes, 0, bytes.length));
  return bytes;
}

/** Checksums the length field and the payload, but not the marker or the checksum field. */
function checksum(bytes: Uint8Array, start: number, end: number): number {
  return crc32(bytes, crc32(bytes, 0, start + 4, start + 8), start + MARKED_HEADER_BYTES, end);
}

function endOf(mark: Buffer, bytes: Uint8Array, offset: number): number | null {
  if (bytes.length - offset < MARKED_HEADER_BYTES) return null;
  for (let i = 0; i < mark.length; i++) if (bytes[offset + i] !== mark[i]) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = offset + MARKED_HEADER_BYTES + view.getUint32(offset + 4);
  if (end > bytes.length || view.getUint32(offset + 8) !== checksum(bytes, offset, end)) return null;
  return end;
}
