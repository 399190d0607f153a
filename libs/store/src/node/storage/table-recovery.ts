/**
 * Brings the table up to date with the log when a directory is opened, using the fastest safe method:
 *
 *     after a clean stop       the table was synced, and is complete
 *     after a process crash    the table is intact in the page cache (table-trust.ts), and lacks only the log's last batches
 *     otherwise                the table is rebuilt from a checkpoint and the log
 *
 * If one of the first two methods fails, it leaves the log unchanged and the table is rebuilt. Therefore, only the rebuild can
 * declare a directory damaged.
 */
import { TriptychError } from '@app/contracts';
import { unseal, type Mutation } from '../../core/codec/log-record.js';
import { START_RECORDS } from '../../core/row/row-keys.js';
import type { Compressor } from '../../ports/compressor.js';
import { type Disk, isUnreadable } from '../../ports/disk.js';
import type { OrderedTable, TableFiles } from '../../ports/ordered-table.js';
import type { Recovery } from '../../ports/storage-engine.js';
import { readCheckpoint, readCheckpointEnd, type CheckpointFiles } from './checkpoint-file.js';
import type { Checkpoint } from './checkpoints.js';
import type { Segment } from './commit-log.js';
import type { OpenedDirectory } from './data-directory.js';
import { reachesBackTo, replayLog, type LogReplay } from './log-recovery.js';
import type { TableTrust } from './table-trust.js';

/**
 * Number of mutations per transaction during replay. Groups are combined because they may be tiny, and transactions are
 * expensive.
 */
const REPLAY_CHUNK = 4096;

export interface StoredFiles {
  readonly disk: Disk;
  readonly tables: TableFiles;
  readonly compressor: Compressor;
  readonly segments: readonly Segment[];
  /** Newest first. */
  readonly checkpoints: readonly Checkpoint[];
  /** Whether the log may hold periodic batches. */
  readonly cutsTail: boolean;
}

interface FilledTable extends LogReplay {
  readonly table: OrderedTable;
  /** The checkpoints that are not known to be damaged. */
  readonly checkpoints: readonly Checkpoint[];
}

export type RecoveredTable = FilledTable & Pick<Recovery, 'method' | 'reason'>;

/** @throws TriptychError STORE_RECORD_CORRUPT if acknowledged writes may be missing */
export function recoverTable(files: StoredFiles, { isNew, cleanStopLsn }: OpenedDirectory, trust: TableTrust): RecoveredTable {
  if (isNew) return { method: 'none', reason: 'the directory is new', ...rebuild(files) };
  let doubt: string | null;
  try {
    if (cleanStopLsn !== null)
      return { method: 'none', reason: 'the node stopped cleanly', ...openAfterCleanStop(files, cleanStopLsn) };
    doubt = trust.doubt();
    if (doubt === null)
      return { method: 'log-tail', reason: 'the process crashed, and the table is intact', ...openAfterCrash(files) };
  } catch (error) {
    doubt = `the table cannot be reused: ${(error as Error).message}`;
  }
  return { method: 'checkpoint', reason: doubt, ...rebuild(files) };
}

function openAfterCleanStop({ tables, segments, checkpoints }: StoredFiles, lsn: number): FilledTable {
  if ((segments.at(-1)?.firstLsn ?? 0) > lsn + 1) throw new Error('the log continues after the clean stop');
  return reuse(tables.openLive(lsn), checkpoints, () => ({ durableLsn: lsn, replayedBatches: 0, tornBytes: 0, isCut: false }));
}

