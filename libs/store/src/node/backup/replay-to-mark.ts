/**
 * Replays the log of a node's chain of backup files (copy-plan.ts), from the chain's checkpoint to a mark. Replay ends with the
 * group that contains the mark. The other batches in that group were concurrent with the mark, so including them is harmless.
 */
import { TriptychError } from '@app/contracts';
import { markIn } from '../../core/backup/mark.js';
import type { TimeCut } from '../../core/backup/time-cut.js';
import { decodeFileHeader, FILE_HEADER_BYTES, type Group, type Mutation } from '../../core/codec/log-record.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { damaged, type CheckpointFiles } from '../storage/checkpoint-file.js';
import { readThroughSegment } from '../storage/file-check.js';
import { isCheckpoint } from './copy-files.js';

/** Number of mutations per transaction. Groups are combined because they may be tiny, and transactions are expensive. */
const CHUNK = 4096;

/**
 * Applies the batches after the checkpoint to `table`, yielding every few groups. Reads only the checkpoint's header.
 * @param names all files of the chain, in order
 * @param mark the id of the mark to stop at
 * @param cut if given, only the groups that it includes are applied
 * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged or batches before the mark are missing; I/O errors
 */
export function* replayToMark(
  files: CheckpointFiles,
  names: readonly string[],
  mark: string,
  table: Pick<OrderedTable, 'apply'>,
  cut?: TimeCut,
): Generator<unknown, void> {
  let nextLsn = 1;
  let hasMark = false;
  let chunk: Mutation[] = [];
  const apply = (): void => {
    if (chunk.length > 0) table.apply(chunk);
    chunk = [];
  };
  const visit = ({ firstLsn, batchCount, wallMs, mutations }: Group): void => {
    if (hasMark || firstLsn + batchCount <= nextLsn) return; // past the mark, or already in the checkpoint
    if (firstLsn > nextLsn) throw incomplete(`batches ${nextLsn} to ${firstLsn - 1} are missing`);
    nextLsn = firstLsn + batchCount;
    const marks = mutations.map(markIn).filter((found) => found !== null);
    hasMark = marks.some(({ id }) => id === mark);
    if (cut?.includes(wallMs, marks) === false) return;
    for (const mutation of mutations) chunk.push(mutation);
    if (chunk.length >= CHUNK) apply();
  };
  for (const name of names) {
    if (name === names[0] && isCheckpoint(name)) nextLsn = lsnOf(files, name) + 1;
    else yield* readThroughSegment(files.disk, name, visit);
    if (hasMark) return apply();
  }
  throw incomplete('the log ends before the restore point');
}

function lsnOf({ disk }: CheckpointFiles, checkpoint: string): number {
  const lsn = decodeFileHeader('checkpoint', disk.read(checkpoint, 0, FILE_HEADER_BYTES));
  if (lsn === null) throw damaged(checkpoint, 0);
  return lsn;
}

const incomplete = (what: string): TriptychError =>
  new TriptychError('STORE_RECORD_CORRUPT', `the backup is incomplete: ${what}`, {}, { reasonCode: 'backup-incomplete' });
