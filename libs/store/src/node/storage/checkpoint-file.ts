/**
 * Writes and reads checkpoint files. A checkpoint holds all records of the table in key order, in groups like those of the log.
 * Each group is compressed separately, with one checksum over its compressed bytes and one over its records, so a file can be
 * written, read and verified incrementally. The groups are followed by their total size and by an empty group that serves as the
 * end mark. Uncompressed files (version 1) can still be read.
 *
 * The table keeps changing while the file is written, so each record is captured at a different time. Replaying the log from the
 * start of the scan makes the result consistent (a fuzzy checkpoint: Gray and Reuter, Transaction Processing, 11.3). The end mark
 * holds the LSN at the end of the scan, which the log must reach.
 *
 * Rejected alternatives:
 * - With a single compressed stream, one flipped bit would destroy everything after it.
 * - A compression dictionary would be one more file to keep, and gains little on groups of 64 KiB.
 * - LMDB's own copies are unreliable. A compacted copy taken during writes is readable but fails when written to (lmdb 3.5.6),
 *   and a plain copy contains free lists that cannot be verified.
 */
import { assert, TriptychError } from '@app/contracts';
import {
  decodeFileHeader,
  decodeFrame,
  decodeGroup,
  encodeFileHeader,
  encodeFrame,
  FILE_HEADER_BYTES,
  findGroup,
  GroupWriter,
  unseal,
  type Group,
  type Mutation,
} from '../../core/codec/log-record.js';
import { knob } from '../../core/knob.js';
import type { Compressor } from '../../ports/compressor.js';
import type { Disk, ReadableFiles } from '../../ports/disk.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { rethrowViolation } from '../store-error.js';
import type { Scheduler } from '../../ports/scheduler.js';

const READ_BYTES = 256 * 1024;
/** Uncompressed bytes read in one slice. */
export const STEP_BYTES = 64 * 1024;
/** The most records that one slice scans. A group of small records takes several slices. */
const STEP_RECORDS = 256;
/** Upper bound on a framed group (one piece plus one record). Compression barely enlarges incompressible data. */
const LARGEST_GROUP_BYTES = 2 * 1024 * 1024;
/** The file is synced each time it grows by this much, so that a log sync never has to wait for one large checkpoint sync. */
const SYNC_BYTES = 4 * 1024 * 1024;
/** Large enough for the end mark and the frame before it. */
const END_BYTES = 64;
const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

export interface CheckpointSource {
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly table: OrderedTable;
  readonly name: string;
  /** The size of a group. At most 512 KiB. */
  readonly pieceBytes: number;
  readonly reserveBytes: number;
  durableLsn(): number;
  /** Calls back once everything visible in the table is durable in the log, synchronously if it already is. */
  whenSynced(synced: () => void): void;
  /** Called between pieces with the keys of any damaged records. */
  readonly onDamage: (keys: readonly Uint8Array[]) => void;
  readonly wallMs: () => number;
  readonly atIterationEnd: (task: () => void) => void;
  readonly scheduler: () => Scheduler;
}

export type CheckpointWritten = (error: Error | undefined, groupBytes: number) => void;

export class CheckpointWriter {
  readonly #group = new GroupWriter();
  #from: Uint8Array = new Uint8Array(0);
  #recordCount = 0;
  #damagedCount = 0;
  #groupBytes = 0;
  #sizeBytes = 0;
  #syncedBytes = 0;
  #isStopped = false;

  /** `done` is called once, always asynchronously, and never after `stop`. */
  constructor(
    private readonly source: CheckpointSource,
    private readonly done: CheckpointWritten,
  ) {
    source.disk.remove(source.name); // may be left over from an earlier attempt
    this.#append(encodeFileHeader('checkpoint', source.durableLsn()), () => this.#beginGroup());
  }

  stop(): void {
    this.#isStopped = true;
  }

  #inSlice(slice: () => void): void {
    this.source.scheduler().run('checkpoint', () => {
      if (!this.#isStopped) slice();
    });
  }

