/**
 * Rebuilds a node's records as of a mark, from that node's chain of backup files (copy-plan.ts). Replay ends with the group that
 * contains the mark. The other batches in that group were concurrent with the mark, so including them is harmless.
 */
import { TriptychError } from '@app/contracts';
import { markIn } from '../../core/backup/mark.js';
import type { TimeCut } from '../../core/backup/time-cut.js';
import type { Group, Mutation } from '../../core/codec/log-record.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { readCheckpoint, type CheckpointFiles } from '../storage/checkpoint-file.js';
import { readThroughSegment } from '../storage/file-check.js';
import { isCheckpoint } from './copy-files.js';

/** Number of mutations per transaction. Groups are combined because they may be tiny, and transactions are expensive. */
const CHUNK = 4096;

/**
 * Replays a chain of files into `table`, yielding every few groups.
 * @param names all files of the chain, in order
 * @param mark the id of the mark to stop at
 * @param table an empty table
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
    if (isCheckpoint(name)) nextLsn = (yield* readCheckpoint(files, name, (records) => table.apply(records))).lsn + 1;
    else yield* readThroughSegment(files.disk, name, visit);
    if (hasMark) return apply();
  }
  throw incomplete('the log ends before the restore point');
}

const incomplete = (what: string): TriptychError =>
  new TriptychError('STORE_RECORD_CORRUPT', `the backup is incomplete: ${what}`);
