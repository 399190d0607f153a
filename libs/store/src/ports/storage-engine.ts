/**
 * A node's view of storage: an ordered map from bytes to bytes, with a single writer. Batches are atomic, and become durable in
 * the order of the `write` calls. **Reads see only durable state**: a batch becomes visible to `get` and `scan` once it is
 * durable, just before its callback runs. The writer must track its own in-flight batches.
 *
 * Every read verifies a checksum over the record's key and value, so a damaged record is never returned. Keys are 1 to 1024
 * bytes, compared as unsigned bytes. Values are at most 1 MiB.
 */
import type { Mutation, WriteBatch } from '../core/codec/log-record.js';
import type { Prefetcher } from './prefetcher.js';
import type { Scheduler } from './scheduler.js';

export type { Mutation, WriteBatch };

/**
 * When a write settles. With 'commit', it must be on disk. With 'periodic', it only has to reach the OS, and is synced later as
 * configured in EngineSettings.
 */
export type Durability = 'commit' | 'periodic';

export interface StorageEngine {
  /** Returns a copy of the value, or undefined if there is none. Throws STORE_RECORD_CORRUPT if its checksum fails. */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Calls `visit` for each record with start <= key < end, in key order (descending with `reverse`), until it returns false. Key and value
   * are views that are valid only within that call. `value` is null if the record fails its checksum. `visit` must not call the engine.
   * @throws TriptychError STORE_RECORD_CORRUPT if the table itself is damaged, so that records may be missing
   */
  scan(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array | null) => boolean | void): void;
  /**
   * Makes the batch durable, then visible, then calls `settled` exactly once, asynchronously. The bytes are copied immediately,
   * so the caller may reuse them. After a failure, `state` is 'failed', every later write fails, and neither this batch nor any
   * later one becomes visible. What reached the disk is unknown until recovery runs at the next start.
   *
   * Several batches can become visible together. `shown` runs for each of them before any is settled, so that derived state can
   * be kept consistent with the records. It does not run if the batch fails.
   * @throws TriptychError STORE_VALUE_TOO_LARGE if a key or value exceeds its limit; nothing is written
   */
  write(batch: WriteBatch, settled: (error?: Error) => void, durability?: Durability, shown?: () => void): void;
  readonly state: 'open' | 'failed' | 'closed';
  /** The error that stopped writes, if `state` is 'failed'. Its `cause` is the system error. */
  readonly failure: Error | null;
  /**
   * True while writes wait for disk space. They continue by themselves, in order. Meanwhile, callers must reject the writes that
   * could pile up.
   */
  readonly isFull?: boolean;
  /** @internal */
  readonly space?: EngineSpace;
  /** Log sequence number (LSN) of the last durable batch, starting at 1 in a new directory. The node's witnesses record it. */
  readonly durableLsn: number;
  stats(): EngineStats;
  /** Makes later checkpoints and purges yield to a node's clients. Until then, they run at full speed. @internal */
  useScheduler?(scheduler: Scheduler): void;
  /** @internal */
  readonly prefetcher?: Prefetcher | undefined;
  /**
   * Verifies the files that the next recovery would use, and returns any damage found. Each step reads about 64 KiB, or one
   * group if that is larger, and yields the number of bytes read, so that the caller can limit the rate.
   */
  checkFiles(): Generator<number, readonly FileDamage[]>;
  /**
   * Registers a handler that receives the keys of the damaged records that a checkpoint finds. That checkpoint fails, and so does
   * every later one until the handler rewrites or deletes the records. Damage that a read finds is reported to the read's caller
   * instead. An engine without checkpoints can omit this method.
   */
  onDamage?(repair: (keys: readonly Uint8Array[]) => void): void;
  /**
   * Takes a checkpoint now. Call this after finding a damaged checkpoint or log segment, so that recovery depends less on that
   * file.
   */
  takeCheckpoint(): void;
  /**
   * Lets the log grow by an additional `byteCount` bytes before the next checkpoint is due, until `resumeCheckpoints` is called.
   * Without this, a bulk load would checkpoint the growing table repeatedly. Low disk space and `takeCheckpoint` still start a
   * checkpoint.
   */
  deferCheckpoint(byteCount: number): void;
  /** Ends the effect of `deferCheckpoint`, and starts a checkpoint if one is due. */
  resumeCheckpoints(): void;
  /**
   * Closes the log's current segment for a backup. `closed` receives the file name once the file is immutable. If the engine
   * fails before then, `closed` is never called. Call this method only after a write, because an empty log has no segment.
   */
  closeSegment(closed: (name: string) => void): void;
  /**
   * Takes a checkpoint and rewrites the table, and passes the LSN up to which both include every batch. Data that those batches
   * deleted is gone from all files once `trimmedLsn` reaches that LSN, which takes one more checkpoint. Run one purge at a time.
   * `settled` is never called if the engine fails or is closed. A node whose engine omits this method confirms no purge.
   */
  purge?(settled: (outcome: number | Error) => void): void;
  /** The log holds no batch up to this LSN, and no checkpoint is older. */
  readonly trimmedLsn?: number;
  /**
   * Synchronously and durably marks the directory, so that releases without feature support (features.ts) cannot open it.
   * @param format a format newer than the one for features, so more releases reject it (data-directory.ts)
   * @throws a system error if the write fails
   */
  raiseFormat(format?: number): void;
  /**
   * Registers the source of the stop note (stop-note.ts). During a clean stop, `note` is called once, after the last write has
   * settled. The callback may still read records. It returns null if no note should be stored.
   */
  onCleanStop(note: () => Uint8Array | null): void;
  /**
   * Returns the previous run's stop note, if no record has changed since the note was written. Otherwise, and on every later
   * call, returns null.
   */
  takeStopNote(): Uint8Array | null;
  /** Waits for writes in flight, leaves a clean-stop marker unless the engine has failed, and closes. Idempotent. */
  close(settled: (error?: Error) => void): void;
}

