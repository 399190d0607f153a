/**
 * Ensures that only one process uses a data directory. It holds an exclusive lock on an empty SQLite database, the only kernel
 * file lock that Node offers. The lock is race-free and is released even if the process crashes. A PID file would be unreliable
 * because process ids are reused.
 */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { TriptychError } from '@app/contracts';

export const LOCK_FILE = 'LOCK';

export class DirectoryLock {
  readonly #database: DatabaseSync;

  /** @throws TriptychError STORE_FAILED with reason `in-use` if any process, including this one, holds the lock */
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
