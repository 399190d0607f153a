/**
 * Builds a Merkle tree and item counts in a single scan of the records, in key order. Token order would cost a random read per row.
 * A single-record row is hashed and counted directly from its bytes. For a split row, only the header and the names in the order
 * index are read.
 *
 * The scan proceeds in steps of whole rows while the node accepts writes. A change to a row that the scan has passed is applied
 * to the result. A change to any other row is ignored, because the scan will read the changed row.
 */
import type { RowKey } from '@app/contracts';
import { EMPTY_HEADER, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import { isHeaderKey, ROWS_START, rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowNames } from '../../core/row/row-names.js';
import { MAX_KEY_BYTES, type StorageEngine } from '../../ports/storage-engine.js';
import { RowTree } from '../repair/row-tree.js';
import type { ItemGains } from '../rows/row-drafts.js';
import { inlineOf, isCorruption, rowId } from '../rows/row-records.js';
import { isEmpty, type RowStore } from '../rows/row-store.js';
import type { ItemCounts } from './item-counts.js';

export interface SummaryScanPorts {
  readonly engine: Pick<StorageEngine, 'scan'>;
  readonly rows: RowStore;
  readonly hasher: RowHasher;
  /** 16 bytes, identical on all nodes of the cluster. */
  readonly hashKey: Uint8Array;
}

/** The work of a step is measured in bytes read, plus these fixed costs. */
const RECORD_COST_BYTES = 256;
const SPLIT_ROW_COST_BYTES = 4_096;
const END = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

export class SummaryScan {
  readonly tree: RowTree;
  rowCount = 0;
  /** The id of the last row that was read. Ids sort like the keys of their records. */
  #lastId = '';
  #workLeft = 0;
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
    this.tree = new RowTree(ports.rows, ports.hasher, ports.hashKey);
    this.tree.load();
  }

  changed(key: RowKey, leaf: number, before: RowHeader, after: RowHeader, gains: ItemGains): void {
    if (rowId(key) > this.#lastId) return;
    this.tree.changed(key, before, after, leaf);
    this.counts?.add(key.table, leaf, gains);
  }

  /**
   * Reads about `workBytes` more. Returns true once all rows have been read; the caller must then adopt the result in the same
   * event loop turn. Must not be called inside an engine callback.
   * @throws STORE_RECORD_CORRUPT if the table cannot be read
   */
  step(workBytes: number): boolean {
    for (this.#workLeft = workBytes; this.#workLeft > 0;) {
      const { next, failing, isAtEnd } = this.#readInlineRows();
      for (const key of failing) this.#reportDamage(key);
      for (const { key, error } of this.#faults.splice(0)) this.ports.rows.failed(key, error);
      if (next !== null) this.#readRow(next);
      for (const key of this.#uncheckedRows.splice(0)) this.ports.rows.ensureTokenEntry(key);
      if (next === null && isAtEnd) return true;
    }
    return false;
  }

  /** Reads until the step's budget is spent, or until it reaches a row (`next`) that must be read through the row store. */
  #readInlineRows(): { next: RowNames | null; failing: RowNames[]; isAtEnd: boolean } {
    const found = { next: null as RowNames | null, failing: [] as RowNames[], isAtEnd: true };
    const start = this.#lastId === '' ? ROWS_START : Buffer.from(`${this.#lastId}\x01`, 'latin1');
    this.ports.engine.scan({ start, end: END }, (recordKey, record) => {
      const key = rowOfRecordKey(recordKey);
      if (key === null) return true;
      const names = new RowNames(key.table, key.row);
      const isHeader = isHeaderKey(recordKey, key);
      // If a record fails its checksum, its key may be corrupt and out of order, so the scan must not resume from it.
      if (record === null && isHeader) found.failing.push(names);
      if (record === null || names.id === this.#lastId) return true;
      this.#workLeft -= record.length + RECORD_COST_BYTES;
      if (isHeader && this.#addInlineRow(names, record)) this.#passed(names);
      else found.next = names;
      return (found.isAtEnd = found.next === null && this.#workLeft > 0);
    });
    return found;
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
    return true;
  }

  /** The row store detects damage, and queues a rebuild for any row that is marked as damaged. */
  #readRow(key: RowNames): void {
    const { rows } = this.ports;
    const { leaf } = key;
    const names = this.counts?.covers(key.table, leaf) === true ? rows.itemNames(key) : [];
    this.tree.changed(key, EMPTY_HEADER, rows.header(key, false), leaf);
    this.counts?.add(key.table, leaf, new Map(names.map((name) => [name, 1])));
    this.#workLeft -= SPLIT_ROW_COST_BYTES + names.length * RECORD_COST_BYTES;
    this.#passed(key);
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