function openAfterCrash({ disk, tables, segments, checkpoints, cutsTail }: StoredFiles): FilledTable {
  const [newest] = checkpoints;
  const checkpointLsn = newest === undefined ? 0 : (readCheckpointEnd(disk, newest.name)?.throughLsn ?? newest.lsn);
  const { table, lsn } = tables.openAfterCrash();
  return reuse(table, checkpoints, () => {
    if (!reachesBackTo(lsn, segments)) throw new Error(`the log does not reach back to batch ${lsn + 1}`);
    // A periodic batch reaches the table before it is synced, so the table's LSN does not prove that it is durable.
    const known = { writtenLsn: Math.max(lsn, checkpointLsn), durableLsn: cutsTail ? 0 : lsn };
    return replayLog(disk, segments, lsn, (mutations) => table.apply(mutations), cutsTail, known);
  });
}

/** Checks an existing table and runs `catchUp`. Closes the table if either fails. */
function reuse(table: OrderedTable, checkpoints: readonly Checkpoint[], catchUp: () => LogReplay): FilledTable {
  try {
    if (!hasStartRecords(table)) throw new Error('a record that is needed at startup is damaged');
    return { table, checkpoints, ...catchUp() };
  } catch (error) {
    table.close(null, () => {});
    throw error;
  }
}

/**
 * Verifies the records needed at startup, because they can be restored only from the log. Other records are repaired while the
 * node runs.
 */
function hasStartRecords(table: OrderedTable): boolean {
  let isIntact = true;
  for (const range of START_RECORDS) table.scan(range, (key, sealed) => (isIntact &&= unseal(key, sealed) !== null));
  return isIntact;
}

function rebuild({ disk, compressor, tables, segments, checkpoints, cutsTail }: StoredFiles): FilledTable {
  const refusals: string[] = [];
  for (const [index, candidate] of [...checkpoints, null].entries()) {
    const lsn = candidate?.lsn ?? 0;
    if (!reachesBackTo(lsn, segments)) {
      refusals.push(`the log does not reach back to batch ${lsn + 1}`);
      continue;
    }
    const table = tables.create();
    try {
      const throughLsn = candidate === null ? 0 : loadCheckpoint(table, { disk, compressor }, candidate);
      if (throughLsn === null) {
        refusals.push(`${candidate!.name} is damaged`);
        table.close(null, () => {});
        continue;
      }
      const replay = replayInto(table, disk, segments, lsn, cutsTail);
      const neededLsn = Math.max(throughLsn, checkpoints[0]?.lsn ?? 0);
      if (replay.durableLsn < neededLsn) {
        throw new TriptychError(
          'STORE_RECORD_CORRUPT',
          `the log ends at batch ${replay.durableLsn}, but a checkpoint holds batch ${neededLsn}`,
        );
      }
      return { table, ...replay, checkpoints: checkpoints.slice(index) };
    } catch (error) {
      table.close(null, () => {});
      throw error;
    }
  }
  throw new TriptychError('STORE_RECORD_CORRUPT', `nothing to recover from: ${refusals.join('; ')}`, { reasons: refusals });
}

/** Fills the table from a checkpoint. Returns the LSN that the log must reach, or null if the checkpoint is damaged. */
function loadCheckpoint(table: OrderedTable, files: CheckpointFiles, { name, lsn }: Checkpoint): number | null {
  try {
    const reading = readCheckpoint(files, name, (records) => table.apply(records));
    let step = reading.next();
    while (!step.done) step = reading.next();
    return step.value.lsn === lsn ? step.value.throughLsn : null;
  } catch (error) {
    if (isUnreadable(error) || (error instanceof TriptychError && error.code === 'STORE_RECORD_CORRUPT')) return null;
    throw error;
  }
}

function replayInto(table: OrderedTable, disk: Disk, segments: readonly Segment[], lsn: number, cutsTail: boolean): LogReplay {
  let chunk: Mutation[] = [];
  const apply = () => {
    if (chunk.length > 0) table.apply(chunk);
    chunk = [];
  };
  const replay = replayLog(
    disk,
    segments,
    lsn,
    (mutations) => {
      for (const mutation of mutations) chunk.push(mutation);
      if (chunk.length >= REPLAY_CHUNK) apply();
    },
    cutsTail,
  );
  apply();
  return replay;
}
