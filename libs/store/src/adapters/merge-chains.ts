/** Reads the backups of individual nodes, and merges their rows. */
import { mkdirSync, rmSync } from 'node:fs';
import { setImmediate as nextIteration, setTimeout as delay } from 'node:timers/promises';
import { TriptychError, type RowKey } from '@app/contracts';
import type { Mark } from '../core/backup/mark.js';
import { TimeCut } from '../core/backup/time-cut.js';
import { rowOfRecordKey } from '../core/row/row-keys.js';
import { archivedRecords } from '../node/backup/archived-records.js';
import type { MergeCounts, WorkingCopy } from '../node/backup/working-copy.js';
import { isCorruption } from '../node/rows/row-records.js';
import { isUnreadable } from '../ports/disk.js';
import type { OrderedTable } from '../ports/ordered-table.js';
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
  /** A temporary directory, which holds the logged changes of one archived node at a time. */
  readonly scratch: string;
  /** Reads only these rows, which is much faster if there are few of them. Default: all rows. */
  readonly only?: (key: RowKey) => boolean;
  /** Selects the rows to keep. Rows that it excludes are still counted, unlike those that `only` excludes. Default: `only`. */
  readonly keeps?: (key: RowKey) => boolean;
  /** Called after each archived node has been merged. */
  readonly onMerged?: (chain: ArchivedChain, counts: MergeCounts) => void;
  /**
   * Called before the rest of a damaged chain is skipped. Must throw if the damaged chain may hold rows that the other chains lack. The
   * default always throws.
   */
  readonly onDamaged?: (chain: ArchivedChain, damage: Error) => void;
  /** Called for each row that cannot be processed, and is left out. By default, such a row fails the merge. */
  readonly onSkipped?: (key: RowKey, cause: unknown) => void;
}

/** Merges the rows of all archived nodes. Throws the same errors as `restoreNodes`. */
export async function mergeChains(options: MergeOptions, into: WorkingCopy): Promise<void> {
  const { chains, scratch, onMerged = () => {}, onDamaged = refuse } = options;
  try {
    for (const chain of chains) {
      const release = await chain.fetch?.();
      const changes = openScratch(scratch);
      try {
        const outcome = await mergeChain(chain, options, changes, into);
        if (outcome instanceof Error) onDamaged(chain, outcome);
        else onMerged(chain, outcome);
      } finally {
        await discard(changes);
        release?.();
      }
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function refuse(_: ArchivedChain, damage: Error): never {
  throw damage;
}

/** Returns the error if the chain is damaged or unreadable. */
async function mergeChain(
  { folder, cipher, names, mark, cut }: ArchivedChain,
  { only, keeps = only }: MergeOptions,
  changes: OrderedTable,
  into: WorkingCopy,
): Promise<MergeCounts | Error> {
  // Also read the node's own records, which include its hints.
  const isRead = (row: RowKey | null): boolean => row === null || only!(row);
  const chain = {
    files: { disk: new ArchiveFolder(folder, cipher), compressor: zstdCompressor },
    names,
    mark,
    cut: cut && new TimeCut(cut.after, cut.before, cut.atMs),
    only: only && ((key: Uint8Array) => isRead(rowOfRecordKey(key))),
  };
  try {
    return await runToEnd(into.merge(await runToEnd(archivedRecords(chain, changes)), keeps));
  } catch (error) {
    const named =
      error instanceof TriptychError
        ? new TriptychError(error.code, `${folder}: ${error.message}`, {}, { cause: error })
        : (error as Error);
    if (isCorruption(error) || isUnreadable(error)) return named;
    throw named;
  }
}

/** Creates an empty table in a temporary directory, after deleting the directory's contents. */
export function openScratch(directory: string): OrderedTable {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return new LmdbTables(directory).create();
}

export const discard = (table: OrderedTable): Promise<void> => new Promise((resolve) => table.close(null, () => resolve()));

/** Runs a generator to completion. Between its steps, signal handlers run and pending writes finish. */
export async function runToEnd<T>(steps: Generator<unknown, T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await (step.value === 'waiting' ? delay(1) : nextIteration());
  }
}
