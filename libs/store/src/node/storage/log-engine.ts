/**
 * The storage engine: a commit log in front of an ordered table. Once the log is synced, a write is applied to the table (without
 * syncing the table) and acknowledged. Reads use only the table, so they return only durable data and can ignore writes in
 * flight.
 *
 * The trade-off is that every write goes to disk twice, and that recovery from a power loss must load a checkpoint and replay the
 * log (table-recovery.ts). Two alternatives were rejected. Syncing the table for each group doubled the measured cost of a write,
 * and a memtable with sorted files would need compaction.
 */
import type { Clock } from '@app/time';
import { assert, TriptychError } from '@app/contracts';
import { unseal, type Mutation, type WriteBatch } from '../../core/codec/log-record.js';
import type { Compressor } from '../../ports/compressor.js';
import { type Disk, isNoSpace, type Settled } from '../../ports/disk.js';
import type { OrderedTable, TableFiles } from '../../ports/ordered-table.js';
import type { Prefetcher } from '../../ports/prefetcher.js';
import {
  MAX_KEY_BYTES,
  MAX_VALUE_BYTES,
  type Durability,
  type EngineStats,
  type FileDamage,
  type KeyRange,
  type Recovery,
  type StorageEngine,
} from '../../ports/storage-engine.js';
import { Checkpoints, listCheckpoints, removeOtherCheckpoints, type CheckpointPolicy } from './checkpoints.js';
import { CommitLog, type Segment } from './commit-log.js';
import { Compaction } from './compaction.js';
import { FORMAT_WITH_FEATURES, markCleanStop, openDirectory, raiseFormat, type DirectoryOwner } from './data-directory.js';
import { checkFiles } from './file-check.js';
import { listSegments } from './log-recovery.js';
import { consumeStopNote, writeStopNote } from './stop-note.js';
import { recoverTable, type RecoveredTable } from './table-recovery.js';
import { TableTrust } from './table-trust.js';
import { rethrowViolation } from '../store-error.js';
import type { Scheduler } from '../../ports/scheduler.js';
import { BackgroundScheduler } from '../background/background-scheduler.js';

export interface EngineSettings {
  readonly segmentBytes: number;
  readonly groupBytes: number;
  /** At most 10 s. */
  readonly periodicSyncMs: number;
  /** Whether any table is periodic. If so, recovery may truncate the last segment at any torn group, and reports that it did. */
  readonly cutsTail: boolean;
  readonly checkpoint: Partial<CheckpointPolicy>;
}

export const DEFAULT_SETTINGS = {
  segmentBytes: 16 * 1024 * 1024,
  groupBytes: 1024 * 1024,
  periodicSyncMs: 10_000,
  cutsTail: false,
  checkpoint: { minLogBytes: 64 * 1024 * 1024, sizeShare: 1 / 2, pieceBytes: 64 * 1024 },
} as const satisfies EngineSettings;

export interface EngineOptions extends DirectoryOwner {
  readonly disk: Disk;
  readonly tables: TableFiles;
  readonly compressor: Compressor;
  readonly clock: Clock;
  readonly atIterationEnd: (task: () => void) => void;
  readonly settings?: Partial<EngineSettings>;
}

export interface OpenedEngine {
  readonly engine: StorageEngine;
  readonly recovery: Recovery;
}

/**
 * Each backup closes a segment, however small. A checkpoint is taken once this many segments have accumulated since the last
 * checkpoint.
 */
const SEGMENTS_MAX = 1_000;
/** By then, the write that made a flush due has ended on every replica. Under a heavy load, more writes also share the flush. */
const FLUSH_AFTER_MS = 20;

/**
 * Opens a data directory, recovering it if the last stop was unclean.
 * @throws TriptychError STORE_FAILED if the directory does not belong to this node
 * @throws TriptychError STORE_RECORD_CORRUPT if acknowledged writes may be missing. The caller should move the directory aside
 *   and rebuild it from the other replicas.
 */
