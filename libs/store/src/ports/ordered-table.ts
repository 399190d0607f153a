/**
 * The ordered table that serves the engine's `get` and `scan`. It receives a group of batches only after the commit log has made
 * them durable, so it exposes only durable data. It never has to sync, because it is rebuilt from a checkpoint and the log after
 * an unclean stop. `apply` can therefore be synchronous, atomic and cheap.
 *
 * Values are opaque to the table. They include the record's checksum, which the engine verifies.
 */
import type { Settled } from './disk.js';
import type { KeyRange, Mutation } from './storage-engine.js';

export interface OrderedTable {
  /** Returns a view that is valid until the next call to this table. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** The key and value are views that are valid only within `visit`. */
  scan(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => boolean | void): void;
  /** Applies all mutations in order and atomically, or throws and applies none. Does not retain the given bytes. */
  apply(mutations: readonly Mutation[]): void;
  /**
   * Closes the table and makes it durable, with `lsn` as its last batch, so that `openLive(lsn)` can reopen it. If `lsn` is null,
   * nothing is kept.
   */
  close(lsn: number | null, settled: Settled): void;
}

/** Creates or opens a data directory's single live table. */
export interface TableFiles {
  /** Creates an empty live table, replacing any existing one. */
  create(): OrderedTable;
  /** Reopens the table that was closed with `close(lsn)`. Throws if there is no table or it has a different LSN. */
  openLive(lsn: number): OrderedTable;
}
