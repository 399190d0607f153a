/**
 * The ordered table that serves the engine's `get` and `scan`. It receives a group of batches only after the commit log has made
 * them durable, so it exposes only durable data. It never has to sync, because it can be rebuilt from a checkpoint and the log
 * after an unclean stop. `apply` can therefore be synchronous, atomic and cheap.
 *
 * Values are opaque to the table. They include the record's checksum, which the engine verifies.
 */
import type { Settled } from './disk.js';
import type { Prefetcher } from './prefetcher.js';
import type { KeyRange, Mutation } from './storage-engine.js';

export interface OrderedTable {
  /** Returns a view that is valid until the next call to this table. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** The key and value are views that are valid only within `visit`. */
  scan(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => boolean | void): void;
  /**
   * Applies all mutations in order and atomically, or throws and applies none. Does not retain the given bytes. The mutations may
   * be buffered in the process. A call without mutations writes the buffer to the file.
   * @param lsn the last batch in the table after this call. It is written with the mutations, for `openAfterCrash`.
   * @throws an error with the code ENOSPC if the disk is full. The call may then be repeated.
   */
  apply(mutations: readonly Mutation[], lsn?: number): void;
  /**
   * Closes the table and makes it durable, with `lsn` as its last batch, so that `openLive(lsn)` can reopen it. If `lsn` is null,
   * nothing is kept.
   */
  close(lsn: number | null, settled: Settled): void;
  /**
   * Copies the records into a new file, which replaces the table's file in the last step. The free space of the old file may still
   * hold deleted records. The table remains usable between steps, and the event loop must run between them. If a step throws, the old
   * file remains. A table without such free space can omit this method.
   * @param spareBytes the disk space that the copy must leave free
   */
  rewrite?(spareBytes?: number): Iterable<void>;
  /** The part of the file that holds records. A copy or a checkpoint takes at most about as much. @internal */
  readonly usedBytes?: number | undefined;
  /** Whether the buffer should be written soon, by a call of `apply` without mutations. @internal */
  readonly isFlushDue?: boolean;
  /** Absent if reads never wait for a disk. @internal */
  readonly prefetcher?: Prefetcher | undefined;
}

/** Creates or opens a data directory's single live table. */
export interface TableFiles {
  /** Creates an empty live table, replacing any existing one. */
  create(): OrderedTable;
  /** Reopens the table that was closed with `close(lsn)`. Throws if there is no table or it has a different LSN. */
  openLive(lsn: number): OrderedTable;
  /**
   * Reopens a table that was not closed, and returns the last batch that reached its file. The file is intact only if `cache` is
   * the same as when it was written.
   * @throws if the table cannot be opened, or the system failed to write it back. Such a failure is reported only once.
   */
  openAfterCrash(): { readonly table: OrderedTable; readonly lsn: number };
  exists(): boolean;
  /** Identifies the page cache that holds the table's file. Returns null if the system cannot identify it. */
  cache(): TableCache | null;
  /** Deletes the table's file, even on a full disk. An open table remains readable. Never throws. */
  discard(): void;
}

/** Each field is an opaque id. If any of them changes, writes that were not synced may have been lost. */
export interface TableCache {
  /** Changes when the machine restarts, and differs between machines. */
  readonly boot: string;
  /** Changes when the file system is remounted. */
  readonly mount: string;
  /** Changes when another program replaces the file. */
  readonly file: string;
}
