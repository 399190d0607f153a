/**
 * Copies a node's checkpoints and closed log segments into a backup. The files are fully checksummed, so reading each copy back
 * verifies it. Copying runs outside the node, so it never delays requests.
 */
import { TriptychError } from '@app/contracts';
import type { OfferedCheckpoint } from '../../core/backup/copy-plan.js';
import { markIn } from '../../core/backup/mark.js';
import type { Archive } from '../../ports/archive.js';
import type { Compressor } from '../../ports/compressor.js';
import type { ReadableFiles } from '../../ports/disk.js';
import { readCheckpoint, readCheckpointEnd } from '../storage/checkpoint-file.js';
import { listCheckpoints } from '../storage/checkpoints.js';
import { isCorruption } from '../rows/row-records.js';
import { readThroughSegment } from '../storage/file-check.js';

const PIECE_BYTES = 1024 * 1024;

export interface CopyPorts {
  readonly from: ReadableFiles;
  readonly to: Archive;
  readonly compressor: Compressor;
}

export const isCheckpoint = (name: string): boolean => name.startsWith('checkpoint-');

export interface CopiedLog {
  readonly throughLsn: number;
  /** LSN of the first batch in the group that contains the mark. */
  readonly markLsn: number;
  /**
   * LSN of the last batch that the checkpoint may include, so a replay must reach at least this LSN. Null if no checkpoint was
   * copied.
   */
  readonly checkpointLsn: number | null;
}

/**
 * Copies and verifies files. Yields each file's size once the file is verified. Also yields 0 after each piece, so that the
 * caller can stop in the middle of a file.
 * @param names file names, in replay order
 * @param mark the id of a mark in the last segment
 * @param after the last LSN of the chain of backup files that is being extended; null for a new chain
 * @throws TriptychError STORE_RECORD_CORRUPT if a source file or its copy is damaged, STORE_FAILED if the log has a gap; I/O
 *   errors
 */
export function* copyFiles(
  { from, to, compressor }: CopyPorts,
  names: readonly string[],
  mark: string,
  after: number | null,
): Generator<number, CopiedLog> {
  const copies = new VerifiedCopies({ to, compressor }, mark, after);
  for (const name of names) {
    // Reuse valid copies left by an interrupted backup.
    if (!(yield* isSame(from, to, name))) yield* copyFile(from, to, name);
    for (const _ of copies.verify(name)) yield 0;
    yield to.sizeBytes(name);
  }
  return copies.log();
}

/** Creates the error for a segment that the node trimmed before the backup could open it. */
export const logTrimmed = (): TriptychError =>
  new TriptychError(
    'STORE_FAILED',
    'the node trimmed its log before it could be copied: run the backup again',
    {},
    { reasonCode: 'log-trimmed' },
  );

/** Verifies copies by reading them back in replay order. */
export class VerifiedCopies {
  /** Null until the first segment of a new chain has been read. That segment may start before the chain's checkpoint. */
  #throughLsn: number | null;
  #markLsn: number | null = null;
  #checkpointLsn: number | null = null;

  /**
   * @param mark the id of a mark in the last segment
   * @param after the last LSN of the chain being extended; null for a new chain
   */
  constructor(
    private readonly ports: Pick<CopyPorts, 'to' | 'compressor'>,
    private readonly mark: string,
    after: number | null,
  ) {
    this.#throughLsn = after;
  }

  /**
   * Verifies one copy, yielding after each part.
   * @throws TriptychError STORE_RECORD_CORRUPT if the copy is damaged, STORE_FAILED if an earlier segment is missing; I/O errors
   */
  *verify(name: string): Generator<unknown, void> {
    const { to, compressor } = this.ports;
    if (isCheckpoint(name)) this.#checkpointLsn = (yield* readCheckpoint({ disk: to, compressor }, name, () => {})).throughLsn;
    else {
      const firstLsn = Number(name.slice('log-'.length));
      if (this.#throughLsn !== null && firstLsn !== this.#throughLsn + 1) throw logTrimmed();
      this.#throughLsn = yield* readThroughSegment(to, name, ({ firstLsn, mutations }) => {
        if (mutations.some((mutation) => markIn(mutation)?.id === this.mark)) this.#markLsn = firstLsn;
      });
    }
  }

  /** @throws TriptychError STORE_RECORD_CORRUPT if no verified segment contains the mark */
  log(): CopiedLog {
    if (this.#markLsn === null || this.#throughLsn === null)
      throw new TriptychError('STORE_RECORD_CORRUPT', 'the copied segments do not contain the mark', { mark: this.mark });
    return { throughLsn: this.#throughLsn, markLsn: this.#markLsn, checkpointLsn: this.#checkpointLsn };
  }
}

/** Lists the complete checkpoints, newest first. */
export function offeredCheckpoints(files: ReadableFiles): OfferedCheckpoint[] {
  return listCheckpoints(files).flatMap(({ name, lsn }) => {
    const end = readCheckpointEnd(files, name);
    return end === null ? [] : [{ name, lsn, throughLsn: end.throughLsn, sizeBytes: files.sizeBytes(name) }];
  });
}

function* copyFile(from: ReadableFiles, to: Archive, name: string): Generator<0, void> {
  const file = to.begin(name);
  try {
    for (const piece of piecesOf(from, name)) {
      file.add(piece);
      yield 0;
    }
    file.finish();
  } finally {
    file.close();
  }
}

function* isSame(from: ReadableFiles, to: ReadableFiles, name: string): Generator<0, boolean> {
  if (!to.list().includes(name)) return false;
  try {
    if (to.sizeBytes(name) !== from.sizeBytes(name)) return false;
    let offset = 0;
    for (const piece of piecesOf(from, name)) {
      if (Buffer.compare(piece, to.read(name, offset, piece.length)) !== 0) return false;
      offset += piece.length;
      yield 0;
    }
    return true;
  } catch (error) {
    // The existing copy is damaged or was encrypted with a different key.
    if (isCorruption(error)) return false;
    throw error;
  }
}

function* piecesOf(files: ReadableFiles, name: string): Generator<Uint8Array> {
  const sizeBytes = files.sizeBytes(name);
  for (let offset = 0; offset < sizeBytes; offset += PIECE_BYTES)
    yield files.read(name, offset, Math.min(PIECE_BYTES, sizeBytes - offset));
}
