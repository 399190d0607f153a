/** Replays the log of one node from a restore point, to show what else a row held when it lost an item. */
import type { Item, RowKey } from '@app/contracts';
import { type Group, type Mutation, unseal } from '../core/codec/log-record.js';
import { asItem, showItem } from '../core/row/causal-map.js';
import type { LiveDelta } from '../core/row/delta.js';
import { decodeItem } from '../core/row/item-record.js';
import { lastWrittenAtMs } from '../core/row/refresh.js';
import { isHeaderKey, isItemKey, rowOfRecordKey } from '../core/row/row-keys.js';
import { inlineOf, keysOf, rowId } from '../node/rows/row-records.js';
import { readThroughSegment } from '../node/storage/file-check.js';
import { ArchiveFolder } from './archive-folder.js';
import { type ArchivedChain, runToEnd } from './merge-chains.js';
import type { RestoredRows } from './restored-rows.js';

interface ReplayedRow {
  /** Null marks a removed item. */
  readonly changes: Map<string, Item | null>;
  /** Whether the row has no items besides those in `changes`. */
  readonly isWhole: boolean;
  readonly isInline: boolean;
}

const NO_VALUE = new Uint8Array(0);

export class RowReplay {
  readonly #rows = new Map<string, ReplayedRow>();
  #nextLsn: number | null = null;

  /**
   * @param start the rows at the restore point, or null if the log begins later. Only the items in the log are known then.
   * @param onRemoval `held` has the row's items just before, with the dates of `ListRequest.forLimits`
   */
  constructor(
    private start: RestoredRows | null,
    private readonly isSelected: (key: RowKey) => boolean,
    private readonly onRemoval: (key: RowKey, removed: readonly Item[], held: readonly Item[]) => void,
  ) {}

  /** Takes segments in log order, which may overlap. Throws STORE_RECORD_CORRUPT if one is damaged, or a system error. */
  async replay({ folder, cipher, names, fetch }: Omit<ArchivedChain, 'mark'>): Promise<void> {
    const release = await fetch?.();
    try {
      const disk = new ArchiveFolder(folder, cipher);
      for (const name of names) await runToEnd(readThroughSegment(disk, name, (group) => this.#applyGroup(group)));
    } finally {
      release?.();
    }
  }

  #applyGroup({ firstLsn, batchCount, mutations }: Group): void {
    this.#nextLsn ??= firstLsn;
    if (firstLsn < this.#nextLsn) return;
    if (firstLsn > this.#nextLsn) {
      // Any item may have been removed in the gap.
      this.#rows.clear();
      this.start = null;
    }
    this.#nextLsn = firstLsn + batchCount;
    const byRow = Map.groupBy(mutations, (mutation) => {
      const key = rowOfRecordKey(mutation.key);
      return key !== null && this.isSelected(key) ? rowId(key) : null;
    });
    for (const [id, own] of byRow) if (id !== null) this.#applyToRow(rowOfRecordKey(own[0]!.key)!, own);
  }

  #applyToRow(key: RowKey, mutations: readonly Mutation[]): void {
    const row = this.#rows.get(rowId(key)) ?? { changes: new Map(), isWhole: false, isInline: false };
    const { changes, isInline } = changesIn(key, mutations);
    // A row that outgrows its single record writes all of its items.
    const isWhole = isInline || row.isInline;
    if (isWhole || [...changes.values()].includes(null)) {
      const earlier = row.isWhole ? [] : (this.start?.itemsForLimits(key) ?? []);
      const held = [
        ...earlier.filter(({ item }) => !row.changes.has(item)),
        ...Array.from(row.changes.values()).filter((one) => one !== null),
      ];
      const removed = held.filter(({ item }) => (changes.has(item) ? changes.get(item) === null : isWhole));
      if (removed.length > 0) this.onRemoval(key, removed, held);
    }
    if (!isWhole) for (const [name, item] of changes) row.changes.set(name, item);
    this.#rows.set(rowId(key), isWhole ? { changes, isWhole, isInline } : row);
  }
}

function changesIn(key: RowKey, mutations: readonly Mutation[]): Omit<ReplayedRow, 'isWhole'> {
  const bytesOf = (mutation?: Mutation): Uint8Array | null => (mutation?.value ? unseal(mutation.key, mutation.value) : null);
  const header = bytesOf(mutations.findLast((mutation) => isHeaderKey(mutation.key, key)));
  const inline = header && inlineOf(header);
  const changes = new Map<string, Item | null>();
  if (inline !== null) for (const [name, versions] of inline.all()) changes.set(name, itemOf(versions));
  else {
    for (const mutation of mutations.filter((one) => isItemKey(one.key, key))) {
      const [name, bytes] = [keysOf(key).itemOf(mutation.key), bytesOf(mutation)];
      changes.set(name, bytes && itemOf(decodeItem(bytes, name)));
    }
  }
  return { changes, isInline: inline !== null };
}

/** Omits the value, which would keep a piece of the log in memory. */
function itemOf(versions: readonly LiveDelta[]): Item | null {
  const shown = showItem(versions, 'latest');
  return shown && { ...asItem(shown), value: NO_VALUE, writtenAtMs: lastWrittenAtMs(versions) };
}
