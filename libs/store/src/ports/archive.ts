/** A folder of a backup: files that are written once and read later. */
import type { ReadableFiles } from './disk.js';

export interface Archive extends ReadableFiles {
  /** Begins a file, which is written all-or-nothing and replaces a file of the same name. @throws the system's error */
  begin(name: string): ArchiveFile;
}

/** It does not exist before `finish`. All methods may throw the system's error. */
export interface ArchiveFile {
  add(piece: Uint8Array): void;
  /** Makes it durable. */
  finish(): void;
  /** Gives it up, unless it is finished. Idempotent. */
  close(): void;
}
