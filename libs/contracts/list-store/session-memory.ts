import type { RowKey } from '@app/contracts';

/**
 * Engine-specific operations on `seen`, the record of what a session has observed of a row. Each reply returns `seen`, the next
 * request for the row sends it back, and only the engine interprets it. A session token holds it for many rows in 1 KiB, so the
 * engine also decides what to forget when the token is full.
 */
export interface SessionMemory {
  /** Returns the row's id in the token, 0 <= id < 2^64. Rows with the same id share one `seen`, so use a good hash. */
  rowId(key: RowKey): bigint;
  /** Merges the `seen` values from two replies for the same row, given in either order. */
  merge(one: Uint8Array, other: Uint8Array): Uint8Array;
  /** Whether two different `seen` values describe the same row state. If omitted, different bytes mean different states. */
  isSameState?(one: Uint8Array, other: Uint8Array): boolean;
  /** Returns bytes that name the state in a watch event's `seen`, and are equal in every region. Default: the `seen` itself. */
  stateOf?(seen: Uint8Array): Uint8Array;
  /** Shortens a watch event's `seen` that is too long for an event id. A watch must be able to resume from the result. */
  abridgeEvent?(seen: Uint8Array): Uint8Array;
  /** Returns the `seen` to send, if any, for a row that is no longer in the token. `forgotten` (see SeenRows) is never 0. */
  recall(forgotten: number): Uint8Array | undefined;
  /** Returns what to send instead of `seen` once the token is half full, so that the engine can prepare to forget it. */
  whenCrowded(seen: Uint8Array): Uint8Array;
  /** Drops the least valuable information. Called repeatedly until the token fits, so each call must reduce the size. */
  forgetSome(rows: SeenRows): SeenRows;
}

export interface SeenRows {
  /** Most recently used first. The first row is never dropped. */
  readonly rows: readonly SeenRow[];
  /** One engine-defined byte that summarizes the dropped rows, or 0 if nothing was forgotten. */
  readonly forgotten: number;
}

export interface SeenRow {
  readonly id: bigint;
  readonly seen: Uint8Array;
}
