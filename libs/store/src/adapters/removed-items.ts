/**
 * Finds the items that were written after one restore point and removed before a later one. Neither restored state contains these
 * items, so the logs are searched. To decide whether a version was written between the two points, the search uses the causal
 * contexts of the two states instead of timestamps.
 */
import type { Item, RowKey } from '@app/contracts';
import { sameDot } from '../core/causality/dot.js';
import { physicalMs } from '../core/causality/hybrid-logical-clock.js';
import { asItem, hasSeen, showItem } from '../core/row/causal-map.js';
import { isCell, type LiveDelta } from '../core/row/delta.js';
import { visitWrittenVersions } from '../node/backup/written-versions.js';
import { rowId } from '../node/rows/row-records.js';
import { ArchiveFolder } from './archive-folder.js';
import { runToEnd, type ArchivedChain } from './merge-chains.js';
import type { RestoredRows } from './restored-rows.js';
import { zstdCompressor } from './zstd-compressor.js';

export class RemovedItems {
  /** The versions found, by row id and then by item. */
  readonly #rows = new Map<string, { readonly key: RowKey; readonly versions: Map<string, LiveDelta[]> }>();

  /** @param tables the names of the tables to search */
  constructor(
    private readonly before: RestoredRows,
    private readonly after: RestoredRows,
    private readonly tables: readonly string[],
  ) {}

  /** Searches the given files of a chain. Throws STORE_RECORD_CORRUPT if a file is damaged, or a system error. */
  async search({ folder, cipher, names, fetch }: Omit<ArchivedChain, 'mark'>): Promise<void> {
    const release = await fetch?.();
    try {
      const files = { disk: new ArchiveFolder(folder, cipher), compressor: zstdCompressor };
      await runToEnd(visitWrittenVersions(files, names, (key, version) => this.#note(key, version)));
    } finally {
      release?.();
    }
  }

  /** The rows in which removed items were found. */
  get rows(): RowKey[] {
    return Array.from(this.#rows.values(), ({ key }) => key);
  }

  /** Returns each item with its last value and position, and with the date that it had before any update of its fields. */
  items(key: RowKey): (Item & { readonly addedAtMs: number })[] {
    return [...(this.#rows.get(rowId(key))?.versions ?? [])].flatMap(([item, written]) => {
      const versions = [...this.before.versions(key, item), ...written];
      const latest = showItem(versions, 'latest');
      if (latest === null) return [];
      const shown = showItem([latest.cell, ...versions.filter((version) => !isCell(version))], 'latest')!;
      return { ...asItem(shown), addedAtMs: physicalMs(latest.cell.hlc) };
    });
  }

  #note(key: RowKey, version: LiveDelta): void {
    const { item, dot } = version;
    if (!this.tables.includes(key.table) || hasSeen(this.before.knowledge(key), dot) || !hasSeen(this.after.knowledge(key), dot))
      return;
    if (this.after.versions(key, item).some(isCell)) return;
    const row = this.#rows.get(rowId(key)) ?? { key, versions: new Map<string, LiveDelta[]>() };
    const known = row.versions.get(item) ?? [];
    if (!known.some((other) => sameDot(other.dot, dot))) row.versions.set(item, [...known, version]);
    this.#rows.set(rowId(key), row);
  }
}
