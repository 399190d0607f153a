import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { TriptychError } from '@app/contracts';
import { tryLock } from '@app/files';

export const LOCK_FILE = 'LOCK';

/**
 * Ensures that only one process uses a data directory. The lock is released even if the process crashes.
 * @throws TriptychError STORE_FAILED with reason `in-use` if any process, including this one, holds the lock
 */
export function lockDirectory(directory: string): { release(): void } {
  const lock = tryLock(join(directory, LOCK_FILE));
  if (lock !== null) return lock;
  throw new TriptychError('STORE_FAILED', `data directory refused: another process has ${directory} open`, { reason: 'in-use' });
}

/**
 * Changes nothing, and leaves every other fault of the directory to the code that opens it.
 * @throws TriptychError STORE_FAILED with reason `in-use`
 */
export function requireUnlocked(directory: string): void {
  try {
    if (existsSync(join(directory, LOCK_FILE))) lockDirectory(directory).release();
  } catch (error) {
    if (error instanceof TriptychError) throw error;
  }
}
