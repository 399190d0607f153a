/** Replays the backups of single nodes, and merges their rows. */
import { mkdirSync, rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { TriptychError, type RowKey } from '@app/contracts';
import type { Mark } from '../core/backup/mark.js';
import { TimeCut } from '../core/backup/time-cut.js';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import { rowOfRecordKey } from '../core/row/row-keys.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { mergeRows, type MergeCounts } from '../node/backup/merge-rows.js';
import { replayToMark } from '../node/backup/replay-to-mark.js';
import { RowStore } from '../node/rows/row-store.js';
import { isCorruption } from '../node/rows/row-records.js';
import { isUnreadable } from '../ports/disk.js';
import type { OrderedTable } from '../ports/ordered-table.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import { LmdbTables } from './lmdb-table.js';
import { zstdCompressor } from './zstd-compressor.js';

/** The backup of one node, called a chain: a sequence of checkpoint and log files. */
export interface ArchivedChain {
  readonly folder: string;
  /** Null or absent if the files are not encrypted. */
  readonly cipher?: ArchiveCipher | null;
  /** Downloads the files into `folder` if they are not local. Resolves to a function that removes them. */
  readonly fetch?: () => Promise<() => void>;
  /** File names, in the order in which the files were copied. */
  readonly names: readonly string[];
  /** The id of the mark to which this node is restored. */
  readonly mark: string;
  /** If set, restores the node to the time `atMs` between the marks `after` and `before`. */
  readonly cut?: { readonly after: Mark; readonly before: Mark; readonly atMs: number };
}

export interface MergeOptions {
  readonly chains: readonly ArchivedChain[];
  /** A temporary directory, which holds the records of one archived node at a time. */
  readonly scratch: string;
  /** Reads only these rows, which is much faster if they are few. Default: all rows. */
  readonly only?: (key: RowKey) => boolean;
  /** Called after each archived node has been merged. */
  readonly onMerged?: (chain: ArchivedChain, counts: MergeCounts) => void;
  /**
   * Called before a damaged chain is skipped. Must throw if the damaged chain may hold rows that the other chains lack. The
   * default always throws.
   */
  readonly onDamaged?: (chain: ArchivedChain, damage: Error) => void;
}

/** Creates a RowStore for bulk loading. For speed, its writes are only guaranteed to be durable once the engine is closed. */
export function rowsToFill(engine: StorageEngine, clusterId: string, tables: readonly TableSchema[]): RowStore {
  const siblings = new Map(tables.map((table) => [table.name, table.siblings]));
  return new RowStore(
    engine,
    new RowHasher(digestKeyOf(clusterId)),
    (table) => siblings.get(table) ?? 'latest',
    () => {},
    () => {},
    () => 'periodic',
  );
}

/** Merges the rows of all archived nodes. Throws the same errors as `restoreNodes`. */
export async function mergeChains(
  { chains, scratch, only, onMerged = () => {}, onDamaged = refuse }: MergeOptions,
  replicasOf: (key: RowKey) => readonly RowStore[],
): Promise<void> {
  try {
    for (const chain of chains) {
      const release = await chain.fetch?.();
      const table = openScratch(scratch);
      try {
        // Replay the whole chain before merging, so that a damaged chain contributes nothing.
        const damage = await replay(chain, only === undefined ? table : filtered(table, only));
        if (damage === null) onMerged(chain, await runToEnd(mergeRows(table, replicasOf)));
        else onDamaged(chain, damage);
      } finally {
        await new Promise<void>((resolve) => table.close(null, () => resolve()));
        release?.();
      }
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Skips the records of other rows. Keeps the node's own records, which include its hints. */
function filtered(table: OrderedTable, only: (key: RowKey) => boolean): Pick<OrderedTable, 'apply'> {
  const isKept = (row: RowKey | null): boolean => row === null || only(row);
  return { apply: (mutations) => table.apply(mutations.filter(({ key }) => isKept(rowOfRecordKey(key)))) };
}

function refuse(_: ArchivedChain, damage: Error): never {
  throw damage;
}

/** Replays a chain into `table`. Returns the error if the chain is damaged or unreadable, otherwise null. */
async function replay(
  { folder, cipher, names, mark, cut }: ArchivedChain,
  table: Pick<OrderedTable, 'apply'>,
): Promise<Error | null> {
  try {
    await runToEnd(
      replayToMark(
        { disk: new ArchiveFolder(folder, cipher), compressor: zstdCompressor },
        names,
        mark,
        table,
        cut && new TimeCut(cut.after, cut.before, cut.atMs),
      ),
    );
    return null;
  } catch (error) {
    const named =
      error instanceof TriptychError
        ? new TriptychError(error.code, `${folder}: ${error.message}`, {}, { cause: error })
        : (error as Error);
    if (isCorruption(error) || isUnreadable(error)) return named;
    throw named;
  }
}

function openScratch(directory: string): OrderedTable {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return new LmdbTables(directory).create();
}

/** Runs a generator to completion, yielding to the event loop between steps so that pending writes can finish. */
export async function runToEnd<T>(steps: Generator<unknown, T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await delay(0);
  }
}

export const closed = (engine: StorageEngine): Promise<void> =>
  new Promise((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));
