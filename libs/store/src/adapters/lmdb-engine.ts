/** The production storage engine: a commit log and an LMDB table in one directory. */
import type { Clock } from '@app/time';
import { bufferedTables, type BufferLimits } from '../node/storage/buffered-table.js';
import type { DirectoryOwner } from '../node/storage/data-directory.js';
import { openLogEngine, type EngineSettings, type OpenedEngine } from '../node/storage/log-engine.js';
import type { Disk } from '../ports/disk.js';
import type { TableFiles } from '../ports/ordered-table.js';
import { LmdbTables } from './lmdb-table.js';
import { NodeDisk } from './node-disk.js';
import { zstdCompressor } from './zstd-compressor.js';

export interface LmdbEngineOptions extends DirectoryOwner {
  readonly directory: string;
  readonly clock: Clock;
  readonly settings?: Partial<EngineSettings>;
  /** Limits on the writes that are buffered in memory before they are flushed to LMDB. */
  readonly tableBuffer?: BufferLimits;
  readonly wrapDisk?: (disk: Disk) => Disk;
  readonly wrapTables?: (tables: TableFiles) => TableFiles;
}

/**
 * Opens a data directory synchronously, and runs recovery if the last shutdown was unclean.
 * @throws TriptychError STORE_FAILED with `reason` in-use, other-cluster, other-store, other-node, other-format or not-a-data-directory
 * @throws TriptychError STORE_RECORD_CORRUPT if acknowledged writes may be missing
 * @throws a system error if the directory is unusable
 */
export function openLmdbEngine({
  directory,
  tableBuffer,
  wrapDisk = (disk) => disk,
  wrapTables = (tables) => tables,
  ...options
}: LmdbEngineOptions): OpenedEngine {
  const disk = new NodeDisk(directory);
  try {
    const tables = wrapTables(bufferedTables(new LmdbTables(directory), tableBuffer));
    return openLogEngine({
      ...options,
      disk: wrapDisk(disk),
      tables,
      compressor: zstdCompressor,
      atIterationEnd: (task) => void setImmediate(task),
    });
  } catch (error) {
    disk.close();
    throw error;
  }
}
