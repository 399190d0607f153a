/**
 * A token is a row's position on the ring. Every node and client of every release must compute the same token, so the hash
 * function, its key and its input are part of the data format. The key is public, so a client that chooses row names can target
 * one range.
 * Source: Karger et al., Consistent hashing (1997); DeCandia et al., Dynamo (SOSP 2007), 4.2.
 */
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash64 } from '../codec/sip-hash.js';

/** 0 <= token < 2^64. */
export type Token = bigint & { readonly __brand: 'Token' };

const RING_KEY = Buffer.from('triptych ring v1', 'latin1');
const writer = new ByteWriter(256);

/** Returns 64 bits of SipHash-2-4-128 over the length-prefixed names. Throws REQUEST_INVALID on malformed Unicode. */
export function tokenOf(table: string, row: string): Token {
  if (row === last.row && table === last.table) return last.token;
  writer.clear();
  writer.string(table);
  writer.string(row);
  const token = sipHash64(RING_KEY, writer.finish()) as Token;
  last = { table, row, token };
  return token;
}

/** Caches the last result, because a request needs its row's token several times. */
let last: { readonly table: string | null; readonly row: string; readonly token: Token } = {
  table: null,
  row: '',
  token: 0n as Token,
};
