/**
 * Partitions records into groups on disk, so that a file of any size can be sorted with little memory. The groups share one
 * unlinked temporary file, so the operating system frees the space even if the process crashes.
 */
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ItemRecord } from './item-record.js';
import { maxBytesOf, readRecords, writeRecord } from './scratch-record.js';
import { SourceError } from './source-error.js';

const BLOCK_BYTES = 1 << 14;
/** Limits a group to 64 MiB, because it is read into memory. A typical group has 1 MiB. */
const GROUP_MAX_BLOCKS = 4_096;

interface Group {
  /** The records that have not been written to the file, in the first `usedBytes` of the buffer. */
  readonly buffer: Buffer;
  usedBytes: number;
  readonly blocks: { readonly at: number; readonly bytes: number }[];
}

export class GroupedScratch {
  readonly #file: number;
  readonly #groups: readonly Group[];
  #sizeBytes = 0;

  constructor(readonly groupCount: number) {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-'));
    this.#file = openSync(path.join(directory, 'lists'), 'wx+', 0o600);
    rmSync(directory, { recursive: true });
    this.#groups = Array.from({ length: groupCount }, () => ({
      buffer: Buffer.allocUnsafe(BLOCK_BYTES),
      usedBytes: 0,
      blocks: [],
    }));
  }

  /** @throws SourceError if the disk or the group is full */
  add(groupIndex: number, record: ItemRecord): void {
    const group = this.#groups[groupIndex]!;
    if (group.blocks.length === GROUP_MAX_BLOCKS) {
      throw new SourceError(
        'a few users have more than 64 MiB of rows: remove repeated rows, or unpack the file if it is gzipped',
      );
    }
    if (group.usedBytes + maxBytesOf(record) > BLOCK_BYTES) this.#write(group);
    group.usedBytes = writeRecord(record, group.buffer, group.usedBytes);
  }

  /** Visits a group's records in the order in which they were added. */
  forEach(groupIndex: number, visit: (record: ItemRecord) => void): void {
    const { blocks, buffer, usedBytes } = this.#groups[groupIndex]!;
    const block = Buffer.allocUnsafe(BLOCK_BYTES);
    for (const { at, bytes } of blocks) {
      for (let read = 0; read < bytes;) read += readSync(this.#file, block, read, bytes - read, at + read);
      readRecords(block.subarray(0, bytes), visit);
    }
    readRecords(buffer.subarray(0, usedBytes), visit);
  }

  close(): void {
    closeSync(this.#file);
  }

  #write(group: Group): void {
    const block = group.buffer.subarray(0, group.usedBytes);
    try {
      for (let written = 0; written < block.length;)
        written += writeSync(this.#file, block, written, block.length - written, this.#sizeBytes + written);
    } catch (error) {
      throw new SourceError(
        `${tmpdir()} cannot hold the temporary file for sorting: ${(error as Error).message}. Choose another directory with TMPDIR`,
      );
    }
    group.blocks.push({ at: this.#sizeBytes, bytes: block.length });
    this.#sizeBytes += block.length;
    group.usedBytes = 0;
  }
}
