/**
 * An index of rows by token, which finds the rows of a Merkle leaf or slot without a full scan. Each row has one entry with an
 * empty value, written together with the row's first record:
 *
 *     0 't' 0 token table 0 row
 *
 * An in-memory index would cost a hundred bytes per row, and storing the digest as the value would add a write to every change.
 */
import type { RowKey } from '@app/contracts';
import { tokenOf, type Token } from '../ring/token.js';

const PREFIX = Buffer.from('\0t\0', 'latin1');
const TOKEN_BYTES = 8;
const NAMES_START = PREFIX.length + TOKEN_BYTES;
const RING_END = 1n << 64n;

export function tokenIndexKey({ table, row }: RowKey, token: Token = tokenOf(table, row)): Uint8Array {
  return Buffer.concat([tokenStart(token), Buffer.from(`${table}\0${row}`, 'latin1')]);
}

/** Returns a key range of the index. `start` is a token (0 to 2^64) or a row to resume after. `end` (0 to 2^64) is exclusive. */
export function tokenRange(start: bigint | RowKey, end: bigint): { start: Uint8Array; end: Uint8Array } {
  const from = typeof start === 'bigint' ? tokenStart(start) : Buffer.concat([tokenIndexKey(start), Buffer.of(0)]);
  return { start: from, end: tokenStart(end) };
}

/** Returns null if the key is malformed. */
export function rowOfTokenIndexKey(key: Uint8Array): RowKey | null {
  const [table, row] = Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1', NAMES_START).split('\0');
  return table && row ? { table, row } : null;
}

function tokenStart(token: bigint): Buffer {
  if (token === RING_END) return Buffer.from('\0t\x01', 'latin1');
  const key = Buffer.alloc(NAMES_START);
  key.set(PREFIX);
  key.writeBigUInt64BE(token, PREFIX.length);
  return key;
}
