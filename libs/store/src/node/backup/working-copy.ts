/**
 * The single copy into which a restore merges the rows of all backed-up nodes. A node may have missed writes, but once all nodes
 * have been merged, the copy holds every write acknowledged before the mark. The copy is a bare table without a log, because an
 * interrupted restore starts again.
 *
 * As in repair, rows are merged whole, with their causal contexts. A removed item is therefore not brought back by a node that
 * missed the removal, or by a device that later retries an old request. Hints are applied too, because they may be the only
 * copies of a write that was acknowledged by a sloppy quorum.
 *
 * Replicas are nearly always equal, so most rows need no merge. The first replica of a single-record row is copied, and the others
 * are only compared with it (row-copy.ts).
 */
import { isOverflowRow, type RowKey, SYSTEM_TABLE, TriptychError } from '@app/contracts';
import { seal, unseal } from '../../core/codec/log-record.js';
import { decodeHint, hintRange } from '../../core/hints/hint-record.js';
import { coversKnowledge } from '../../core/row/causal-map.js';
import { featureOf, indexFeature, OVERFLOW_FEATURE } from '../../core/membership/features.js';
import { decodeDelta } from '../../core/row/delta.js';
import { decodeHeader, EMPTY_HEADER, type RowHasher } from '../../core/row/row-header.js';
import { RowKeys, rowOfRecordKey } from '../../core/row/row-keys.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { MAX_VALUE_BYTES, type Mutation, type StorageEngine } from '../../ports/storage-engine.js';
import { INDEXES_KEY, indexesOfRecord } from '../owners/indexed-lists.js';
import type { Settle } from '../rows/row-drafts.js';
import { rowId, RowRecords, type RecordReader } from '../rows/row-records.js';
import { RowStore } from '../rows/row-store.js';
import { rowsIn } from '../walk/rows-in.js';
import { BufferedTable } from '../storage/buffered-table.js';
import { recordsOf, type SealedRecord } from './archived-records.js';
import { isSameRow, rehashed } from './row-copy.js';
import { readerOf, snapshotOfRecords } from './row-snapshot.js';
import { isContained } from '../containment.js';
import { deletionOf } from '../rows/row-repairs.js';

const RECORDS_PER_ITERATION = 1_000;
/** Copied records per transaction. Token index entries are scattered, so larger transactions rewrite fewer pages per entry. */
const COPIES_AT_ONCE = 8_192;
const HINTS = hintRange(null, null);
const NO_BYTES = new Uint8Array(0);

export interface MergeCounts {
  rows: number;
  /** The number of kept rows that had damaged records. Their intact records were merged. */
  damagedRows: number;
}

export class WorkingCopy {
  /** The records, with verified checksums. */
  readonly reader: RecordReader;
  /** The rows. Change them only through `write`. */
  readonly rows: RowStore;
  readonly #table: OrderedTable;
  /** Copied records that are not yet in the table. A node has each row only once, so nothing reads them before `merge` ends. */
  #copies: SealedRecord[] = [];
  readonly #skipped = new Set<string>();
  /** The indexes that any merged node had. Their entries are left out. */
  readonly #indexes = new Set<string>();
  /** A failed write, as on a full disk, must not be mistaken for the failure of one row. */
  #tableFailure: unknown;
  #settlements: (() => void)[] = [];

