/**
 * Checkpoints bound the length of the log and the time of a recovery. The table's own file is written without sync, so it is never trusted
 * after an unclean stop.
 *
 * A checkpoint is written up to its end mark, synced and read back; only then is the log trimmed. Two checkpoints are kept, and the log
 * since the older one, so that if the newest is rotten the other leads to the same state. If the disk has no room for a third, the older
 * one is removed first, after the newest was verified again: without a new checkpoint the log would fill the disk.
 *
 * A checkpoint is due when the log has grown by a share of what the last one holds (at least `minLogBytes`), so its cost per write does not
 * depend on the amount of data. The share is of the uncompressed size: by file size, checkpoints would come three to four times as often.
 * On a disk that is short of room, a quarter of that is enough, because only a checkpoint shortens the log. None is taken at a clean stop: the
 * live table is synced instead, which costs only what changed.
 */
import { type Disk, isUnreadable, type ReadableFiles } from '../../ports/disk.js';
import { CheckpointWriter, hasRoomFor, readCheckpoint, readCheckpointEnd, type CheckpointSource } from './checkpoint-file.js';
import type { CommitLog } from './commit-log.js';

const KEPT_COUNT = 2;
/** Share of the interval after which the next checkpoint may be taken early: after a failure, or on a disk that is short of room. */
const EARLY_SHARE = 1 / 4;
const RESERVE_MAX_BYTES = 64 * 1024 * 1024;

export interface Checkpoint {
  readonly name: string;
  readonly lsn: number;
  /** Before compression. */
  readonly groupBytes: number;
}

export interface CheckpointPolicy {
  readonly minLogBytes: number;
  /** Growth of the log between two, as a share of the last one's uncompressed size, if that is more than `minLogBytes`. */
  readonly sizeShare: number;
  readonly pieceBytes: number;
}

const NAME = /^checkpoint-(\d{16})$/;

/** All complete checkpoints, newest first. Includes files whose end cannot be read: recovery finds out whether they are usable. */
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

/** Removes interrupted and refused checkpoints. Only after a successful recovery, since a failed directory is set aside as it is. */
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
  #grownBytes: number;
  #dueAtBytes = 0;
  /** When to look at the free space next. */
  #lookAtBytes = 0;
  #stopRunning: (() => void) | null = null;

  /** @param kept the checkpoints for the next recovery, newest first   @param backlogBytes size of the log since the newest */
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

  get names(): readonly string[] {
    return this.kept.map(({ name }) => name);
  }

  /** Takes a checkpoint now, unless one is running; if nothing was written since the newest, with the next batch. */
  take(): void {
    if (this.#dueAtBytes !== Infinity) this.#dueAtBytes = 0;
    this.logGrew(0);
  }

  /** Called with the size of each durable group of the log, once the table has it. Takes a checkpoint when one is due. */
  logGrew(byteCount: number): void {
    this.#grownBytes += byteCount;
    if (this.#stopRunning !== null || !this.#isDue()) return;
    const lsn = this.source.durableLsn();
    if (lsn !== this.newestLsn) this.#write(lsn); // or it would overwrite the newest and evict the older one
  }

  #isDue(): boolean {
    if (this.#grownBytes >= this.#dueAtBytes) return true;
    if (this.#grownBytes < this.#lookAtBytes) return false;
    this.#lookAtBytes = this.#grownBytes + this.#reserveBytes / 8;
    // Twice the reserve, because the log grows while the checkpoint is written.
    return !hasRoomFor(this.source.disk, this.#newestBytes + 2 * this.#reserveBytes);
  }

  #write(lsn: number): void {
    const name = `checkpoint-${String(lsn).padStart(16, '0')}`;
    const beganAtBytes = this.#grownBytes;
    const failed = (hasRoom: boolean): void => {
      this.failures++;
      this.#scheduleAfter(beganAtBytes);
      this.#dueAtBytes = this.#lookAtBytes;
      if (!hasRoom) this.#makeRoom();
    };
    // Require room for a file as large as the newest, or the checkpoint would take the log's last space and stop this node's writes. How
    // much larger the new one will be is unknown (the log also counts overwritten records), so the writer gives up if it is too large.
    const reserveBytes = this.#reserveBytes;
    if (!hasRoomFor(this.source.disk, this.#newestBytes + reserveBytes)) return failed(false);
    this.log.endSegment();
    const writer = new CheckpointWriter(
      { ...this.source, name, pieceBytes: this.policy.pieceBytes, reserveBytes },
      (error, groupBytes) => {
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
      writer.stop();
      this.source.disk.remove(name);
    };
  }

  /** A running checkpoint is cancelled and its file removed. */
  stop(): void {
    this.#dueAtBytes = this.#lookAtBytes = Infinity;
    this.#stopRunning?.();
  }

  #makeRoom(): void {
    const [newest, older, ...oldest] = this.kept;
    if (newest === undefined || older === undefined) return;
    const reading = readCheckpoint(this.source, newest.name, () => {});
    let isStopped = false;
    this.#stopRunning = () => (isStopped = true);
    const readOn = (): void => {
      if (isStopped) return;
      try {
        if (!reading.next().done) return this.source.atTurnEnd(readOn);
      } catch {
        this.#stopRunning = null; // a recovery would need the older one
        return;
      }
      this.kept = [newest];
      this.log.trim(newest.lsn);
      for (const { name } of oldest) this.source.disk.remove(name);
      this.source.disk.remove(older.name, () => {
        this.#stopRunning = null;
        this.take();
      });
    };
    this.source.atTurnEnd(readOn);
  }

  #retain(checkpoint: Checkpoint): void {
    const all = [checkpoint, ...this.kept];
    this.kept = all.slice(0, KEPT_COUNT);
    for (const { name } of all.slice(KEPT_COUNT)) this.source.disk.remove(name);
    this.log.trim(this.kept.length === KEPT_COUNT ? this.kept[KEPT_COUNT - 1]!.lsn : 0);
    this.taken++;
  }

  #scheduleAfter(beganAtBytes: number): void {
    const intervalBytes = Math.max(this.policy.minLogBytes, this.policy.sizeShare * (this.kept[0]?.groupBytes ?? 0));
    this.#dueAtBytes = beganAtBytes + intervalBytes;
    this.#lookAtBytes = beganAtBytes + intervalBytes * EARLY_SHARE;
  }

  get #reserveBytes(): number {
    return Math.min(this.policy.minLogBytes, RESERVE_MAX_BYTES);
  }

  get #newestBytes(): number {
    const [newest] = this.kept;
    return newest === undefined ? 0 : this.source.disk.sizeBytes(newest.name);
  }
}
