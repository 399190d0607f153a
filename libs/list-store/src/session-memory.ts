import type { RowKey } from '@app/contracts';

/**
 * What an engine does with its own record of what a session has seen. `seen` comes with each reply and goes out with the next
 * request about the row; nobody but the engine reads it. A session token carries it for many rows in 1 KiB, so the engine also
 * decides what to forget when the token is full.
 */
export interface SessionMemory {
  /** Identifies a row in the token, 0 <= id < 2^64. Rows that share an id share what was seen, so it is a good hash. */
  rowId(key: RowKey): bigint;
  /** What a session has seen after two replies about one row, in either order. */
  merge(one: Uint8Array, other: Uint8Array): Uint8Array;
  /** Whether two reads of one row found it in the same state, although their bytes differ. Without it, different bytes mean different states. */
  isSameState?(one: Uint8Array, other: Uint8Array): boolean;
  /** What to send with a request about a row that the token no longer has; undefined: nothing. @param forgotten see SeenRows, not 0 */
  recall(forgotten: number): Uint8Array | undefined;
  /** What to send in place of `seen` while the token is more than half full, so that its engine can prepare for forgetting it. */
  whenCrowded(seen: Uint8Array): Uint8Array;
  /** The same rows with fewer bytes: gives up what is missed least. Called until the rest fits, so each call must save some. */
  forgetSome(rows: SeenRows): SeenRows;
}

export interface SeenRows {
  /** The most recently used first; the first one is never dropped. */
  readonly rows: readonly SeenRow[];
  /** What was forgotten of all other rows, in the engine's own terms: one byte, 0 for nothing. */
  readonly forgotten: number;
}

export interface SeenRow {
  readonly id: bigint;
  readonly seen: Uint8Array;
}
