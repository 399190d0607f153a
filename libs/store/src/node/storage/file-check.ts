/**
 * Reads the files that the next recovery would use: the checkpoints and the closed segments of the log. Rot in them harms nothing while the
 * node runs, so without this check it would be found only when they are needed.
 */
import { decodeFileHeader, decodeGroup, FILE_HEADER_BYTES, type Group } from '../../core/codec/log-record.js';
import type { ReadableFiles } from '../../ports/disk.js';
import type { FileDamage } from '../../ports/storage-engine.js';
import { damaged, readCheckpoint, STEP_BYTES, type CheckpointFiles } from './checkpoint-file.js';

const PIECE_BYTES = 256 * 1024;

export interface CheckedFiles extends CheckpointFiles {
  /** Current names. A file that is no longer listed was removed in the meantime, so it cannot be damaged. */
  readonly checkpoints: () => readonly string[];
  readonly segments: () => readonly string[];
}

/** Each step reads a piece and yields its size (uncompressed, for a checkpoint). Returns the damage found. */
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

/** Visits all groups of a closed segment. Returns its last LSN. @throws TriptychError STORE_RECORD_CORRUPT if any part is missing or damaged */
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
    let piece = disk.read(name, offset, PIECE_BYTES);
    if (decodeGroup(piece, 0) === null) piece = disk.read(name, offset); // a group larger than a piece, or damage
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
