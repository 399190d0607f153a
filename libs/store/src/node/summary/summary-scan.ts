/**
 * Builds a Merkle tree, item counts and list sizes in a single scan of the records, in key order. Token order would cost a random read
 * per row. A single-record row is hashed and counted directly from its bytes. A split row is hashed from its header, counted from the
 * names in its order index, and then measured record by record.
 *
 * The scan proceeds in slices while the node accepts writes. A change to a row that the scan has passed is applied
 * to the result. A change to any other row is ignored, because the scan will read the changed row.
 */
import type { RowKey } from '@app/contracts';
import { EMPTY_HEADER, itemCountOfRecord, type RowHeader } from '../../core/row/row-header.js';
import { isHeaderKey, isItemKey } from '../../core/row/row-keys.js';
import type { RowNames } from '../../core/row/row-names.js';
import { RowTree, type RowTreePorts } from '../repair/row-tree.js';
import { itemBytesIn, type RecordGrowth } from '../rows/record-growth.js';
import type { ItemGains } from '../rows/row-drafts.js';
import { inlineOf, isCorruption, rowId } from '../rows/row-records.js';
import { isEmpty } from '../rows/row-store.js';
import type { KeyCursor } from '../walk/key-cursor.js';
import type { ItemCounts } from './item-counts.js';
import { emptyRowsGained, ListSizes } from './list-sizes.js';

export interface SummaryScanPorts extends RowTreePorts {
  /** Whether a row counts toward the size of a list. */
  readonly isMeasured: (key: RowKey) => boolean;
}

/** What a split row costs, in addition to the bytes of its records. */
const SPLIT_ROW_COST_BYTES = 4_096;
const NAME_COST_BYTES = 256;

export class SummaryScan {
  readonly tree: RowTree;
  readonly sizes = new ListSizes();
  rowCount = 0;
  /** The first record that is not in the sizes. Null before the first step. */
  position: Uint8Array | null = null;
  /** The id of the last row that is in the tree and the counts. Ids sort like the keys of their records. */
  #lastId = '';
  readonly #uncheckedRows: RowKey[] = [];
  /** Reported once the engine's scan has ended. */
  readonly #faults: { readonly key: RowKey; readonly error: unknown }[] = [];

  /**
   * @param counts empty, or null to build only the tree
   * @param repairsIndex whether to restore missing token index entries, which costs a random read per row
   */
  constructor(
    private readonly ports: SummaryScanPorts,
    readonly counts: ItemCounts | null,
    readonly repairsIndex = false,
  ) {
    this.tree = new RowTree(ports);
    this.tree.load();
  }

  changed(key: RowKey, leaf: number, before: RowHeader, after: RowHeader, gains: ItemGains): void {
    if (rowId(key) > this.#lastId) return;
    this.tree.changed(key, before, after, leaf);
    this.counts?.add(key.table, leaf, gains);
    this.#addEmptyRows(key, emptyRowsGained(before, after));
  }

  grew(row: RowKey, growth: readonly RecordGrowth[]): void {
    if (this.position === null) return;
    for (const { key, bytes } of growth) if (Buffer.compare(key, this.position) < 0) this.sizes.add(row, bytes);
  }

  /**
   * Spends the budget of a cursor that starts at `position`. Returns true once all rows have been read; the caller must then adopt the
   * result in the same event loop iteration. Must not be called inside an engine callback.
   * @throws STORE_RECORD_CORRUPT if the table cannot be read
   */
  step(cursor: KeyCursor): boolean {
    try {
      do {
        const { next, failing, isAtEnd } = this.#readRecords(cursor);
        for (const key of failing) this.#reportDamage(key);
        for (const { key, error } of this.#faults.splice(0)) this.ports.rows.failed(key, error);
        if (next !== null && next.id <= this.#lastId) cursor.skip(next);
        else if (next !== null) this.#readRow(next, cursor);
        for (const key of this.#uncheckedRows.splice(0)) this.ports.rows.ensureTokenEntry(key);
        if (isAtEnd) return true;
      } while (cursor.hasBudget);
      return false;
    } finally {
      this.position = cursor.position;
    }
  }

  /** Stops before a row (`next`) that must be read through the row store, or before the order index of a row that was read so. */
  #readRecords(cursor: KeyCursor): { next: RowNames | null; failing: RowNames[]; isAtEnd: boolean } {
    let next: RowNames | null = null;
    const failing: RowNames[] = [];
    const isAtEnd = cursor.read((row, key, record) => {
      const isHeader = isHeaderKey(key, row);
      if (record === null) {
        if (isHeader) failing.push(row);
        return true;
      }
      const isNew = row.id > this.#lastId;
      if (!(isNew ? isHeader && this.#addInlineRow(row, record) : isHeader || isItemKey(key, row))) {
        next = row;
        return false;
      }
      if (isNew) this.#passed(row);
      if (this.ports.isMeasured(row)) this.sizes.add(row, itemBytesIn(row, key, record));
      cursor.spend(record.length);
      return true;
    });
    return { next, failing, isAtEnd };
  }

  /** Returns false, and adds nothing, unless the record is a well-formed single-record row without a damage mark. */
  #addInlineRow(key: RowNames, record: Uint8Array): boolean {
    let digest;
    try {
      const items = inlineOf(record);
      if (items === null) return false;
      items.check();
      digest = this.ports.hasher.digestOfRecord(record);
      if (digest === null) return false;
      this.counts?.add(key.table, key.leaf, items);
    } catch (error) {
      if (!isCorruption(error)) this.#faults.push({ key, error });
      return false;
    }
    this.tree.added(key, key.leaf, digest);
    this.#addEmptyRows(key, Number(itemCountOfRecord(record) === 0));
    return true;
  }

  /** The row store detects damage, and queues a rebuild for any row that is marked as damaged. */
  #readRow(key: RowNames, cursor: KeyCursor): void {
    const { rows } = this.ports;
    const { leaf } = key;
    const names = this.counts?.covers(key.table, leaf) === true ? rows.itemNames(key) : [];
    const header = rows.header(key, false);
    this.tree.changed(key, EMPTY_HEADER, header, leaf);
    this.#addEmptyRows(key, emptyRowsGained(EMPTY_HEADER, header));
    this.counts?.add(key.table, leaf, new Map(names.map((name) => [name, 1])));
    cursor.spend(SPLIT_ROW_COST_BYTES + names.length * NAME_COST_BYTES);
    this.#passed(key);
  }

  #addEmptyRows(key: RowKey, count: number): void {
    if (count !== 0 && this.ports.isMeasured(key)) this.sizes.addEmptyRows(key, count);
  }

  #reportDamage(key: RowNames): void {
    const { rows } = this.ports;
    const header = rows.header(key, false); // marks the row, unless its header is cached
    if (!header.isDamaged && !isEmpty(header)) rows.markDamaged(key);
  }

  #passed(key: RowNames): void {
    this.#lastId = key.id;
    this.rowCount++;
    if (this.repairsIndex) this.#uncheckedRows.push(key);
  }
}
