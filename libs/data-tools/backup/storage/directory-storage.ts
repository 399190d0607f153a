/** A backup in a directory. Reading never changes it, so a restore also works from a read-only directory. */
import fs from 'node:fs';
import path from 'node:path';
import { isSystemFile } from '@app/contracts';
import { replaceFile, syncDirectory, tryLock } from '@app/files';
import { CommandError } from '@app/terminal';
import { BackupBusy, type BackupStorage } from './backup-storage.js';

const LOCK_FILE = 'lock';
/** Matches the entries that a backup creates, including those left by an interrupted run. */
const OWN_FILE = /^(lock|(cluster\.secret|moment-\d{6,}\.json)(\.next)?|[\w.~-]+-\d{6,})$/;

export class DirectoryStorage implements BackupStorage {
  constructor(
    readonly location: string,
    private readonly lockFile: { release(): void } | null = null,
  ) {}

  /**
   * Locks the directory, and creates it if needed.
   * @throws BackupBusy if another run holds the lock; CommandError if the directory contains unrelated files; any system error
   */
  static lock(directory: string): DirectoryStorage {
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    const foreign = namesIn(directory).find((file) => !OWN_FILE.test(file));
    if (foreign !== undefined)
      throw new CommandError(`${directory} is not a backup (it contains ${foreign}): choose an empty directory with --to`);
    const lock = tryLock(path.join(directory, LOCK_FILE));
    if (lock === null) throw new BackupBusy(directory);
    return new DirectoryStorage(directory, lock);
  }

  async list(prefix: string): Promise<ReadonlyMap<string, number>> {
    const folder = path.posix.dirname(`${prefix}x`);
    const directory = path.join(this.location, folder);
    // A missing folder is empty, but a missing backup must be an error.
    if (folder !== '.' && !fs.existsSync(directory)) return new Map();
    const names = namesIn(directory).map((name) => path.posix.join(folder, name));
    return new Map(
      names.filter((name) => name.startsWith(prefix)).map((name) => [name, fs.statSync(path.join(this.location, name)).size]),
    );
  }

  async read(name: string): Promise<Uint8Array | null> {
    const file = path.join(this.location, name);
    return fs.existsSync(file) ? fs.readFileSync(file) : null;
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    replaceFile(path.join(this.location, name), bytes);
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) fs.rmSync(path.join(this.location, name), { force: true });
    for (const folder of new Set(names.map((name) => path.dirname(name)))) {
      const directory = path.join(this.location, folder);
      if (folder !== '.' && fs.existsSync(directory) && namesIn(directory).length === 0) removeEmptied(directory);
    }
    syncDirectory(this.location);
  }

  directoryOf(folder: string): string {
    return path.join(this.location, folder);
  }

  async publish(): Promise<void> {
    // The files are already in place.
  }

  close(): void {
    this.lockFile?.release();
  }
}

const namesIn = (directory: string): string[] => fs.readdirSync(directory).filter((name) => !isSystemFile(name));

/**
 * Removes a folder that contains only system files. The folder remains if one of the files is protected, as `.nfs*` files are on
 * NFS.
 */
function removeEmptied(directory: string): void {
  try {
    fs.rmSync(directory, { recursive: true });
  } catch (error) {
    if (fs.existsSync(directory) && fs.readdirSync(directory).length === 0) throw error;
  }
}