  #beginGroup(): void {
    this.#group.open(this.#recordCount + 1, this.source.wallMs());
    this.#inSlice(() => this.#walk());
  }

  #walk(): void {
    assert(!this.#isStopped, 'a stopped checkpoint does not read the table');
    const group = this.#group;
    const lastCount = this.#recordCount + STEP_RECORDS;
    let next = null as Uint8Array | null;
    const damagedKeys: Uint8Array[] = [];
    this.source.table.scan({ start: this.#from, end: END_OF_KEYS }, (key, sealed) => {
      if (unseal(key, sealed) === null) damagedKeys.push(new Uint8Array(key));
      group.addSealed(key, sealed);
      if (++this.#recordCount < lastCount && group.byteLength < this.source.pieceBytes) return true;
      next = Buffer.concat([key, Buffer.alloc(1)]); // the next possible key
      return false;
    });
    this.#damagedCount += damagedKeys.length;
    if (damagedKeys.length > 0) this.source.onDamage(damagedKeys);
    if (next === null) {
      this.#append(group.batchCount > 0 ? this.#framed(group.finish()) : new Uint8Array(0), () => this.#end());
    } else {
      this.#from = next;
      if (group.byteLength < this.source.pieceBytes) this.#inSlice(() => this.#walk());
      else this.#append(this.#framed(group.finish()), () => this.#beginGroup());
    }
  }

  #framed(group: Uint8Array): Uint8Array {
    this.#groupBytes += group.length;
    return encodeFrame(group.length, this.source.compressor.compress(group));
  }

  #end(): void {
    if (this.#damagedCount > 0) {
      return this.done(
        new TriptychError('STORE_RECORD_CORRUPT', `${this.#damagedCount} records fail their checksum`),
        this.#groupBytes,
      );
    }
    // A checkpoint must never be ahead of the log that is replayed over it.
    this.source.whenSynced(() => {
      if (this.#isStopped) return;
      this.#group.open(this.source.durableLsn(), this.source.wallMs());
      const end = Buffer.concat([encodeFrame(this.#groupBytes, new Uint8Array(0)), this.#group.finish()]);
      this.#append(end, () => this.#sync(() => this.#verify(readCheckpoint(this.source, this.source.name, () => {}))));
    });
  }

  #verify(reading: ReturnType<typeof readCheckpoint>): void {
    if (this.#isStopped) return;
    try {
      if (!reading.next().done) this.source.atIterationEnd(() => this.#inSlice(() => this.#verify(reading)));
      else this.done(undefined, this.#groupBytes);
    } catch (error) {
      rethrowViolation(error);
      this.done(error as Error, this.#groupBytes);
    }
  }

  #append(bytes: Uint8Array, then: () => void): void {
    this.#sizeBytes += bytes.length;
    this.source.disk.append(this.source.name, bytes, (error) => {
      if (this.#isStopped) return;
      if (error !== undefined) this.done(error, this.#groupBytes);
      else if (!hasRoomFor(this.source.disk, this.source.reserveBytes))
        this.done(new Error('the disk has no room for a checkpoint'), this.#groupBytes);
      else if (this.#sizeBytes - this.#syncedBytes >= SYNC_BYTES) this.#sync(then);
      else then();
    });
  }

  #sync(then: () => void): void {
    this.#syncedBytes = this.#sizeBytes;
    this.source.disk.sync(this.source.name, (error) => {
      if (this.#isStopped) return;
      if (error !== undefined) this.done(error, this.#groupBytes);
      else then();
    });
  }
}

/** Assumes that there is room if the system cannot report free space. A full disk then shows up as a failed write. */
export function hasRoomFor(disk: Disk, bytes: number): boolean {
  try {
    return disk.freeBytes(bytes) >= bytes;
  } catch {
    return true;
  }
}

export interface CheckpointContent {
  readonly lsn: number;
  /** The file may contain batches up to this one, so the log must reach it. */
  readonly throughLsn: number;
}

export interface CheckpointFiles {
  readonly disk: ReadableFiles;
  readonly compressor: Compressor;
}

/**
 * Passes the records to `visit` one group at a time, still sealed with their checksums. Yields every few groups.
 * @throws TriptychError STORE_RECORD_CORRUPT if any part is missing or damaged; STORE_FAILED if the file has a newer version
 */
export function* readCheckpoint(
  { disk, compressor }: CheckpointFiles,
  name: string,
  visit: (records: readonly Mutation[]) => void,
): Generator<void, CheckpointContent> {
  const sizeBytes = disk.sizeBytes(name);
  const lsn = decodeFileHeader('checkpoint', disk.read(name, 0, FILE_HEADER_BYTES));
  if (lsn === null) throw damaged(name, 0);
  let offset = FILE_HEADER_BYTES;
  let recordCount = 0;
  let groupBytes = 0;
  for (;;) {
    let piece = disk.read(name, offset, READ_BYTES);
    let part = partAt(piece, 0, compressor);
    if (part === null) {
      piece = disk.read(name, offset, LARGEST_GROUP_BYTES);
      part = partAt(piece, 0, compressor);
      if (part === null) throw damaged(name, offset);
    }
    let end = 0;
    let stepBytes = 0;
    for (; part !== null; part = partAt(piece, end, compressor)) {
      end += part.byteLength;
      const { group } = part;
      if (group === null) {
        if (part.groupBytes !== groupBytes) throw damaged(name, offset + end);
        continue;
      }
      if (group.batchCount === 0) {
        if (offset + end !== sizeBytes) throw damaged(name, offset + end);
        return { lsn, throughLsn: group.firstLsn };
      }
      if (group.firstLsn !== recordCount + 1) throw damaged(name, offset + end);
      recordCount += group.batchCount;
      groupBytes += part.groupBytes;
      visit(group.mutations);
      stepBytes += part.groupBytes;
      if (stepBytes < knob(STEP_BYTES)) continue;
      stepBytes = 0;
      yield;
    }
    offset += end;
    yield;
  }
}

export interface CheckpointEnd {
  /** Uncompressed size of all groups. */
  readonly groupBytes: number;
  readonly throughLsn: number;
}

/** Reads the end mark, or returns null if the file has none. Does not verify the groups. */
export function readCheckpointEnd(disk: ReadableFiles, name: string): CheckpointEnd | null {
  const sizeBytes = disk.sizeBytes(name);
  const tail = disk.read(name, Math.max(0, sizeBytes - END_BYTES), END_BYTES);
  for (let at = findGroup(tail, 0); at >= 0; at = findGroup(tail, at + 1)) {
    const group = decodeGroup(tail, at)!;
    if (group.batchCount !== 0 || at + group.byteLength !== tail.length) continue;
    const throughLsn = group.firstLsn;
    for (let before = 0; before < at; before++) {
      const frame = decodeFrame(tail, before);
      if (frame !== null && before + frame.byteLength === at) return { groupBytes: frame.groupBytes, throughLsn };
    }
    return { groupBytes: sizeBytes, throughLsn }; // version 1 is not compressed
  }
  return null;
}

interface Part {
  readonly group: Group | null;
  readonly groupBytes: number;
  readonly byteLength: number;
}

/** Decodes a framed group, an unframed group or the total size. Returns null if the part is incomplete or corrupt. */
function partAt(bytes: Uint8Array, offset: number, compressor: Compressor): Part | null {
  const frame = decodeFrame(bytes, offset);
  if (frame === null) {
    const group = decodeGroup(bytes, offset);
    return group === null ? null : { group, groupBytes: group.byteLength, byteLength: group.byteLength };
  }
  const { groupBytes, compressed, byteLength } = frame;
  if (compressed.length === 0) return { group: null, groupBytes, byteLength };
  const expanded = groupBytes <= LARGEST_GROUP_BYTES ? compressor.expand(compressed, groupBytes) : null;
  const group = expanded === null ? null : decodeGroup(expanded, 0);
  return group?.byteLength === groupBytes ? { group, groupBytes, byteLength } : null;
}

export function damaged(name: string, offset: number): TriptychError {
  return new TriptychError('STORE_RECORD_CORRUPT', `${name} is damaged at byte ${offset}`, { file: name, offset });
}
