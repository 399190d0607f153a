/**
 * An exclusive lock on a file. The lock is atomic, and the system releases it even if its holder is killed.
 *
 * A pid file would outlive a SIGKILL. A socket would not be atomic: two starters may both find it dead, and the later one removes the
 * other's. Node has no flock, but its SQLite uses the system's record locks, so an exclusive transaction that writes nothing is a lock.
 */
import type { DatabaseSync } from 'node:sqlite';

const SQLITE_BUSY = 5;

/** Null if the lock is taken, also by this process. Releasing it twice is harmless. */
export function tryLock(file: string): { release(): void } | null {
  // Not imported: on a Node without it, the import would fail before we can say that Node is too old.
  const sqlite = process.getBuiltinModule('node:sqlite') as { DatabaseSync: typeof DatabaseSync };
  const database = new sqlite.DatabaseSync(file);
  try {
    database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
  } catch (error) {
    database.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return null;
    throw error;
  }
  return {
    release: () => {
      if (database.isOpen) database.close();
    },
  };
}
