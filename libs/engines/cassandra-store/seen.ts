/**
 * A session remembers two stamps (write timestamps) per row. The first is the stamp of the row's head. A response with a lower
 * stamp is stale. The second is the highest stamp among the session's writes whose outcome is unknown. The session's next write
 * must override those writes.
 *
 * Encoding: each stamp is 8 big-endian bytes. The second stamp is omitted if it is 0. Four bytes for the datacenter follow, if
 * the keyspace spans several (datacenter-sessions.ts).
 */
import { hash } from 'node:crypto';
import type { SeenRows, SessionMemory } from '@app/list-store';

export interface Seen {
  readonly stamp: number;
  /** 0 if no write has an unknown outcome. */
  readonly pending: number;
  /** The tag of the datacenter in which the session saw the row. */
  readonly datacenter?: number | undefined;
}

const STAMP_BYTES = 8;
const TAG_BYTES = 4;
export const DIGEST_BYTES = 8;
const DIGEST_MARKER = 0xd1;
/** The value of `forgotten` once any row has been dropped from the session. */
const SOME = 1;
const NOTHING: Seen = { stamp: 0, pending: 0 };

export function encodeSeen({ stamp, pending, datacenter }: Seen): Uint8Array {
  const stampBytes = pending === 0 ? STAMP_BYTES : 2 * STAMP_BYTES;
  const bytes = Buffer.alloc(stampBytes + (datacenter === undefined ? 0 : TAG_BYTES));
  if (datacenter !== undefined) bytes.writeUInt32BE(datacenter, stampBytes);
  bytes.writeBigUInt64BE(BigInt(stamp), 0);
  if (pending !== 0) bytes.writeBigUInt64BE(BigInt(pending), STAMP_BYTES);
  return bytes;
}

/**
 * Appends the digest of the list that the session has just read (list-cache.ts), and a marker that makes the length odd.
 * `encodeSeen` never writes a digest, so every other reply drops it.
 */
export const withDigest = (seen: Uint8Array, digest: Uint8Array): Uint8Array =>
  Buffer.concat([seen, digest, Uint8Array.of(DIGEST_MARKER)]);

export function digestIn(bytes: Uint8Array | undefined): Uint8Array | null {
  const hasDigest = bytes !== undefined && bytes[0] === 0 && bytes.length % 2 === 1 && bytes.at(-1) === DIGEST_MARKER;
  return hasDigest ? bytes.subarray(-DIGEST_BYTES - 1, -1) : null;
}

/** Treats another engine's bytes as empty. Sessions still carry such bytes after a migration to Cassandra. */
export function decodeSeen(given: Uint8Array | undefined): Seen {
  const bytes = digestIn(given) === null ? given : given!.subarray(0, -DIGEST_BYTES - 1);
  if (bytes === undefined) return NOTHING;
  const hasTag = bytes.length % STAMP_BYTES === TAG_BYTES;
  const stampBytes = bytes.length - (hasTag ? TAG_BYTES : 0);
  if (stampBytes !== STAMP_BYTES && stampBytes !== 2 * STAMP_BYTES) return NOTHING;
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const stampAt = (at: number): number => Number(view.readBigUInt64BE(at));
  const seen = {
    stamp: stampAt(0),
    pending: stampBytes > STAMP_BYTES ? stampAt(STAMP_BYTES) : 0,
    ...(hasTag && { datacenter: view.readUInt32BE(stampBytes) }),
  };
  return Number.isSafeInteger(seen.stamp) && Number.isSafeInteger(seen.pending) ? seen : NOTHING;
}

/**
 * A quorum read sees every write that a quorum acknowledged. A session can therefore safely forget a row, provided that it reads
 * the row at quorum afterwards. The oldest rows are forgotten first. A row is forgotten last if it has a write with an unknown
 * outcome.
 */
export const stampedSessionMemory: SessionMemory = {
  rowId: ({ table, row }) => BigInt(`0x${hash('md5', `${table}/${row}`).slice(0, 16)}`),
  merge(one, other) {
    if (digestIn(one) !== null && Buffer.compare(one, other) === 0) return one;
    const [a, b] = [decodeSeen(one), decodeSeen(other)];
    const datacenter = a.datacenter === b.datacenter ? a.datacenter : undefined;
    return encodeSeen({ stamp: Math.max(a.stamp, b.stamp), pending: Math.max(a.pending, b.pending), datacenter });
  },
  /** An event has only the head's stamp, so a read must name its state without the session's other fields. */
  stateOf(seen) {
    const decoded = decodeSeen(seen);
    return decoded === NOTHING ? seen : encodeSeen({ stamp: decoded.stamp, pending: 0 });
  },
  recall: () => encodeSeen(NOTHING),
  whenCrowded: (seen) => seen,
  forgetSome({ rows }: SeenRows): SeenRows {
    const dropped = rows.slice(1).findLast(({ seen }) => decodeSeen(seen).pending === 0) ?? rows.at(-1);
    return { rows: rows.filter((row) => row !== dropped), forgotten: SOME };
  },
};
