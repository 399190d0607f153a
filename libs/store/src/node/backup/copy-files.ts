/**
 * Copies checkpoints and closed segments of a node into a backup, and reads every copy back. They have checksums over all their content, so
 * reading them proves that they are whole. This runs beside the node, not in it: requests do not wait for a backup.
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
  /** Of the first batch in the group that has the mark. */
  readonly markLsn: number;
  /** The last batch of which the checkpoint may have something, so the log can be cut only after it. Null if none was copied. */
  readonly checkpointLsn: number | null;
}

/**
 * Yields the size of each file once its copy is verified, and 0 after each piece of it, so that the caller can stop.
 * @param names in the order of a replay   @param mark the id of a mark that the last segment contains   @param after as for VerifiedCopies
 * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged here or at its source, STORE_FAILED if there is a gap; the system's error
 */
export function* copyFiles(
  { from, to, compressor }: CopyPorts,
  names: readonly string[],
  mark: string,
  after: number | null,
): Generator<number, CopiedLog> {
  const copies = new VerifiedCopies({ to, compressor }, mark, after);
  for (const name of names) {
    // An interrupted backup leaves good copies.
    if (!(yield* isSame(from, to, name))) yield* copyFile(from, to, name);
    for (const _ of copies.verify(name)) yield 0;
    yield to.sizeBytes(name);
  }
  return copies.log();
}

/** A node goes on trimming its log until all segments are open. */
export const logTrimmed = (): TriptychError =>
  new TriptychError('STORE_FAILED', 'the node removed a part of its log before it could be copied: repeat the backup');

/** Reads copies back, in the order of a replay. */
export class VerifiedCopies {
  /** Null before the first segment of a new chain, which may begin before its checkpoint. */
  #throughLsn: number | null;
  #markLsn: number | null = null;
  #checkpointLsn: number | null = null;

  /** @param mark the id of a mark that the last segment contains   @param after the last batch of the chain that goes on; null for a new one */
  constructor(
    private readonly ports: Pick<CopyPorts, 'to' | 'compressor'>,
    private readonly mark: string,
    after: number | null,
  ) {
    this.#throughLsn = after;
  }

  /** Yields after each part. @throws TriptychError STORE_RECORD_CORRUPT if the copy is damaged, STORE_FAILED if a segment is missing before it; the system's error */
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

  /** @throws TriptychError STORE_RECORD_CORRUPT if none of them has the mark */
  log(): CopiedLog {
    if (this.#markLsn === null || this.#throughLsn === null)
      throw new TriptychError('STORE_RECORD_CORRUPT', 'the segments copied do not contain the mark', { mark: this.mark });
    return { throughLsn: this.#throughLsn, markLsn: this.#markLsn, checkpointLsn: this.#checkpointLsn };
  }
}

/** The complete checkpoints among the files, newest first. */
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
    // It was encrypted with another key, or is damaged.
    if (isCorruption(error)) return false;
    throw error;
  }
}

function* piecesOf(files: ReadableFiles, name: string): Generator<Uint8Array> {
  const sizeBytes = files.sizeBytes(name);
  for (let offset = 0; offset < sizeBytes; offset += PIECE_BYTES)
    yield files.read(name, offset, Math.min(PIECE_BYTES, sizeBytes - offset));
}
