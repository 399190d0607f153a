/**
 * Finds the items that were written after one restore point and removed before a later one. Neither restored state contains these
 * items, so the logs are searched. To decide whether a version was written between the two points, the search uses the causal
 * contexts of the two states instead of timestamps.
 */
import type { Item, RowKey } from '@app/contracts';
import { sameDot } from '../core/causality/dot.js';
import { physicalMs } from '../core/causality/hybrid-logical-clock.js';
import { asItem, hasSeen, showItem } from '../core/row/causal-map.js';
import { isCell, isCreation, type LiveDelta } from '../core/row/delta.js';
import { isLater } from '../core/row/field-updates.js';
import { visitWrittenVersions } from '../node/backup/written-versions.js';
import { rowId } from '../node/rows/row-records.js';
import { ArchiveFolder } from './archive-folder.js';
import { runToEnd, type ArchivedChain } from './merge-chains.js';
import type { RestoredRows } from './restored-rows.js';
import { zstdCompressor } from './zstd-compressor.js';

export class RemovedItems {
  /** The versions found, by row id and then by item. */
  readonly #rows = new Map<string, { readonly key: RowKey; readonly versions: Map<string, LiveDelta[]> }>();
  /** For each cell found, the cells that it was merged with (F32). Earlier cells of the item may have been removed before. */
  readonly #merged = new Map<LiveDelta, readonly LiveDelta[]>();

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
      await runToEnd(
        visitWrittenVersions(files, names, (key, versions) => versions.forEach((each) => this.#note(key, each, versions))),
      );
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
      const held = this.before.versions(key, item);
      const versions = [...held, ...written];
      const [latest] = versions.filter(isCell).sort((a, b) => (isLater(a, b) ? -1 : 1));
      if (latest === undefined) return [];
      const cells = this.#merged.get(latest) ?? (held.includes(latest) ? held : [latest]);
      const shown = showItem([...cells, ...versions.filter((version) => !isCell(version))], 'latest')!;
      return { ...asItem(shown), addedAtMs: physicalMs(shown.cell.hlc) };
    });
  }

  #note(key: RowKey, version: LiveDelta, together: readonly LiveDelta[]): void {
    const { item, dot } = version;
    if (!this.tables.includes(key.table) || hasSeen(this.before.knowledge(key), dot) || !hasSeen(this.after.knowledge(key), dot))
      return;
    if (this.after.versions(key, item).some(isCell)) return;
    const row = this.#rows.get(rowId(key)) ?? { key, versions: new Map<string, LiveDelta[]>() };
    const known = row.versions.get(item) ?? [];
    const noted = known.find((other) => sameDot(other.dot, dot)) ?? version;
    if (noted === version) row.versions.set(item, [...known, version]);
    const cells = together.filter(isCell);
    if (cells.some(isCreation) && cells.length > (this.#merged.get(noted)?.length ?? 1)) this.#merged.set(noted, cells);
    this.#rows.set(rowId(key), row);
  }
}