/** How a node that is short of disk space gets some back (disk-reserve.ts). @internal */
export interface EngineSpace {
  /** The disk space that a checkpoint leaves for the log. A rewrite of the table leaves twice as much. */
  spareBytes: number;
  /** See `OrderedTable.usedBytes`. */
  readonly usedTableBytes: number;
  /** Whether the latest checkpoint has failed. */
  readonly isCheckpointFailing: boolean;
  /** Replaces the checkpoints and the log with one checkpoint. `settled` is never called if the engine fails or is closed. */
  reclaim(rewritesTable: boolean, settled: (error?: Error) => void): void;
}

export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly reverse?: boolean;
}

export const MAX_KEY_BYTES = 1024;
export const MAX_VALUE_BYTES = 1024 * 1024;

/** Counters since the engine was opened, unless stated otherwise. */
export interface EngineStats {
  readonly batches: number;
  /** Syncs of the log. batches / syncs is the group-commit ratio. */
  readonly syncs: number;
  readonly logBytes: number;
  /** Batches written but not yet settled. The engine sets no limit; callers must. */
  readonly pendingBatches: number;
  readonly corruptRecords: number;
  readonly checkpoints: number;
  /** Failed checkpoints. The log keeps growing until one succeeds. */
  readonly checkpointFailures: number;
  /** The LSN from which the next recovery would replay the log. */
  readonly checkpointLsn: number;
}

export interface FileDamage {
  readonly file: string;
  readonly reason: string;
}

/**
 * How the previous run ended, as determined when the engine is opened. The node uses this to decide which rows it can still vote
 * on.
 */
export interface Recovery {
  /**
   * How the table was recovered. With 'none', the directory is new or was closed cleanly. With 'log-tail', the table survived a
   * process crash, and only the batches that it lacked were replayed. With 'checkpoint', the table was rebuilt from the newest
   * intact checkpoint, if there is one, and the log. Only 'checkpoint' takes longer as the data grows.
   */
  readonly method: 'none' | 'log-tail' | 'checkpoint';
  /** Why that method was used, for operators. The wording may change. */
  readonly reason: string;
  /** The directory was empty: the node is new, or lost its disk. */
  readonly isNew: boolean;
  /** False after a crash, kill or power loss, and for a copied or new directory. Acknowledged writes may then be missing. */
  readonly cleanStop: boolean;
  /** False if the directory has been copied, or moved to another device, since it was last opened. */
  readonly sameDirectory: boolean;
  /** The LSN of the last batch found. If peers have witnessed a higher LSN, this is an old disk. */
  readonly durableLsn: number;
  readonly replayedBatches: number;
  /** Bytes truncated from the end of the last log segment because they did not form a complete group. */
  readonly tornBytes: number;
  /**
   * True if recovery found a gap in the log and discarded the complete batches after it. This is allowed with `periodic`
   * durability. Acknowledged writes may be missing.
   */
  readonly isCut: boolean;
  /**
   * True if some tables have used `periodic` durability since the last clean stop. Those tables may lack acknowledged writes,
   * even if their setting has since changed.
   */
  readonly wasPeriodic: boolean;
  /** True if the directory's format allows field updates. */
  readonly hasUpdates?: boolean;
  /** True if it also allows upserts. */
  readonly hasUpserts?: boolean;
  /** True if it also allows the overflow rows of erasure records. */
  readonly hasOverflow?: boolean;
}