export function openLogEngine(options: EngineOptions): OpenedEngine {
  const { disk, settings } = options;
  const cutsTail = settings?.cutsTail ?? DEFAULT_SETTINGS.cutsTail;
  const directory = openDirectory(disk, options, cutsTail);
  const { isNew, sameDirectory, wasPeriodic, hasUpdates, hasUpserts, hasOverflow } = directory;
  const trust = new TableTrust(disk, options.tables, directory, options.clock.wallMs());
  const segments = listSegments(disk);
  const files = { ...options, segments, checkpoints: listCheckpoints(disk), cutsTail: cutsTail || wasPeriodic };
  const found = recoverTable(files, directory, trust);
  removeOtherCheckpoints(disk, found.checkpoints);
  const { table, checkpoints: _, ...outcome } = found;
  trust.grant(table, found.durableLsn, found.method === 'log-tail');
  const recovery: Recovery = {
    ...outcome,
    isNew,
    sameDirectory,
    wasPeriodic,
    ...(hasUpdates && { hasUpdates }),
    ...(hasUpserts && { hasUpserts }),
    ...(hasOverflow && { hasOverflow }),
    cleanStop: found.method === 'none' && !isNew,
  };
  const note = consumeStopNote(disk, recovery.cleanStop ? directory.stopNote : null);
  return { engine: new LogEngine(options, found, segments, trust, note), recovery };
}

class LogEngine implements StorageEngine {
  readonly #table: OrderedTable;
  readonly #log: CommitLog;
  readonly #checkpoints: Checkpoints;
  readonly #openedLsn: number;
  readonly prefetcher: Prefetcher | undefined;
  readonly space: Compaction;
  #scheduler: Scheduler;
  #isFlushScheduled = false;
  state: StorageEngine['state'] = 'open';
  failure: Error | null = null;
  isFull = false;
  #isTableOpen = true;
  #isScanning = false;
  #corruptRecords = 0;
  #onDamage: (keys: readonly Uint8Array[]) => void = () => {};
  #makeStopNote: () => Uint8Array | null = () => null;
  #onClosed: Settled[] = [];
  #closeOutcome: { error: Error | undefined } | null = null;

