/**
 * Simulates a machine's page cache for the live table's file, which is not synced while a node runs. The
 * file survives a process crash. After a power loss, a remount or a failed write-back, it still opens and shows its latest LSN,
 * but lacks records. This is the worst case for an LMDB file, because nothing in the file reveals the damage.
 */
export interface SimTableFile {
  readonly id: number;
  /** All records as the process sees them, by key. */
  readonly values: Map<string, Uint8Array>;
  /** The earlier values of the records that the process has only buffered, oldest first. They are lost with the process. */
  readonly unflushed: [key: string, before: Uint8Array | undefined][];
  /** The last batch that has reached the file. */
  lsn: number;
  isTorn: boolean;
  /** A failed write-back that has not been reported yet. As on Linux, it is reported only once. */
  error: Error | null;
}

export class SimPageCache {
  boots = 1;
  mounts = 1;
  /** False to simulate a system that cannot identify its page cache. */
  isIdentified = true;
  table: SimTableFile | null = null;
  #files = 0;

  createTable(): SimTableFile {
    return (this.table = { id: ++this.#files, values: new Map(), unflushed: [], lsn: 0, isTorn: false, error: null });
  }

  /** Restarts the machine. As on Linux, the file system may get the same number as before. */
  reboot(): void {
    this.boots++;
    this.#lose(null);
  }

  /** Forcibly detaches the volume, and remounts it. */
  remount(): void {
    this.mounts++;
    this.#lose(null);
  }

  /** Fails to write some of the table's pages. The running process does not notice, because they remain cached for now. */
  failWriteBack(): void {
    this.#lose(Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO' }));
  }

  #lose(error: Error | null): void {
    if (this.table !== null) Object.assign(this.table, { isTorn: true, error });
  }
}
