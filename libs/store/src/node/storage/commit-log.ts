/**
 * The commit log makes writes durable. Batches are collected into a group, which is appended to the last segment and synced
 * before its batches are acknowledged. Meanwhile, new batches collect in the next group, so the slower the disk, the more writes
 * share a sync (group commit; Gawlick and Kinkade, 1985). Only one group is in flight at a time, so a power failure can tear only
 * the last group, which has not been acknowledged.
 *
 * Batches for a `periodic` table are acknowledged once they reach the operating system. They become durable at the next sync,
 * which is triggered by a `commit` batch, a full segment or a timer. A power failure can therefore tear several groups at the end
 * of the log. Periodic groups collect batches for a few milliseconds. Writing one group per batch would cost more than is saved
 * by skipping the syncs.
 *
 * A full disk only delays the log, like a stalled one. What it took of the group in flight is cut off, and the whole group is written
 * again until it fits. If a sync found no space, so are the periodic groups since the last successful sync. All zones can fill up
 * together, so getting out must not need a restart.
 *
 * After any other failed append or sync, the log stops permanently, and all pending and later batches fail. The state of the disk is then
 * unknown. A retry would falsely report success, because the kernel marks the pages clean after an error (fsyncgate).
 */
import { assert, TriptychError } from '@app/contracts';
import {
  decodeGroup,
  encodeFileHeader,
  FILE_HEADER_BYTES,
  GroupWriter,
  type Mutation,
  type WriteBatch,
} from '../../core/codec/log-record.js';
import type { Cancel, Clock } from '@app/time';
import type { Durability } from '../../ports/storage-engine.js';
import { type Disk, isNoSpace, type Settled } from '../../ports/disk.js';
import { rethrowViolation } from '../store-error.js';

export interface Segment {
  readonly name: string;
  readonly firstLsn: number;
  sizeBytes: number;
}

export interface CommitLogOptions {
  readonly disk: Disk;
  readonly segments: readonly Segment[];
  readonly durableLsn: number;
  readonly segmentBytes: number;
  readonly periodicSyncMs: number;
  readonly after: Clock['after'];
  readonly groupBytes: number;
  readonly wallMs: () => number;
  readonly atIterationEnd: (task: () => void) => void;
  /** Called with each durable group before its batches are settled. If it throws ENOSPC, it is called again later. Any other error fails the log. */
  readonly onDurable: (mutations: readonly Mutation[], byteLength: number) => void;
  readonly onFailure: (error: TriptychError) => void;
  /** Called when the log begins and ceases to wait for disk space. */
  readonly onFull?: (isFull: boolean) => void;
}

const UNSYNCED_GROUP_EVERY_MS = 5;
const FULL_RETRY_MS = 100;

interface PendingGroup {
  readonly writer: GroupWriter;
  readonly applied: (() => void)[];
  readonly settled: Settled[];
  needsSync: boolean;
}

export function segmentName(firstLsn: number): string {
  return `log-${String(firstLsn).padStart(16, '0')}`;
}

export class CommitLog {
  readonly #segments: Segment[];
  /** Null before the first group of this run, and after a group has filled the segment. */
  #current: Segment | null = null;
  #isSegmentDone = false;
  #durableLsn: number;
  /** LSN of the last settled batch. Exceeds #durableLsn while periodic batches are waiting for a sync. */
  #settledLsn: number;
  #appendedLsn: number;
  #inFlight: PendingGroup | null = null;
  readonly #queued: PendingGroup[] = [];
  #spare: PendingGroup | null = null;
  #isFlushScheduled = false;
  #cancelFlushDelay: Cancel | null = null;
  #failure: TriptychError | null = null;
  #onDrained: (() => void) | null = null;
  #cancelSync: Cancel | null = null;
  /** Set from the first lack of space until the group in flight is settled. */
  #cancelRetry: Cancel | null = null;
  /** Copies of the groups that are settled but not durable. They are at the end of the last segment. */
  readonly #unsynced: { readonly lastLsn: number; readonly bytes: Uint8Array }[] = [];
  /** The error of a sync that found no space. No later sync counts until the unsynced groups have been written again. */
  #doubt: Error | undefined;
  readonly #onSynced: (() => void)[] = [];
  syncs = 0;
  #totalBytes = 0;