  constructor(
    private readonly options: EngineOptions,
    found: RecoveredTable,
    segments: readonly Segment[],
    private readonly trust: TableTrust,
    private stopNote: Uint8Array | null,
  ) {
    const { disk, compressor, clock, atIterationEnd } = options;
    const settings = { ...DEFAULT_SETTINGS, ...options.settings };

    this.#table = found.table;
    this.prefetcher = found.table.prefetcher;
    this.#scheduler = new BackgroundScheduler(clock);
    this.#openedLsn = found.durableLsn;
    this.#log = new CommitLog({
      disk,
      segments,
      durableLsn: found.durableLsn,
      segmentBytes: settings.segmentBytes,
      groupBytes: settings.groupBytes,
      periodicSyncMs: settings.periodicSyncMs,
      after: (delayMs, task) => clock.after(delayMs, task),
      wallMs: () => clock.wallMs(),
      atIterationEnd,
      onDurable: (mutations, byteLength) => {
        this.#applyToTable(mutations);
        this.#checkpoints.logGrew(byteLength);
        if (this.#table.isFlushDue === true && !this.#isFlushScheduled) this.#flushSoon();
      },
      onFailure: (error) => this.#fail(error),
      onFull: (isFull) => (this.isFull = isFull),
    });
    const newestLsn = found.checkpoints[0]?.lsn ?? 0;
    const backlogBytes = segments.reduce((sum, { firstLsn, sizeBytes }) => (firstLsn > newestLsn ? sum + sizeBytes : sum), 0);
    const source = {
      disk,
      compressor,
      table: this.#table,
      durableLsn: () => this.#log.settledLsn,
      whenSynced: (synced: () => void) => this.#log.whenSynced(synced),
      onDamage: (keys: readonly Uint8Array[]) => {
        this.#foundDamage(keys.length);
        this.#onDamage(keys);
      },
      wallMs: () => clock.wallMs(),
      atIterationEnd,
      scheduler: () => this.#scheduler,
    };
    this.#checkpoints = new Checkpoints(
      source,
      this.#log,
      { ...DEFAULT_SETTINGS.checkpoint, ...settings.checkpoint },
      found.checkpoints,
      backlogBytes,
    );
    this.space = new Compaction({ ...source, engine: this, log: this.#log, checkpoints: this.#checkpoints, trust });
  }

  get durableLsn(): number {
    return this.#log.durableLsn;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#mayRead();
    // The table would reject such a key, which `#readTable` cannot tell from damage.
    if (key.length === 0 || key.length > MAX_KEY_BYTES) return undefined;
    const sealed = this.#readTable(() => this.#table.get(key));
    if (sealed === undefined) return undefined;
    const value = unseal(key, sealed);
    if (value !== null) return Buffer.from(value);
    this.#foundDamage(1);
    throw new TriptychError('STORE_RECORD_CORRUPT', 'a record fails its checksum', { key: Buffer.from(key).toString('hex') });
  }

  scan(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array | null) => boolean | void): void {
    this.#mayRead();
    this.#isScanning = true;
    let visitorError: unknown;
    let hasVisitorFailed = false;
    try {
      this.#readTable(() =>
        this.#table.scan(withinKeyLimit(range), (key, sealed) => {
          const value = unseal(key, sealed);
          if (value === null) this.#foundDamage(1);
          try {
            return visit(key, value);
          } catch (error) {
            hasVisitorFailed = true;
            visitorError = error;
            return false;
          }
        }),
      );
    } finally {
      this.#isScanning = false;
    }
    if (hasVisitorFailed) throw visitorError;
  }

  write(batch: WriteBatch, settled: Settled, durability: Durability = 'commit', shown?: () => void): void {
    assert(!this.#isScanning, 'a scan must not call the engine');
    for (const { key, value } of batch) {
      assert(key.length > 0, 'a key must have at least one byte');
      if (key.length > MAX_KEY_BYTES || (value !== null && value.length > MAX_VALUE_BYTES)) {
        throw new TriptychError('STORE_VALUE_TOO_LARGE', 'a record exceeds the storage size limit', {
          keyBytes: key.length,
          valueBytes: value?.length ?? 0,
        });
      }
    }
    if (this.state === 'closed') this.options.atIterationEnd(() => settled(closedError()));
    else this.#log.append(batch, settled, durability, shown);
  }

  stats(): EngineStats {
    return {
      batches: this.#log.settledLsn - this.#openedLsn,
      syncs: this.#log.syncs,
      logBytes: this.#log.sizeBytes,
      pendingBatches: this.#log.pendingBatches,
      corruptRecords: this.#corruptRecords,
      checkpoints: this.#checkpoints.taken,
      checkpointFailures: this.#checkpoints.failures,
      checkpointLsn: this.#checkpoints.newestLsn,
    };
  }

  useScheduler(scheduler: Scheduler): void {
    this.#scheduler = scheduler;
  }

  checkFiles(): Generator<number, readonly FileDamage[]> {
    return checkFiles({
      disk: this.options.disk,
      compressor: this.options.compressor,
      checkpoints: () => this.#checkpoints.names,
      segments: () => this.#log.closedSegments,
    });
  }

  onDamage(repair: (keys: readonly Uint8Array[]) => void): void {
    this.#onDamage = repair;
  }

  takeCheckpoint(): void {
    if (this.state === 'open') this.#checkpoints.take();
  }

  deferCheckpoint(byteCount: number): void {
    this.#checkpoints.deferredBytes += byteCount;
  }

  resumeCheckpoints(): void {
    this.#checkpoints.deferredBytes = 0;
    if (this.state === 'open') this.#checkpoints.logGrew(0);
  }

  closeSegment(closed: (name: string) => void): void {
    this.#log.closeSegment((name) => {
      if (this.#log.segmentCountAfter(this.#checkpoints.newestLsn) >= SEGMENTS_MAX) this.takeCheckpoint();
      closed(name);
    });
  }

  get trimmedLsn(): number {
    return Math.min(this.#log.trimmedLsn, this.#checkpoints.oldestLsn);
  }

  purge(settled: (outcome: number | Error) => void): void {
    this.space.purge(settled);
  }

  raiseFormat(format = FORMAT_WITH_FEATURES): void {
    raiseFormat(this.options.disk, format);
  }

  onCleanStop(note: () => Uint8Array | null): void {
    this.#makeStopNote = note;
  }

  takeStopNote(): Uint8Array | null {
    const note = this.#log.settledLsn === this.#openedLsn ? this.stopNote : null;
    this.stopNote = null;
    return note;
  }

  close(settled: Settled): void {
    const outcome = this.#closeOutcome;
    if (outcome !== null) return this.options.atIterationEnd(() => settled(outcome.error));
    this.#onClosed.push(settled);
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.#checkpoints.stop();
    this.#log.drain(() => this.#closeTable());
  }

  #closeTable(): void {
    assert(this.state === 'closed' && this.#isTableOpen, 'the table is closed once, after the engine has stopped taking writes');
    assert(
      this.failure !== null || this.#log.durableLsn === this.#log.settledLsn,
      'a clean stop follows a sync of the whole log',
    );
    const note = this.failure === null ? this.#makeStopNote() : null;
    this.#isTableOpen = false;
    const lsn = this.failure !== null ? null : this.#log.durableLsn;
    if (!this.isFull) this.trust.revoke('the process ended while it was syncing the table, or the sync failed');
    this.#table.close(lsn, (tableError) => {
      let error = tableError;
      if (error === undefined && lsn !== null) {
        try {
          markCleanStop(this.options.disk, this.options, lsn, writeStopNote(this.options.disk, note));
        } catch (cause) {
          error = cause as Error; // without the marker, the next start runs recovery
        }
      }
      this.options.disk.close(() => {
        this.#closeOutcome = { error };
        for (const settle of this.#onClosed) settle(error);
      });
    });
  }

  #mayRead(): void {
    assert(!this.#isScanning, 'a scan must not call the engine');
    if (!this.#isTableOpen) throw closedError();
  }

  /**
   * Fails the engine if a table read throws. The only remedy is a restart, which rebuilds the table from the checkpoint and log.
   */
  #readTable<T>(read: () => T): T {
    try {
      return read();
    } catch (cause) {
      rethrowViolation(cause);
      this.#corruptRecords++;
      const error = new TriptychError(
        'STORE_RECORD_CORRUPT',
        `the table cannot be read: ${(cause as Error).message}`,
        {},
        { cause },
      );
      this.#fail(error);
      throw error;
    }
  }

  /** The timer fires after this event loop iteration has sent its acknowledgements. */
  #flushSoon(): void {
    this.#isFlushScheduled = true;
    this.options.clock.after(FLUSH_AFTER_MS, () => {
      this.#isFlushScheduled = false;
      if (this.state !== 'open' || this.#table.isFlushDue !== true) return;
      try {
        this.#applyToTable([]);
      } catch (error) {
        rethrowViolation(error);
        // On a full disk, the buffer is kept. The log waits once a group no longer fits into it.
        if (!isNoSpace(error)) this.#log.fail(error);
      }
    });
  }

  /** If the table rejects a logged write, the next start recovers the write from the log. */
  #applyToTable(mutations: readonly Mutation[]): void {
    assert(this.#isTableOpen && !this.#isScanning, 'a logged write reaches an open table, outside a scan');
    try {
      this.#table.apply(mutations, this.#log.settledLsn);
    } catch (cause) {
      rethrowViolation(cause);
      if (isNoSpace(cause)) throw cause;
      throw new TriptychError(
        'STORE_RECORD_CORRUPT',
        `the table rejected a logged write: ${(cause as Error).message}`,
        {},
        { cause },
      );
    }
  }

  /** Other records may be damaged too, so the table is rebuilt from the checkpoint and the log if this run crashes. */
  #foundDamage(recordCount: number): void {
    this.#corruptRecords += recordCount;
    this.trust.revoke('the previous run found a damaged record');
  }

  #fail(error: Error): void {
    // A stop on a full disk leaves the table as a crash would. If it were deleted, another program could take its space.
    this.isFull &&= this.state === 'closed' && isNoSpace(error.cause);
    if (this.failure === null && !this.isFull) this.trust.storageFailed();
    this.failure ??= error;
    if (this.state === 'open') this.state = 'failed';
    this.#checkpoints.stop();
  }
}

/** Shortens bounds that the table would reject. The range selects the same records. */
function withinKeyLimit(range: KeyRange): KeyRange {
  const { start, end } = range;
  const limit = MAX_KEY_BYTES + 1;
  return start.length > limit || end.length > limit
    ? { ...range, start: start.subarray(0, limit), end: end.subarray(0, limit) }
    : range;
}

function closedError(): TriptychError {
  return new TriptychError('STORE_FAILED', 'storage is closed');
}
