/** The storage of a backup. Its files have names such as `moment-000001.json` and `a1-000001/log-0000000000000083`. */
import { CommandError } from '@app/terminal';

/** Another run is writing to the same backup. */
export class BackupBusy extends CommandError {
  constructor(location: string) {
    super(`another backup to ${location} is running: try again when it has finished`);
  }
}

export interface BackupReader {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly location: string;
  /** Returns the size in bytes of each file whose name starts with `prefix`. */
  list(prefix: string): Promise<ReadonlyMap<string, number>>;
  /** Reads a small file; returns null if it does not exist. */
  read(name: string): Promise<Uint8Array | null>;
  /** Downloads files of a folder into a local directory. Absent if the backup is local. */
  fetch?(folder: string, names: readonly string[], directory: string): Promise<void>;
}

export interface BackupStorage extends BackupReader {
  /**
   * Creates or replaces a file, atomically and durably.
   * @throws BackupBusy if `isNew` is set and another run has created the file
   */
  write(name: string, bytes: Uint8Array, options?: { readonly isNew?: boolean }): Promise<void>;
  /** Removes files in the given order, and ignores missing ones. */
  remove(names: readonly string[]): Promise<void>;
  /** Returns the local directory into which a run copies the files of a folder. */
  directoryOf(folder: string): string;
  /**
   * Stores the files that were copied into `directoryOf(folder)`.
   * @param source identifies where the files came from, so that a run can recognize files already stored by an interrupted run
   */
  publish(folder: string, source: string): Promise<void>;
  /** Releases the storage. Idempotent. */
  close(): void;
}
