/**
 * The format of the commit log and of checkpoints.
 *
 *     file      "TRIPTLOG" or "TRIPTCKP"  version u32  LSN u64  CRC u32 of these      then groups, one after another
 *     group     F5 'G' 'R' 'P'  length u32  CRC u32 of length and payload     then the payload, `length` bytes
 *     payload   first LSN, wall ms when it was opened (varints)               then batches until its end
 *     batch     count of mutations (varint)                                   then the mutations
 *     mutation  key length (varint), key, sealed length (varint; 0 removes), value, record CRC u32
 *     frame     F5 'Z' 'G' 'P'  length u32  CRC u32 of length and payload     in a checkpoint, in place of a group
 *     payload   bytes of the group (varint), then the group, compressed; without it: bytes of all groups before this frame
 *
 * A group is what one sync makes durable, and the unit of checksum. The log writes a group only after the previous one is durable, so
 * at most one can be torn, and it is the last. Refused: a checksum per batch. A lost sector in the middle of the last group would then
 * leave good batches behind a bad one, which recovery could not tell from damage to acknowledged writes.
 *
 * A *sealed* value is followed by the checksum of its record, key and value. The table stores it sealed, so every read verifies the
 * checksum that the writer computed.
 *
 * A frame's checksum covers the compressed bytes, so damaged ones are never expanded. Checkpoints of version 1 contain only groups. The
 * end mark is a group in both versions: a program that knows only version 1 then refuses a newer checkpoint by its version, rather than
 * deleting it as cut short. Marks begin with a byte that UTF-8 text never contains, so a search finds the next group after a damaged one.
 */
import { TriptychError } from '@app/contracts';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { crc32 } from './checksum.js';

/** The version written, and the oldest one that is read. */
const VERSIONS = { log: { written: 1, oldest: 1 }, checkpoint: { written: 2, oldest: 1 } };
export const FILE_HEADER_BYTES = 24;
const MAGIC = { log: Buffer.from('TRIPTLOG', 'latin1'), checkpoint: Buffer.from('TRIPTCKP', 'latin1') };

const GROUP_MARK = Buffer.from([0xf5, 0x47, 0x52, 0x50]);
const MARKED_HEADER_BYTES = 12;
const GROUP_HEADER = Buffer.concat([GROUP_MARK, Buffer.alloc(8)]);
const FRAME_MARK = Buffer.from([0xf5, 0x5a, 0x47, 0x50]);
const FRAME_HEADER = Buffer.concat([FRAME_MARK, Buffer.alloc(8)]);

const SEAL_BYTES = 4;

/** Mutations that are written together or not at all. */
export type WriteBatch = readonly Mutation[];
export interface Mutation {
  readonly key: Uint8Array;
  /** Null removes the record. */
  readonly value: Uint8Array | null;
}

/** @param lsn for a log segment, its first batch; for a checkpoint, the last batch that is complete in it */
export function encodeFileHeader(kind: keyof typeof MAGIC, lsn: number): Uint8Array {
  const writer = new ByteWriter(FILE_HEADER_BYTES);
  writer.fixed(MAGIC[kind]);
  writer.u32(VERSIONS[kind].written);
  writer.u64(BigInt(lsn));
  writer.u32(crc32(writer.finish()));
  return writer.finish();
}

/** The LSN in a file's header, or null if the header is missing or damaged. @throws TriptychError STORE_FAILED on an unknown version */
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
      `a ${kind} file has version ${version}, but this program reads ${oldest === written ? written : `${oldest} to ${written}`}`,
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

  /** A view that is valid until the next `open`. */
  finish(): Uint8Array {
    return fillHeader(this.#writer.finish());
  }
}

export interface Group {
  readonly firstLsn: number;
  readonly batchCount: number;
  /** Wall time of the writer, ms since 1970, for point-in-time restore. */
  readonly wallMs: number;
  /** The mutations of all batches, in order, with sealed values. Views of the decoded bytes. */
  readonly mutations: readonly Mutation[];
  readonly byteLength: number;
}

/** The group that begins at `offset`, or null if there is no complete and undamaged one. */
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

/** The offset of the first complete and undamaged group at or after `offset`; -1 if there is none. */
export function findGroup(bytes: Uint8Array, offset: number): number {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = buffer.indexOf(GROUP_MARK, offset); at >= 0; at = buffer.indexOf(GROUP_MARK, at + 1)) {
    if (endOf(GROUP_MARK, bytes, at) !== null) return at;
  }
  return -1;
}

export interface Frame {
  /** Size of the group inside; if `compressed` is empty, size of all groups before this frame. */
  readonly groupBytes: number;
  readonly compressed: Uint8Array;
  readonly byteLength: number;
}

/** @param compressed a group of `groupBytes`; or empty, to record the total size of all groups before */
export function encodeFrame(groupBytes: number, compressed: Uint8Array): Uint8Array {
  const writer = new ByteWriter(MARKED_HEADER_BYTES + 8 + compressed.length);
  writer.fixed(FRAME_HEADER);
  writer.varint(groupBytes);
  writer.fixed(compressed);
  return fillHeader(writer.finish());
}

/** The frame that begins at `offset`, or null if there is no complete and undamaged one. */
export function decodeFrame(bytes: Uint8Array, offset: number): Frame | null {
  const end = endOf(FRAME_MARK, bytes, offset);
  if (end === null) return null;
  const reader = new ByteReader(bytes.subarray(offset + MARKED_HEADER_BYTES, end));
  const groupBytes = reader.varint();
  return { groupBytes, compressed: reader.fixed(reader.remaining), byteLength: end - offset };
}

/** The value inside a sealed one, as a view; null if the checksum does not match key and value. */
export function unseal(key: Uint8Array, sealed: Uint8Array): Uint8Array | null {
  const end = sealed.length - SEAL_BYTES;
  if (end < 0) return null;
  const seal = ((sealed[end]! << 24) | (sealed[end + 1]! << 16) | (sealed[end + 2]! << 8) | sealed[end + 3]!) >>> 0;
  return recordChecksum(key, sealed, end) === seal ? sealed.subarray(0, end) : null;
}

/** Starts with the key's length, so that bytes moved between key and value are detected. */
function recordChecksum(key: Uint8Array, value: Uint8Array, valueEnd: number): number {
  return crc32(value, crc32(key, key.length), 0, valueEnd);
}

function fillHeader(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint32(4, bytes.length - MARKED_HEADER_BYTES);
  view.setUint32(8, checksum(bytes, 0, bytes.length));
  return bytes;
}

/** Covers the length field and the payload: everything but the mark and the checksum itself. */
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
