/**
 * Verifies the files that the next recovery would use: the checkpoints and the closed log segments. A running node never reads
 * them, so without this check corruption would be found only when they are needed.
 */
import { decodeFileHeader, decodeGroup, FILE_HEADER_BYTES, type Group } from '../../core/codec/log-record.js';
import type { ReadableFiles } from '../../ports/disk.js';
import type { FileDamage } from '../../ports/storage-engine.js';
import { damaged, readCheckpoint, STEP_BYTES, type CheckpointFiles } from './checkpoint-file.js';

export interface CheckedFiles extends CheckpointFiles {
  /** Returns the current file names. A file that drops off the list was deleted, and is not reported as damaged. */
  readonly checkpoints: () => readonly string[];
  readonly segments: () => readonly string[];
}

/** Yields the size of each piece that it reads (uncompressed, for a checkpoint). Returns the damage found. */
export function* checkFiles({ disk, compressor, checkpoints, segments }: CheckedFiles): Generator<number, readonly FileDamage[]> {
  const damage: FileDamage[] = [];
  const check = function* (name: string, isNeeded: () => boolean, reading: Generator<number, unknown>): Generator<number> {
    try {
      if (isNeeded()) yield* reading;
    } catch (error) {
      if (isNeeded()) damage.push({ file: name, reason: (error as Error).message });
    }
  };
  for (const name of checkpoints())
    yield* check(name, () => checkpoints().includes(name), readThroughCheckpoint({ disk, compressor }, name));
  for (const name of segments()) yield* check(name, () => segments().includes(name), readThroughSegment(disk, name));
  return damage;
}

function* readThroughCheckpoint(files: CheckpointFiles, name: string): Generator<number> {
  const reading = readCheckpoint(files, name, () => {});
  while (!reading.next().done) yield STEP_BYTES;
}

/**
 * Visits all groups of a closed segment, and returns its last LSN.
 * @throws TriptychError STORE_RECORD_CORRUPT if any part is missing or damaged
 */
export function* readThroughSegment(
  disk: ReadableFiles,
  name: string,
  visit: (group: Group) => void = () => {},
): Generator<number, number> {
  const sizeBytes = disk.sizeBytes(name);
  const header = decodeFileHeader('log', disk.read(name, 0, FILE_HEADER_BYTES));
  if (header === null) throw damaged(name, 0);
  let expectedLsn = header;
  for (let offset = FILE_HEADER_BYTES; offset < sizeBytes;) {
    let piece = disk.read(name, offset, STEP_BYTES);
    // The group is larger than the piece, or damaged.
    for (let length = STEP_BYTES; offset + length < sizeBytes && decodeGroup(piece, 0) === null;)
      piece = disk.read(name, offset, (length *= 4));
    let end = 0;
    for (let group = decodeGroup(piece, 0); group !== null && group.firstLsn === expectedLsn; group = decodeGroup(piece, end)) {
      visit(group);
      expectedLsn += group.batchCount;
      end += group.byteLength;
    }
    if (end === 0) throw damaged(name, offset);
    offset += end;
    yield piece.length;
  }
  return expectedLsn - 1;
}
