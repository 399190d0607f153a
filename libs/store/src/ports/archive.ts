/** A folder of a backup: files that are written once and read later. */
import type { ReadableFiles } from './disk.js';

export interface Archive extends ReadableFiles {
  /** Begins a file, which is written all-or-nothing and replaces a file of the same name. @throws the system's error */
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
