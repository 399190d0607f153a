/**
 * Schedules checkpoints, which bound the size of the log and the recovery time. The table's own file is not synced, so it is
 * rebuilt from a checkpoint after a power loss (table-recovery.ts).
 *
 * The log is trimmed only after a checkpoint has been fully written, synced and read back. Two checkpoints are kept, along with
 * the log since the older one, so recovery still works if the newer one is corrupt. If there is no room to write a third
 * checkpoint, the log could not be trimmed and would fill the disk. In that case, the newer checkpoint is verified again and the
 * older one is deleted.
 *
 * A checkpoint is due when the log has grown by a fraction of the last checkpoint's size, and by at least `minLogBytes`. This
 * keeps the cost per write independent of the data size. The fraction applies to the uncompressed size; using the file size would
 * make checkpoints three to four times as frequent. When disk space is low, the threshold drops to a quarter of its normal value,
 * because only a checkpoint can shorten the log. A clean stop takes no checkpoint. It syncs the live table instead, because that
 * writes only what has changed.
 */
import { assert } from '@app/contracts';
import { type Disk, isUnreadable, type ReadableFiles } from '../../ports/disk.js';
import { CheckpointWriter, hasRoomFor, readCheckpoint, readCheckpointEnd, type CheckpointSource } from './checkpoint-file.js';
import type { CommitLog } from './commit-log.js';
import { rethrowViolation } from '../store-error.js';

const KEPT_COUNT = 2;
/** After a failure, or when disk space is low, a checkpoint is due after this fraction of the normal interval. */
const EARLY_SHARE = 1 / 4;
/** A checkpoint should end before the log has grown by this fraction of the interval. It then no longer yields to clients. */
const ALLOWANCE_SHARE = 1 / 2;
const RESERVE_MAX_BYTES = 64 * 1024 * 1024;

export interface Checkpoint {
  readonly name: string;
  readonly lsn: number;
  /** Uncompressed size. */
  readonly groupBytes: number;
}

export interface CheckpointPolicy {
  readonly minLogBytes: number;
  /**
   * Log growth between checkpoints, as a fraction of the last checkpoint's uncompressed size. `minLogBytes` is the lower bound.
   */
  readonly sizeShare: number;
  readonly pieceBytes: number;
}

const NAME = /^checkpoint-(\d{16})$/;
export const checkpointName = (lsn: number): string => `checkpoint-${String(lsn).padStart(16, '0')}`;

/**
 * Lists complete checkpoints, newest first. A file whose end is unreadable is included too, so that recovery tries to load it.
 */
export function listCheckpoints(disk: ReadableFiles): Checkpoint[] {
  const checkpoints: Checkpoint[] = [];
  for (const name of disk.list()) {
    const digits = NAME.exec(name)?.[1];
    if (digits === undefined) continue;
    const groupBytes = readableBytesOf(disk, name);
    if (groupBytes !== null) checkpoints.push({ name, lsn: Number(digits), groupBytes });
  }
  return checkpoints.sort((a, b) => b.lsn - a.lsn);
}

/**
 * Deletes incomplete and rejected checkpoints. Call this only after a successful recovery, so that a directory that cannot be
 * recovered is left untouched.
 */
export function removeOtherCheckpoints(disk: Disk, kept: readonly Checkpoint[]): void {
  for (const name of disk.list()) if (NAME.test(name) && !kept.some((checkpoint) => checkpoint.name === name)) disk.remove(name);
}

function readableBytesOf(disk: ReadableFiles, name: string): number | null {
  try {
    return readCheckpointEnd(disk, name)?.groupBytes ?? null;
  } catch (error) {
    if (isUnreadable(error)) return 0;
    throw error;
  }
}

