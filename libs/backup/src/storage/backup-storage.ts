/** Where a backup is kept. Its files have names such as `moment-000001.json` and `a1-000001/log-0000000000000083`. */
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
  /** The sizes in bytes of all files whose names begin with a prefix, by name. */
  list(prefix: string): Promise<ReadonlyMap<string, number>>;
  /** A small file; null if there is none. */
  read(name: string): Promise<Uint8Array | null>;
  /** Copies files of a folder into a local directory. Absent if they are local. */
  fetch?(folder: string, names: readonly string[], directory: string): Promise<void>;
}

export interface BackupStorage extends BackupReader {
  /**
   * Durable, all or nothing. Replaces a file of that name.
   * @throws CommandError if it `isNew` and there is one already: another run is writing to this backup
   */
  write(name: string, bytes: Uint8Array, options?: { readonly isNew?: boolean }): Promise<void>;
  /** Removes those that exist, in this order. */
  remove(names: readonly string[]): Promise<void>;
  /** The local directory into which the files of a folder are to be copied. */
  directoryOf(folder: string): string;
  /** Takes over what has been copied there. @param source tells whether a file of that name from an interrupted run is the same one */
  publish(folder: string, source: string): Promise<void>;
  /** Ends the use. Idempotent. */
  close(): void;
}

/** Names what failed. */
export async function orFail<T>(what: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`${what} cannot be used: ${(error as Error).message}`, { cause: error });
  }
}
