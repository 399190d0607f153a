/**
 * The commit log's view of the disk: a flat directory of append-only files.
 *
 * Appended bytes are immediately visible to `read` and survive a process crash. They survive a power loss only after a later
 * `sync` has succeeded. Unsynced data may be lost entirely, truncated, or torn in the middle. After a failed `sync`, all bytes
 * written since the last successful one are permanently in doubt. The caller must stop trusting the file, even if a retry
 * succeeds (fsyncgate).
 *
 * The methods used while a node serves requests (`append`, `sync`, `remove`) take a callback, which is called exactly once and
 * always asynchronously, so a stalled disk does not block the process. Operations on one file run in call order. The other
 * methods are synchronous and throw system errors. They are meant for startup, shutdown, and reading back recently written data.
 */
export interface Disk {
  list(): string[];
  sizeBytes(name: string): number;
  /** Reads the whole file, or up to `length` bytes at `offset`. The caller owns the result. */
  read(name: string, offset?: number, length?: number): Uint8Array;
  /**
   * Writes a small file atomically and durably (temporary file, sync, rename, directory sync).
   * @param durableBytes if positive, the file already begins with `bytes`, and this many of them are durable. The disk may then
   *   truncate the file and rewrite only the remaining bytes, in place.
   */
  replace(name: string, bytes: Uint8Array, durableBytes?: number): void;
  /** @param enoughBytes the disk may stop counting once it has found this much */
  freeBytes(enoughBytes?: number): number;
  /** Returns an id that is stable for this directory on this device, and differs for a copy or another disk. */
  fingerprint(): string;

  /** Appends all of `bytes`, creating the file if needed. The caller must not change `bytes` until `settled` runs. */
  append(name: string, bytes: Uint8Array, settled: Settled): void;
  /** Makes all earlier appends to the file durable, along with its directory entry. */
  sync(name: string, settled: Settled): void;
  /**
   * Discards what a failed append has left beyond `sizeBytes`. A missing file counts as empty. Without this method, a full disk
   * fails the log. @internal
   */
  truncate?(name: string, sizeBytes: number, settled: Settled): void;
  /** Removes a file, if it exists. It may reappear after a power loss. */
  remove(name: string, settled?: Settled): void;
  /**
   * Closes the directory. The callbacks of operations in progress are never called. `released` runs once those operations have
   * finished. Idempotent.
   */
  close(released?: () => void): void;
}

/** Read-only access to a directory. */
export type ReadableFiles = Pick<Disk, 'list' | 'sizeBytes' | 'read'>;

export type Settled = (error?: Error) => void;

const NO_SPACE: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT']);
export const isNoSpace = (error: unknown): boolean => NO_SPACE.has((error as { readonly code?: unknown } | null)?.code);

/** System error codes that mean that the medium or file system cannot return the data. */
const UNREADABLE: ReadonlySet<unknown> = new Set(['EIO', 'EUCLEAN', 'EBADMSG']);
export const isUnreadable = (error: unknown): boolean => UNREADABLE.has((error as { readonly code?: unknown } | null)?.code);