export class Checkpoints {
  taken = 0;
  failures = 0;
  isFailing = false;
  /** The most space that a checkpoint leaves for the log. */
  spareBytes = RESERVE_MAX_BYTES;
  /** Log growth that does not count towards the next checkpoint. */
  deferredBytes = 0;
  #grownBytes: number;
  #dueAtBytes = 0;
  /** Free space is next checked when the log growth reaches this value. */
  #lookAtBytes = 0;
  #stopRunning: (() => void) | null = null;

  /**
   * @param kept the checkpoints available for recovery, newest first
   * @param backlogBytes size of the log since the newest checkpoint
   */
  constructor(
    private readonly source: Omit<CheckpointSource, 'name' | 'pieceBytes' | 'reserveBytes'>,
    private readonly log: CommitLog,
    private readonly policy: CheckpointPolicy,
    private kept: readonly Checkpoint[],
    backlogBytes: number,
  ) {
    this.#grownBytes = backlogBytes;
    this.#scheduleAfter(0);
  }

  get newestLsn(): number {
    return this.kept[0]?.lsn ?? 0;
  }

  get oldestLsn(): number {
    return this.kept.at(-1)?.lsn ?? 0;
  }

  get isBusy(): boolean {
    return this.#stopRunning !== null;
  }

  /** At most this much is freed by `keepOnlyNewest`. */
  get redundantBytes(): number {
    return this.kept.slice(1).reduce((sum, { name }) => sum + this.source.disk.sizeBytes(name), this.log.sizeBytes);
  }

  get names(): readonly string[] {
    return this.kept.map(({ name }) => name);
  }

