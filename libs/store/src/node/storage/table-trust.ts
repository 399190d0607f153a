/**
 * Decides whether the live table can be reused after a crash. The table is not synced, so its file is intact only while the
 * operating system's page cache holds every write that has not reached the disk.
 *
 * A running node therefore records in the identity file a **mark** that identifies the page cache holding its table. The next
 * start reuses the table only if it finds the mark and sees the same page cache. Otherwise, the table is rebuilt from a
 * checkpoint, and the reason is taken from the identity file or from the comparison.
 *
 * - Opening the directory removes the mark, and only a completed recovery sets it. A partly loaded table is therefore never
 *   reused, nor is a table that crashes the process while it is being opened.
 * - Earlier releases do not maintain the table's LSN. They drop the mark, because they rewrite the identity file at every start.
 * - The kernel reports a failed write-back only once. The mark is therefore removed before the table is synced at a clean stop:
 *   the process could receive the error and be killed before it has recorded it.
 * - A storage failure deletes the table, because a failing disk may not accept a new identity file.
 * - A damaged table can also crash the process later, because LMDB does not validate its pages. The mark therefore lists recent
 *   crashes, and the table is rebuilt if there are too many.
 */
import type { Disk } from '../../ports/disk.js';
import type { OrderedTable, TableCache, TableFiles } from '../../ports/ordered-table.js';
import { markTable, type OpenedDirectory } from './data-directory.js';
import { rethrowViolation } from '../store-error.js';

/** The table is reused after at most this many crashes within CRASH_WINDOW_MS. */
const CRASHES_MAX = 3;
const CRASH_WINDOW_MS = 3_600_000;

export class TableTrust {
  /** The times of the recent starts that reused the table after a crash, in Unix milliseconds. */
  readonly #crashesAtMs: readonly number[];
  #isMarked = false;

  constructor(
    private readonly disk: Disk,
    private readonly tables: TableFiles,
    private readonly directory: Pick<OpenedDirectory, 'sameDirectory' | 'tableMark'>,
    private readonly wallMs: number,
  ) {
    // The clock may have been set back.
    this.#crashesAtMs = directory.tableMark?.crashesAtMs?.filter((atMs) => Math.abs(wallMs - atMs) < CRASH_WINDOW_MS) ?? [];
  }

  /** Returns the reason why the previous run's table must not be reused, or null. Call this before opening the table. */
  doubt(): string | null {
    const { sameDirectory, tableMark } = this.directory;
    if (!sameDirectory) return 'the directory is a copy';
    if (tableMark?.cache === undefined)
      return tableMark?.doubt ?? 'the previous run used an earlier release and did not stop cleanly';
    if (!this.tables.exists()) return 'the table is missing, possibly because of a storage failure';
    const cache = this.tables.cache();
    if (cache === null) return UNKNOWN_CACHE;
    return changeOf(tableMark.cache, cache) ?? (this.#crashesAtMs.length < CRASHES_MAX ? null : REPEATED_CRASHES);
  }

  /** Allows the next start to reuse the table, which must hold exactly the batches up to `lsn`. */
  grant(table: OrderedTable, lsn: number, isReusedAfterCrash: boolean): void {
    const crashesAtMs = isReusedAfterCrash ? [...this.#crashesAtMs, Math.floor(this.wallMs)] : [];
    try {
      table.apply([], lsn);
      const cache = this.tables.cache();
      this.#isMarked = cache !== null;
      markTable(this.disk, cache === null ? { doubt: UNKNOWN_CACHE } : { cache, crashesAtMs });
    } catch (error) {
      rethrowViolation(error);
      // The disk may be full. The node can still serve reads, and without the mark the next start uses a checkpoint.
    }
  }

  /** Call this after the table has moved to a new file. */
  renew(table: OrderedTable, lsn: number): void {
    if (this.#isMarked) this.grant(table, lsn, false);
  }

  /** Makes the next start rebuild the table, unless this run stops cleanly. */
  revoke(doubt: string): void {
    if (!this.#isMarked) return;
    this.#isMarked = false;
    try {
      markTable(this.disk, { doubt });
    } catch (error) {
      rethrowViolation(error);
      this.tables.discard();
    }
  }

  /** Makes the next start rebuild the table. Does not write to the disk, and the table remains readable. */
  storageFailed(): void {
    this.#isMarked = false;
    this.tables.discard();
  }
}

const UNKNOWN_CACHE =
  'the table cannot be verified on this system: that needs Linux, ext4 or XFS, and access to /proc, /sys/fs and /sys/class/block';
const REPEATED_CRASHES = `the process crashed more than ${CRASHES_MAX} times within an hour, possibly because of the table`;

function changeOf(before: TableCache, now: TableCache): string | null {
  if (now.boot !== before.boot) return 'the machine restarted, or the disk comes from another machine';
  if (now.mount !== before.mount) return 'the file system was remounted';
  if (now.file !== before.file) return 'another program replaced or changed the files';
  return null;
}