  constructor(private readonly options: CommitLogOptions) {
    this.#segments = [...options.segments];
    this.#durableLsn = options.durableLsn;
    this.#settledLsn = options.durableLsn;
    this.#appendedLsn = options.durableLsn;
    for (const { sizeBytes } of this.#segments) this.#totalBytes += sizeBytes;
  }

  get durableLsn(): number {
    return this.#durableLsn;
  }

  get settledLsn(): number {
    return this.#settledLsn;
  }

  /** The log holds no batch up to this LSN. */
  get trimmedLsn(): number {
    return (this.#segments[0]?.firstLsn ?? 1) - 1;
  }

  get pendingBatches(): number {
    return this.#appendedLsn - this.#settledLsn;
  }

  get sizeBytes(): number {
    return this.#totalBytes;
  }

  get closedSegments(): readonly string[] {
    // The last segment may be full while its last group is still in flight.
    const isLastOpen = this.#current !== null || this.#inFlight !== null;
    return this.#segments.slice(0, isLastOpen ? -1 : undefined).map(({ name }) => name);
  }

  /** Returns the number of segments that start after the given LSN. */
  segmentCountAfter(lsn: number): number {
    return this.#segments.length - 1 - this.#segments.findLastIndex(({ firstLsn }) => firstLsn <= lsn);
  }

  /**
   * Appends a copy of the batch.
   * @param settled called once the batch is durable and `onDurable` has run, or on failure. A `periodic` batch settles once it
   *   reaches the operating system, unless its group needs a sync.
   * @param applied called before any batch of the same group is settled; not called on failure
   */
  append(batch: WriteBatch, settled: Settled, durability: Durability = 'commit', applied?: () => void): void {
    const failure = this.#failure;
    if (failure !== null) return this.options.atIterationEnd(() => settled(failure));
    const group = this.#groupWithRoom();
    group.writer.add(batch);
    group.settled.push(settled);
    if (applied !== undefined) group.applied.push(applied);
    if (durability === 'commit') group.needsSync = true;
    this.#appendedLsn++;
    this.#scheduleFlush();
  }

  /** Makes the next group start a new segment, so that the existing segments can later be trimmed without losing newer groups. */
  endSegment(): void {
    this.#isSegmentDone = true;
  }

  /**
   * Closes the current segment once all settled batches are durable, and calls `closed` with the segment's name. If the log
   * fails, `closed` is never called.
   */
  closeSegment(closed: (name: string) => void): void {
    const close = (): void => {
      if (this.#inFlight !== null) return void this.#onSynced.push(close); // runs again once that group is settled
      this.#current = null;
      closed(this.#segments.at(-1)!.name);
    };
    this.whenSynced(close);
  }

  trim(lsn: number): void {
    while (this.#segments.length > 1 && this.#segments[1]!.firstLsn <= lsn + 1) {
      const { name, sizeBytes } = this.#segments.shift()!;
      this.#totalBytes -= sizeBytes;
      // If the deletion fails or a power failure undoes it, a later run deletes the segment.
      this.options.disk.remove(name);
    }
  }

  /** Calls `synced` once all batches settled so far are durable. Never calls it if the log fails first. */
  whenSynced(synced: () => void): void {
    if (this.#durableLsn === this.#settledLsn) return synced();
    this.#onSynced.push(synced);
    this.#syncNow();
  }

  drain(drained: () => void): void {
    this.#onDrained = drained;
    if (this.#inFlight === null && this.#queued.length === 0) this.#reportDrained();
  }

  fail(cause: unknown): void {
    if (this.#failure !== null) return;
    const message = cause instanceof Error ? cause.message : String(cause);
    this.#failure = new TriptychError('STORE_FAILED', `storage failed and needs a restart to recover: ${message}`, {}, { cause });
    this.options.onFailure(this.#failure);
    this.#cancelSync?.();
    this.#cancelFlushDelay?.();
    this.#cancelRetry?.();
    this.#onSynced.length = 0;
    const pending = this.#inFlight === null ? [...this.#queued] : [this.#inFlight, ...this.#queued];
    this.#inFlight = null;
    this.#queued.length = 0;
    for (const { settled } of pending) for (const settle of settled) settle(this.#failure);
    this.#reportDrained();
  }

  #groupWithRoom(): PendingGroup {
    const last = this.#queued.at(-1);
    if (last !== undefined && last.writer.byteLength < this.options.groupBytes) return last;
    const group = this.#spare ?? { writer: new GroupWriter(), applied: [], settled: [], needsSync: false };
    assert(group.settled.length === 0 && group.applied.length === 0, 'a reused log group has no callers left');
    this.#spare = null;
    group.needsSync = false;
    group.writer.open(this.#appendedLsn + 1, this.options.wallMs());
    this.#queued.push(group);
    return group;
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#inFlight !== null || this.#queued.length === 0) return;
    const [first, second] = this.#queued;
    if (this.#cancelFlushDelay !== null && !first!.needsSync && second === undefined) return;
    this.#isFlushScheduled = true;
    this.options.atIterationEnd(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const group = this.#queued.shift();
    if (group === undefined) return;
    assert(this.#inFlight === null, 'only one log group is in flight');
    assert(this.#failure === null, 'a failed log writes nothing');
    assert(group.settled.length === group.writer.batchCount, 'each batch of a log group has one caller');
    this.#inFlight = group;
    const { segmentBytes } = this.options;
    const bytes = group.writer.finish();
    // A closed segment must be fully durable, so a segment with unsynced batches stays open.
    if (this.#isSegmentDone && this.#durableLsn === this.#settledLsn) this.#current = null;
    this.#isSegmentDone = false;
    const offset = this.#current?.sizeBytes ?? 0;
    const segment = this.#current ?? this.#beginSegment();
    segment.sizeBytes += bytes.length;
    this.#totalBytes += bytes.length;
    const isFull = segment.sizeBytes >= segmentBytes;
    if (isFull) this.#current = null;
    const isSynced = group.needsSync || isFull;
    this.#write(group, bytes, segment, offset, isSynced);
  }

  /**
   * @param offset the size of the segment's file before this write
   * @param isRewrite whether the unsynced groups have been cut off too, and must be written first
   */
  #write(group: PendingGroup, bytes: Uint8Array, segment: Segment, offset: number, isSynced: boolean, isRewrite = false): void {
    const { disk } = this.options;
    let appendError: Error | undefined;
    const appended: Settled = (error) => (appendError ??= error);
    const settle: Settled = (lastError) => {
      if (this.#failure !== null) return;
      const error = appendError ?? lastError ?? (isRewrite ? undefined : this.#doubt);
      if (error === undefined) {
        this.#doubt = undefined;
        return this.#settle(group, bytes, isSynced);
      }
      if (!isNoSpace(error) || !isNoSpace(lastError ?? error) || disk.truncate === undefined) return this.fail(error);
      if (isSynced) this.#doubt ??= lastError;
      const rewrites = this.#doubt !== undefined;
      const keptBytes = rewrites && !isRewrite ? this.#durablePartOf(offset) : offset;
      disk.truncate(segment.name, keptBytes, (failure) => {
        if (failure !== undefined) this.fail(failure);
        else this.#awaitSpace(error, () => this.#write(group, bytes, segment, keptBytes, isSynced || rewrites, rewrites));
      });
    };
    if (offset === 0) disk.append(segment.name, encodeFileHeader('log', segment.firstLsn), appended);
    if (isRewrite) for (const earlier of this.#unsynced) disk.append(segment.name, earlier.bytes, appended);
    if (!isSynced) {
      this.#delayNextFlush();
      return disk.append(segment.name, bytes, settle);
    }
    disk.append(segment.name, bytes, appended);
    disk.sync(segment.name, settle);
  }

  /** The header of a segment becomes durable together with its first group. */
  #durablePartOf(settledBytes: number): number {
    const sizeBytes = this.#unsynced.reduce((left, { bytes }) => left - bytes.length, settledBytes);
    return sizeBytes > FILE_HEADER_BYTES ? sizeBytes : 0;
  }

  #awaitSpace(error: unknown, retry: () => void): void {
    if (this.#failure !== null) return;
    this.options.onFull?.(true);
    if (this.#onDrained !== null) return this.fail(error);
    this.#cancelRetry = this.options.after(FULL_RETRY_MS, retry);
  }

  #delayNextFlush(): void {
    this.#cancelFlushDelay?.();
    this.#cancelFlushDelay = this.options.after(UNSYNCED_GROUP_EVERY_MS, () => {
      this.#cancelFlushDelay = null;
      this.#scheduleFlush();
    });
  }

  /**
   * Syncs the batches that were settled without a sync. They are all in the current segment, because closing a segment syncs it.
   */
  #syncNow(): void {
    this.#cancelSync?.();
    this.#cancelSync = null;
    const segment = this.#current;
    const lsn = this.#settledLsn;
    if (segment === null || lsn === this.#durableLsn || this.#failure !== null || this.#doubt !== undefined) return;
    this.options.disk.sync(segment.name, (error) => {
      if (this.#failure !== null) return;
      if (error !== undefined && !isNoSpace(error)) return this.fail(error);
      if (this.#doubt !== undefined) return;
      this.#doubt = error;
      // The next group rewrites the unsynced ones, so there must be one.
      if (error !== undefined) return this.append([], () => {});
      this.syncs++;
      this.#syncedThrough(lsn);
    });
  }

  #syncedThrough(lsn: number): void {
    assert(lsn <= this.#settledLsn, 'a sync covers only settled batches');
    this.#durableLsn = Math.max(this.#durableLsn, lsn);
    this.#unsynced.splice(0, this.#unsynced.findLastIndex(({ lastLsn }) => lastLsn <= lsn) + 1);
    if (this.#durableLsn < this.#settledLsn) {
      if (this.#onSynced.length > 0) this.#syncNow();
      else this.#cancelSync ??= this.options.after(this.options.periodicSyncMs, () => this.#syncNow());
      return;
    }
    this.#cancelSync?.();
    this.#cancelSync = null;
    for (const synced of this.#onSynced.splice(0)) synced();
  }

  #beginSegment(): Segment {
    assert(this.#durableLsn === this.#settledLsn, 'a segment is durable before the next one begins');
    const firstLsn = this.#settledLsn + 1;
    const segment = { name: segmentName(firstLsn), firstLsn, sizeBytes: FILE_HEADER_BYTES };
    // Recovery leaves an empty file with this name if the previous run wrote nothing.
    if (this.#segments.at(-1)?.name === segment.name) this.#segments.pop();
    this.#segments.push(segment);
    this.#current = segment;
    this.#totalBytes += FILE_HEADER_BYTES;
    return segment;
  }

  #settle(group: PendingGroup, bytes: Uint8Array, isSynced: boolean): void {
    assert(this.#inFlight === group, 'only the log group in flight is settled');
    const durable = decodeGroup(bytes, 0);
    assert(durable !== null, 'a group in flight was changed in memory');
    assert(durable.firstLsn === this.#settledLsn + 1, 'log groups are settled in order and without gaps');
    this.#settledLsn += group.writer.batchCount;
    assert(this.#settledLsn <= this.#appendedLsn, 'only appended batches are settled');
    if (isSynced) {
      this.syncs++;
      this.#durableLsn = this.#settledLsn;
    }
    try {
      this.options.onDurable(durable.mutations, bytes.length);
    } catch (error) {
      rethrowViolation(error);
      if (!isNoSpace(error)) return this.fail(error);
      // A checkpoint and a flush both take `settledLsn` for the last batch in the table.
      this.#settledLsn -= group.writer.batchCount;
      this.#durableLsn = Math.min(this.#durableLsn, this.#settledLsn);
      if (isSynced) this.syncs--;
      return this.#awaitSpace(error, () => this.#settle(group, bytes, isSynced));
    }
    if (this.#cancelRetry !== null) {
      this.#cancelRetry = null;
      this.options.onFull?.(false);
    }
    if (isSynced) this.#unsynced.length = 0;
    else this.#unsynced.push({ lastLsn: this.#settledLsn, bytes: new Uint8Array(bytes) });
    this.#inFlight = null;
    for (const apply of group.applied) apply();
    for (const settle of group.settled) settle();
    group.applied.length = group.settled.length = 0;
    if (group.writer.byteLength <= this.options.groupBytes) this.#spare = group;
    if (!isSynced || this.#cancelSync !== null || this.#onSynced.length > 0) this.#syncedThrough(this.#durableLsn);
    this.#scheduleFlush();
    if (this.#queued.length === 0) this.#reportDrained();
  }

  #reportDrained(): void {
    if (this.#onDrained === null) return;
    if (this.#failure === null && this.#durableLsn < this.#settledLsn) return this.whenSynced(() => this.#reportDrained());
    assert(this.#inFlight === null && this.#queued.length === 0, 'a drained log has no batch left to write');
    const drained = this.#onDrained;
    this.#onDrained = null;
    drained();
  }
}
