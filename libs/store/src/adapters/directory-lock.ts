/**
 * Keeps a data directory to one process. The lock is the kernel's, on an empty SQLite database: the only file lock that Node
 * offers. It has no race, and is released however its process ends. A file with a process id was refused, because ids are reused.
 */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { TriptychError } from '@app/contracts';

export const LOCK_FILE = 'LOCK';

export class DirectoryLock {
  readonly #database: DatabaseSync;

  /** @throws TriptychError STORE_FAILED, reason in-use, when any process, including this one, holds the directory */
  constructor(directory: string) {
    this.#database = new DatabaseSync(join(directory, LOCK_FILE), { timeout: 0 });
    try {
      this.#database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    } catch (error) {
      this.#database.close();
      if (!/locked/.test((error as Error).message)) throw error;
      throw new TriptychError('STORE_FAILED', `data directory refused: another process has ${directory} open`, {
        reason: 'in-use',
      });
    }
  }

  release(): void {
    if (this.#database.isOpen) this.#database.close();
  }
}