  /** Starts a checkpoint unless one is running. If nothing has been written since the last one, waits for the next batch. */
  take(): void {
    if (this.#dueAtBytes !== Infinity) this.#dueAtBytes = -Infinity;
    this.logGrew(0);
  }

  /** Called with the size of each durable log group once it has been applied to the table. Starts a checkpoint if one is due. */
  logGrew(byteCount: number): void {
    this.#grownBytes += byteCount;
    if (this.#stopRunning !== null || !this.#isDue()) return;
    const lsn = this.source.durableLsn();
    if (lsn !== this.newestLsn) this.#write(lsn); // the same LSN would overwrite the newest checkpoint and evict the older one
  }

  #isDue(): boolean {
    if (this.#grownBytes >= this.#dueAtBytes + this.deferredBytes) return true;
    if (this.#grownBytes < this.#lookAtBytes) return false;
    this.#lookAtBytes = this.#grownBytes + this.#reserveBytes / 8;
    // Twice the reserve, because the log grows while the checkpoint is written. Deferred growth is new data, which the
    // newest checkpoint lacks. Once the next one no longer fits, the log can never be trimmed.
    return !hasRoomFor(this.source.disk, this.#newestBytes + this.deferredBytes + 2 * this.#reserveBytes);
  }

  #write(lsn: number): void {
    assert(this.#stopRunning === null, 'only one checkpoint is written at a time');
    const name = checkpointName(lsn);
    const beganAtBytes = this.#grownBytes;
    const expectedBytes = this.#newestBytes + this.deferredBytes;
    this.deferredBytes = 0;
    const failed = (hasRoom: boolean): void => {
      this.failures++;
      this.#scheduleAfter(beganAtBytes);
      this.#dueAtBytes = this.#lookAtBytes;
      this.isFailing = true;
      if (!hasRoom && this.kept.length > 1) this.keepOnlyNewest(() => this.take());
    };
    // Require room for a file as large as the newest checkpoint, so that checkpointing cannot use up the space that the log
    // needs. The new file's size cannot be predicted from the log growth, which includes overwrites. The writer therefore aborts
    // if it runs out of room.
    const reserveBytes = this.#reserveBytes;
    const fileBytes = Math.min(this.#newestBytes, this.source.table.usedBytes ?? Infinity);
    if (!hasRoomFor(this.source.disk, fileBytes + reserveBytes)) return failed(false);
    this.log.endSegment();
    const allowedBytes = this.#intervalBytes * ALLOWANCE_SHARE;
    const canWait = hasRoomFor(this.source.disk, expectedBytes + 2 * (reserveBytes + allowedBytes));
    const lag = (): number => (canWait ? (this.#grownBytes - beganAtBytes) / allowedBytes : 1);
    const stopWatching = this.source.scheduler().watchLag('checkpoint', lag);
    const writer = new CheckpointWriter(
      { ...this.source, name, pieceBytes: this.policy.pieceBytes, reserveBytes },
      (error, groupBytes) => {
        stopWatching();
        this.#stopRunning = null;
        if (error === undefined) {
          this.#retain({ name, lsn, groupBytes });
          this.#scheduleAfter(beganAtBytes);
        } else {
          const hasRoom = hasRoomFor(this.source.disk, reserveBytes);
          this.source.disk.remove(name);
          failed(hasRoom);
        }
      },
    );
    this.#stopRunning = () => {
      stopWatching();
      writer.stop();
      this.source.disk.remove(name);
    };
  }

  /** Cancels any running checkpoint and deletes its file. */
  stop(): void {
    this.#dueAtBytes = this.#lookAtBytes = Infinity;
    this.#stopRunning?.();
  }

  /** Verifies the newest checkpoint, and deletes the checkpoints and the log before it. Calls `done` only if it has. */
  keepOnlyNewest(done: () => void = () => {}): void {
    assert(this.#stopRunning === null, 'no checkpoint is deleted to make room while another is written');
    const [newest, older, ...oldest] = this.kept;
    if (newest === undefined) return;
    const reading = readCheckpoint(this.source, newest.name, () => {});
    let isStopped = false;
    this.#stopRunning = () => (isStopped = true);
    const readOn = (): void => {
      if (isStopped) return;
      try {
        if (!reading.next().done) return this.source.atIterationEnd(readOn);
      } catch (error) {
        rethrowViolation(error);
        this.#stopRunning = null; // the newest checkpoint is damaged, so keep the older one
        return;
      }
      this.kept = [newest];
      this.log.trim(newest.lsn);
      for (const { name } of oldest) this.source.disk.remove(name);
      const removed = (): void => {
        this.#stopRunning = null;
        done();
      };
      if (older === undefined) removed();
      else this.source.disk.remove(older.name, removed);
    };
    if (this.taken > 0) return this.source.atIterationEnd(readOn);
    // An earlier run wrote the file, and may have been killed before syncing it.
    this.source.disk.sync(newest.name, (error) => (error === undefined ? readOn() : this.log.fail(error)));
  }

  #retain(checkpoint: Checkpoint): void {
    assert(checkpoint.lsn <= this.log.durableLsn, 'a checkpoint is not ahead of the durable log');
    assert(checkpoint.lsn !== this.newestLsn, 'a checkpoint does not overwrite the newest one');
    const all = [checkpoint, ...this.kept];
    this.kept = all.slice(0, KEPT_COUNT);
    for (const { name } of all.slice(KEPT_COUNT)) this.source.disk.remove(name);
    this.log.trim(this.kept.length === KEPT_COUNT ? this.kept[KEPT_COUNT - 1]!.lsn : 0);
    this.taken++;
    this.isFailing = false;
  }

  #scheduleAfter(beganAtBytes: number): void {
    const intervalBytes = this.#intervalBytes;
    this.#dueAtBytes = beganAtBytes + intervalBytes;
    this.#lookAtBytes = beganAtBytes + intervalBytes * EARLY_SHARE;
  }

  get #intervalBytes(): number {
    return Math.max(this.policy.minLogBytes, this.policy.sizeShare * (this.kept[0]?.groupBytes ?? 0));
  }

  get #reserveBytes(): number {
    return Math.min(this.policy.minLogBytes, this.spareBytes);
  }

  get #newestBytes(): number {
    const [newest] = this.kept;
    return newest === undefined ? 0 : this.source.disk.sizeBytes(newest.name);
  }
}
