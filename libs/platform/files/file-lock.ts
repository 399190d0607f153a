/**
 * An exclusive lock on a file. Acquiring it is atomic, and the operating system releases it even if the holder is killed.
 *
 * A pid file would outlive a SIGKILL. A Unix socket is not atomic: two processes could both find it stale, and the second would
 * remove the first one's socket. Node has no flock, but its SQLite uses the system's record locks, so an empty exclusive
 * transaction serves as a lock.
 */

const SQLITE_BUSY = 5;

/** Returns null if the lock is already held, even by this process. Releasing a lock twice is harmless. */
export function tryLock(file: string): { release(): void } | null {
  // A static import would fail on an old Node before we could report that it is too old.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const database = new DatabaseSync(file);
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
