/** Session memory for an unreplicated store, where an operation count is enough to identify a row's state. */
import type { SessionMemory } from '../session-memory.js';

export interface Seen {
  /** Number of operations applied to the row. */
  readonly count: number;
  /** The session's writes with unknown outcomes, oldest first. */
  readonly pending: readonly PendingWriteId[];
}

export interface PendingWriteId {
  readonly item: string;
  readonly id: number;
}

export const encodeSeen = (seen: Seen): Uint8Array => new TextEncoder().encode(JSON.stringify(seen));

export function decodeSeen(bytes: Uint8Array | undefined): Seen {
  return bytes === undefined ? { count: 0, pending: [] } : (JSON.parse(new TextDecoder().decode(bytes)) as Seen);
}

export const countingSessionMemory: SessionMemory = {
  rowId({ table, row }) {
    // FNV-1a, 64 bits.
    let hash = 0xcbf29ce484222325n;
    for (const byte of Buffer.from(`${table}\0${row}`)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
    return hash;
  },
  merge(one, other) {
    const [a, b] = [decodeSeen(one), decodeSeen(other)];
    const pending = a.pending.filter(({ id }) => b.pending.some((write) => write.id === id));
    return encodeSeen({ count: Math.max(a.count, b.count), pending });
  },
  /** Every reply reflects all writes, regardless of what the session has seen. */
  recall: () => undefined,
  whenCrowded: (seen) => seen,
  forgetSome({ rows, forgotten }) {
    if (rows.length > 1) return { rows: rows.slice(0, -1), forgotten };
    const [{ id, seen }] = rows as [(typeof rows)[0]];
    const { count, pending } = decodeSeen(seen);
    return { rows: [{ id, seen: encodeSeen({ count, pending: pending.slice(1) }) }], forgotten };
  },
};
