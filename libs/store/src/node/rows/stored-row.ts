/**
 * A whole row in the form in which it is stored. A node that lacks the row can write these records unchanged, which costs a small
 * fraction of decoding, hashing and encoding every version.
 *
 * Checksums cannot show that a record is missing, and the receiver would treat a missing item as removed (row model, F8). A row
 * is therefore checked against its header, both by the sender and by the receiver.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { CausalContext } from '../../core/causality/causal-context.js';
import { NOTHING_KNOWN, type RowSnapshot } from '../../core/row/causal-map.js';
import { isCell, type LiveDelta } from '../../core/row/delta.js';
import type { InlineItems } from '../../core/row/inline-items.js';
import { decodeItem } from '../../core/row/item-record.js';
import { decodeHeader, sameBytes, type RowHeader } from '../../core/row/row-header.js';
import { RowNames } from '../../core/row/row-names.js';
import type { ItemGains } from './row-drafts.js';
import { inlineOf, type RecordReader } from './row-records.js';

/** A record without its checksum, which must already have been verified. */
export interface StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class StoredRow {
  readonly header: RowHeader;
  /** Null if the row is split into one record per item. */
  readonly inline: InlineItems | null;
  /** The items of a split row. Empty for a single-record row, whose items are not decoded. */
  readonly splitItems = new Map<string, readonly LiveDelta[]>();

  /**
   * @param records all records of the row, in key order; referenced, not copied
   * @throws STORE_RECORD_CORRUPT unless the records form a complete row that is not marked damaged
   */
  constructor(
    readonly key: RowNames,
    readonly records: readonly StoredRecord[],
  ) {
    const [first] = records;
    if (first === undefined || !sameBytes(first.key, key.keys.header())) throw notWhole('has no header');
    this.header = decodeHeader(first.value);
    if (this.header.isDamaged) throw notWhole('is marked damaged');
    this.inline = inlineOf(first.value);
    if (this.inline === null) this.#readSplitItems();
    else if (records.length > 1) throw notWhole('has both inline items and item records');
    else this.inline.check();
  }

  /**
   * Reads a row from one state of the table (C7).
   * @param header the row's first record, if the caller has just read it
   * @returns null if the row is split and larger than `maxBytes`
   * @throws STORE_RECORD_CORRUPT if the row is missing, incomplete or damaged
   */
  static read(reader: RecordReader, row: RowKey, maxBytes: number, header?: StoredRecord): StoredRow | null {
    const names = row instanceof RowNames ? row : new RowNames(row.table, row.row);
    const key = header?.key ?? names.keys.header();
    const value = header?.value ?? reader.get(key);
    if (value === undefined) throw notWhole('has no header');
    if (inlineOf(value) !== null) return new StoredRow(names, [{ key, value }]);
    const records: StoredRecord[] = [];
    let byteCount = 0;
    reader.scan(names.keys.all(), (recordKey, bytes) => {
      if (bytes === null) throw notWhole('has a record that fails its checksum');
      records.push({ key: Buffer.from(recordKey), value: Buffer.from(bytes) });
      byteCount += recordKey.length + bytes.length;
      return byteCount <= maxBytes;
    });
    return byteCount > maxBytes ? null : new StoredRow(names, records);
  }

  /** Total size of the keys and values. */
  get byteCount(): number {
    return this.records.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  }

  /** Returns the items that are present. */
  gains(): ItemGains {
    if (this.inline !== null) return this.inline;
    const gains = new Map<string, number>();
    for (const [item, versions] of this.splitItems) if (versions.some(isCell)) gains.set(item, 1);
    return gains;
  }

  /**
   * Decodes the row for a replica that must merge it with its own copy.
   * @throws STORE_RECORD_CORRUPT
   */
  snapshot(): RowSnapshot {
    const versions = [...(this.inline?.all() ?? this.splitItems).values()].flat();
    const { context, voided } = this.header;
    return { base: NOTHING_KNOWN, context, voided, live: CausalContext.of(versions.map(({ dot }) => dot)), versions };
  }

  #readSplitItems(): void {
    const { keys } = this.key;
    const { end } = keys.all();
    let previous = this.records[0]!.key;
    let itemCount = 0;
    let orderCount = 0;
    for (const { key, value } of this.records.slice(1)) {
      const kind = Buffer.compare(key, previous) > 0 && Buffer.compare(key, end) < 0 ? keys.kindOf(key) : null;
      previous = key;
      if (kind === 'order') orderCount++;
      else if (kind === 'item') {
        const item = keys.itemOf(key);
        const versions = decodeItem(value, item);
        this.splitItems.set(item, versions);
        if (versions.some(isCell)) itemCount++;
      } else throw notWhole('has a record that does not belong to it');
    }
    if (itemCount !== this.header.itemCount || orderCount !== itemCount)
      throw notWhole(`has ${itemCount} items and ${orderCount} order entries, but its header counts ${this.header.itemCount}`);
  }
}

const notWhole = (problem: string): TriptychError => new TriptychError('STORE_RECORD_CORRUPT', `the row ${problem}`);
