/**
 * Syncs a growing file in small steps, on the thread pool. The kernel would otherwise write all of it back half a minute later, and
 * the commit log's syncs would wait behind that.
 */
import fs from 'node:fs';

const STEP_BYTES = 1024 * 1024;

export class WriteBack {
  #unsyncedBytes = 0;
  #isSyncing = false;
  #failure: Error | null = null;

  constructor(private readonly path: string) {}

  /**
   * Counts bytes that were written. If a sync is due, yields until it has ended.
   * @throws the error of the sync. The kernel reports it only once, so the file must not be used afterwards.
   */
  *wrote(byteCount: number): Generator<void> {
    if ((this.#unsyncedBytes += byteCount) < STEP_BYTES) return;
    const descriptor = fs.openSync(this.path, 'r+');
    this.#unsyncedBytes = 0;
    this.#isSyncing = true;
    fs.fdatasync(descriptor, (error) => {
      this.#failure = error;
      fs.close(descriptor, () => (this.#isSyncing = false));
    });
    while (this.#isSyncing) yield;
    if (this.#failure !== null) throw this.#failure;
  }
}
