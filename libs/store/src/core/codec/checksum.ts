/**
 * CRC-32 (IEEE 802.3, as in zlib and gzip), computed eight bytes at a time. It detects every burst error of up to 32 bits, and
 * misses one in 2^32 other errors. Inputs of 256 bytes or more use zlib; for shorter ones, the native call costs more than the
 * loop.
 * Source: Kounavis and Berry, A systematic approach to building high performance, software-based, CRC generators (2005).
 */
import { crc32 as zlibCrc32 } from 'node:zlib';

const ZLIB_FROM_BYTES = 256;
const TABLES = slicingTables();
const [T0, T1, T2, T3, T4, T5, T6, T7] = TABLES as [Table, Table, Table, Table, Table, Table, Table, Table];
type Table = Int32Array;

/** Returns an unsigned 32-bit checksum. Pass `seed` to chain calls: crc32(b, crc32(a)) is the checksum of a followed by b. */
export function crc32(bytes: Uint8Array, seed = 0, start = 0, end = bytes.length): number {
  if (end - start >= ZLIB_FROM_BYTES) return zlibCrc32(bytes.subarray(start, end), seed);
  let crc = ~seed;
  let at = start;
  for (const last = end - 7; at < last; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    crc =
      T7[crc & 0xff]! ^
      T6[(crc >>> 8) & 0xff]! ^
      T5[(crc >>> 16) & 0xff]! ^
      T4[crc >>> 24]! ^
      T3[bytes[at + 4]!]! ^
      T2[bytes[at + 5]!]! ^
      T1[bytes[at + 6]!]! ^
      T0[bytes[at + 7]!]!;
  }
  for (; at < end; at++) crc = T0[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Builds eight lookup tables. Table n gives a byte's contribution to the checksum when n more bytes follow it. */
function slicingTables(): Table[] {
  const tables = Array.from({ length: 8 }, () => new Int32Array(256));
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    tables[0]![byte] = crc;
  }
  for (let n = 1; n < 8; n++) {
    for (let byte = 0; byte < 256; byte++) {
      const before = tables[n - 1]![byte]!;
      tables[n]![byte] = (before >>> 8) ^ tables[0]![before & 0xff]!;
    }
  }
  return tables;
}
