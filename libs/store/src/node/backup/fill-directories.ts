/**
 * Writes the data directories of a new cluster from the records of a working copy. Each directory ends up in the same state as
 * after a clean stop, with a live table and a checkpoint from which that table can be recovered. The records arrive in key order,
 * so both are written sequentially, and nothing passes through a log.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { indexesIn, OVERFLOW_FEATURE, UPDATES_FEATURE, UPSERTS_FEATURE } from '../../core/membership/features.js';
import { encodeFileHeader, encodeFrame, GroupWriter, seal, unseal } from '../../core/codec/log-record.js';
import { rowOfRecordKey } from '../../core/row/row-keys.js';
import { rowOfTokenIndexKey } from '../../core/row/token-index.js';
import type { Compressor } from '../../ports/compressor.js';
import type { Disk } from '../../ports/disk.js';
import type { OrderedTable, TableFiles } from '../../ports/ordered-table.js';
import { INDEXES_KEY, recordOfRestored } from '../owners/indexed-lists.js';
import { checkpointName } from '../storage/checkpoints.js';
import {
  FORMAT_WITH_OVERFLOW,
  FORMAT_WITH_UPDATES,
  FORMAT_WITH_UPSERTS,
  markCleanStop,
  openDirectory,
  raiseFormat,
  type DirectoryOwner,
} from '../storage/data-directory.js';
import { DEFAULT_SETTINGS } from '../storage/log-engine.js';
import type { SealedRecord } from './archived-records.js';

/** All restored rows count as the node's first batch. */
const LSN = 1;
const CHECKPOINT = checkpointName(LSN);
/** The size of one transaction, and of one append before compression. */
const FLUSH_BYTES = 1024 * 1024;
const APPENDS_MAX = 16;

export interface NewDirectory extends DirectoryOwner {
  /** An empty directory. The caller closes it. */
  readonly disk: Disk;
  readonly tables: TableFiles;
}

export interface FillOptions {
  readonly directories: readonly NewDirectory[];
  /** May include nodes that are not among the directories. */
  readonly replicasOf: (key: RowKey) => readonly { readonly node: string }[];
  readonly compressor: Compressor;
  readonly wallMs: number;
  /** See `WorkingCopy.features`. */
  readonly features?: readonly string[];
}

/**
 * Yields between writes, and returns once all directories are durable. After an error, the directories are unusable.
 * @param records see `WorkingCopy.records`
 * @throws TriptychError STORE_RECORD_CORRUPT if a record fails its checksum; I/O errors
 */
export function* fillDirectories(records: Iterable<SealedRecord>, options: FillOptions): Generator<Waiting | undefined> {
  const writes = new WritesInFlight();
  const writers = new Map<string, DirectoryWriter>();
  try {
    for (const directory of options.directories) writers.set(directory.nodeId, new DirectoryWriter(directory, options, writes));
    for (const record of records) {
      const key = record.key[0] === 0 ? rowOfTokenIndexKey(record.key) : rowOfRecordKey(record.key);
      if (key === null || unseal(record.key, record.value) === null)
        throw new TriptychError('STORE_RECORD_CORRUPT', 'the temporary copy of the lists is damaged: check the disk');
      let hasWritten = false;
      for (const { node } of options.replicasOf(key)) if (writers.get(node)?.add(record) === true) hasWritten = true;
      if (!hasWritten) continue;
      yield;
      yield* writes.untilAtMost(APPENDS_MAX);
    }
    for (const writer of writers.values()) writer.end();
    yield* writes.untilAtMost(0);
    for (const directory of options.directories) markCleanStop(directory.disk, directory, LSN);
  } finally {
    for (const writer of writers.values()) writer.abandon();
  }
}

class DirectoryWriter {
  readonly #disk: Disk;
  #table: OrderedTable | null;
  readonly #group = new GroupWriter();
  #records: SealedRecord[] = [];
  #heldBytes = 0;
  #recordCount = 0;
  #groupBytes = 0;

  constructor(
    { disk, tables, ...owner }: NewDirectory,
    private readonly options: FillOptions,
    private readonly writes: WritesInFlight,
  ) {
    this.#disk = disk;
    openDirectory(disk, owner, false);
    if (options.features?.includes(OVERFLOW_FEATURE)) raiseFormat(disk, FORMAT_WITH_OVERFLOW);
    else if (options.features?.includes(UPSERTS_FEATURE)) raiseFormat(disk, FORMAT_WITH_UPSERTS);
    else if (options.features?.includes(UPDATES_FEATURE)) raiseFormat(disk, FORMAT_WITH_UPDATES);
    this.#table = tables.create();
    this.#append([encodeFileHeader('checkpoint', LSN)]);
    const indexes = indexesIn(options.features);
    // This key sorts before the token index.
    if (indexes.length > 0) this.add({ key: INDEXES_KEY, value: seal(INDEXES_KEY, recordOfRestored(indexes)) });
  }

  /** Returns whether the record caused a write. */
  add(record: SealedRecord): boolean {
    this.#records.push(record);
    this.#heldBytes += record.key.length + record.value.length;
    if (this.#heldBytes < FLUSH_BYTES) return false;
    this.#flush();
    return true;
  }

  /** Writes the checkpoint's end mark (checkpoint-file.ts), and starts to make both files durable. */
  end(): void {
    this.#flush();
    this.#group.open(LSN, this.options.wallMs);
    this.#append([encodeFrame(this.#groupBytes, new Uint8Array(0)), this.#group.finish()]);
    this.#disk.sync(CHECKPOINT, this.writes.begin());
    this.#table!.close(LSN, this.writes.begin());
    this.#table = null;
  }

  /** Does nothing after `end`. */
  abandon(): void {
    this.#table?.close(null, () => {});
  }

  #flush(): void {
    const [group, records] = [this.#group, this.#records.splice(0)];
    this.#heldBytes = 0;
    this.#table!.apply(records);
    const frames: Uint8Array[] = [];
    for (let next = 0; next < records.length;) {
      group.open(this.#recordCount + 1, this.options.wallMs);
      for (; next < records.length && group.byteLength < DEFAULT_SETTINGS.checkpoint.pieceBytes; next++)
        group.addSealed(records[next]!.key, records[next]!.value);
      this.#recordCount += group.batchCount;
      this.#groupBytes += group.byteLength;
      frames.push(encodeFrame(group.byteLength, this.options.compressor.compress(group.finish())));
    }
    this.#append(frames);
  }

  #append(pieces: readonly Uint8Array[]): void {
    if (pieces.length > 0) this.#disk.append(CHECKPOINT, Buffer.concat(pieces), this.writes.begin());
  }
}

/** The value that a generator yields while it waits for pending writes. */
type Waiting = 'waiting';

/** Lets a generator wait for the writes that it has started. A wait throws the first write error. */
class WritesInFlight {
  #count = 0;
  #failure: Error | null = null;

  /** Counts a write, and returns the callback that ends it. */
  begin(): (error?: Error) => void {
    this.#count++;
    return (error) => {
      this.#count--;
      this.#failure ??= error ?? null;
    };
  }

  *untilAtMost(count: number): Generator<Waiting> {
    while (this.#count > count && this.#failure === null) yield 'waiting';
    if (this.#failure !== null) throw this.#failure;
  }
}
