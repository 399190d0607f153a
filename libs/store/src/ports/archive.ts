/** One folder of a backup. Its files are written once and never modified. */
import type { ReadableFiles } from './disk.js';

export interface Archive extends ReadableFiles {
  /** Starts a file that is written atomically and replaces any file of the same name. May throw a system error. */
  begin(name: string): ArchiveFile;
}

/** The file does not exist until `finish` is called. All methods may throw a system error. */
export interface ArchiveFile {
  add(piece: Uint8Array): void;
  /** Makes the file durable. */
  finish(): void;
  /** Discards the file unless it is finished. Idempotent. */
  close(): void;
}