  /**
   * @param table an empty table, which the caller closes
   * @param hasher uses the hash key of the target cluster
   * @param onSkipped receives each row that cannot be processed, and is left out. Without it, such a row fails the whole copy.
   */
  constructor(
    table: OrderedTable,
    private readonly hasher: RowHasher,
    private readonly tables: readonly TableSchema[],
    private readonly onSkipped?: (key: RowKey, cause: unknown) => void,
  ) {
    this.#table = new BufferedTable(table);
    this.reader = readerOf(this.#table);
    const siblings = new Map(tables.map(({ name, siblings }) => [name, siblings]));
    const write: StorageEngine['write'] = (batch, settled, _, shown) => {
      if (batch.some(({ value }) => (value?.length ?? 0) > MAX_VALUE_BYTES))
        throw new TriptychError('STORE_VALUE_TOO_LARGE', 'a record exceeds the storage size limit');
      this.#apply(batch.map(({ key, value }) => ({ key, value: value && seal(key, value) })));
      this.#settlements.push(() => (shown?.(), settled()));
    };
    const siblingRuleOf = (name: string) => siblings.get(name) ?? 'latest';
    this.rows = new RowStore({ ...this.reader, write }, hasher, siblingRuleOf, () => {});
  }

  /**
   * Merges the rows and hints of one node, yielding every few rows.
   * @param records in key order. If reading them throws, the rows that were read in full remain merged.
   * @param keeps selects the rows to merge; the others are only counted
   */
  *merge(records: Iterable<SealedRecord>, keeps: (key: RowKey) => boolean = () => true): Generator<void, MergeCounts> {
    const counts: MergeCounts = { rows: 0, damagedRows: 0 };
    let row: { readonly key: RowKey; readonly records: SealedRecord[] } | null = null;
    const endRow = (): void => {
      if (row === null) return;
      counts.rows++;
      const { key, records: ofRow } = row;
      if (keeps(key) && this.orSkip(key, () => this.#mergeRow(key, ofRow)) === 'damaged') counts.damagedRows++;
    };
    let count = 0;
    try {
      for (const record of records) {
        if (++count % RECORDS_PER_ITERATION === 0) yield;
        const key = record.key[0] === 0 ? null : rowOfRecordKey(record.key);
        if (key === null) this.#readNodeRecord(record, keeps);
        else if (key.row === row?.key.row && key.table === row.key.table) row.records.push(record);
        else {
          endRow();
          row = { key, records: [record] };
        }
      }
      endRow();
    } finally {
      this.#flushCopies();
    }
    return counts;
  }

  /**
   * Runs a task on one row. If the row cannot be processed (containment.ts), deletes it from the copy and returns undefined. Part of
   * such a row could hold items that another replica, or an erasure, has removed.
   */
  orSkip<T>(key: RowKey, task: () => T): T | undefined {
    if (this.#skipped.size > 0 && this.#skipped.has(rowId(key))) return undefined;
    try {
      return task();
    } catch (error) {
      if (this.#tableFailure !== undefined) throw this.#tableFailure;
      if (this.onSkipped === undefined || (error instanceof TriptychError && !isContained(error))) throw error;
      this.#skipped.add(rowId(key));
      this.#apply([{ key: tokenIndexKey(key), value: null }, ...deletionOf(this.reader, key)]);
      this.onSkipped(key, (error as Error).cause ?? error);
      return undefined;
    }
  }

  /** Runs one write on `rows` to completion, and throws if it fails. */
  write(begin: (settle: Settle) => void): void {
    begin((error) => {
      if (error !== undefined) throw error;
    });
    for (const settle of this.#settlements.splice(0)) settle();
  }

  /** Returns the features that a cluster must activate to store and index these rows, yielding every few rows. */
  *features(): Generator<void, string[]> {
    const features = new Set<string | null>([...this.#indexes].map(indexFeature));
    const records = new RowRecords(
      this.reader,
      () => 'latest',
      () => undefined,
    );
    let count = 0;
    for (const { name } of this.tables.filter(({ updatable }) => updatable === true)) {
      for (const key of rowsIn(this.reader, name)) {
        for (const versions of this.orSkip(key, () => records.items(key))?.values() ?? [])
          for (const version of versions) features.add(featureOf(version));
        if (++count % RECORDS_PER_ITERATION === 0) yield;
      }
    }
    if (rowsIn(this.reader, SYSTEM_TABLE).some(isOverflowRow)) features.add(OVERFLOW_FEATURE);
    return [...features].filter((feature) => feature !== null);
  }

  /** Yields the token index and all rows as a node stores them, in key order. */
  records(): Iterable<SealedRecord> {
    return recordsOf(this.#table);
  }

  #mergeRow(key: RowKey, records: readonly SealedRecord[]): 'intact' | 'damaged' {
    const headerKey = new RowKeys(key.table, key.row).header();
    const held = this.reader.get(headerKey);
    const arriving = records.length === 1 ? unseal(headerKey, records[0]!.value) : null;
    if (arriving !== null && held !== undefined && isSameRow(held, arriving)) return 'intact';
    const copy = arriving !== null && held === undefined ? rehashed(key, arriving, this.hasher) : null;
    if (copy !== null) {
      this.#copy(headerKey, copy);
      this.#copy(tokenIndexKey(key), NO_BYTES);
      return 'intact';
    }
    const { snapshot, isDamaged } = snapshotOfRecords(key, records);
    if (!coversKnowledge(held === undefined ? EMPTY_HEADER : decodeHeader(held), snapshot))
      this.write((settle) => this.rows.merge(key, snapshot, settle));
    return isDamaged ? 'damaged' : 'intact';
  }

  #readNodeRecord({ key, value }: SealedRecord, keeps: (key: RowKey) => boolean): void {
    if (key[1] === INDEXES_KEY[1] && Buffer.compare(key, INDEXES_KEY) === 0)
      for (const index of indexesOfRecord(unseal(key, value) ?? undefined)) this.#indexes.add(index);
    const isHint = key[1] === HINTS.start[1] && Buffer.compare(key, HINTS.start) >= 0 && Buffer.compare(key, HINTS.end) < 0;
    const intact = isHint ? unseal(key, value) : null;
    if (intact === null) return;
    // Copy the hint, because the row store caches recent deltas, and a view would keep its whole group in memory.
    const hint = decodeHint(Uint8Array.from(intact));
    if (keeps(hint.key))
      this.orSkip(hint.key, () => this.write((settle) => this.rows.apply(hint.key, decodeDelta(hint.delta), settle)));
  }

  #copy(key: Uint8Array, value: Uint8Array): void {
    if (this.#copies.push({ key, value: seal(key, value) }) === COPIES_AT_ONCE) this.#flushCopies();
  }

  #apply(mutations: readonly Mutation[]): void {
    try {
      this.#table.apply(mutations);
    } catch (error) {
      throw (this.#tableFailure = error);
    }
  }

  #flushCopies(): void {
    this.#apply(this.#copies.splice(0));
  }
}
