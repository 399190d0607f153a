/**
 * A small row stores its items inside its header record. Reading the list then takes one lookup, and a small item needs about a
 * quarter of the disk space of separate records.
 *
 *     total byte length of the items
 *     for each item: name, length of the rest, number of values, value indexes, live versions without values (item-record.ts)
 *     for each value: length + 1, then its bytes; or 0 for a free index, which the next new value reuses
 *
 * Every change copies the whole record, so a row that outgrows INLINE_ROW_BYTES switches to one record per item. It never
 * switches back, because a row near the limit would be rewritten repeatedly. Digests do not depend on the layout.
 */
import { Buffer } from 'node:buffer';
import { type Item, TriptychError } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { knob } from '../knob.js';
import { asItem, showItem, type SiblingRule } from './causal-map.js';
import { isCell, type LiveDelta } from './delta.js';
import { decodeVersions, encodeVersions } from './item-record.js';
import { sameBytes } from './row-header.js';

/** Room for about 35 small items. LMDB fits two records of this size and their keys in a page; larger records take whole pages. */
export const INLINE_ROW_BYTES = 1_900;

export type RowItems = ReadonlyMap<string, readonly LiveDelta[]>;

interface Entry {
  readonly start: number;
  readonly end: number;
}

type Values = (Uint8Array | null)[];

/** Spare capacity, usually enough for one new item and its value. */
const ROOM_BYTES = 256;
const SEARCHED_MAX = 8;
const NO_VERSIONS: readonly LiveDelta[] = [];

/** An immutable view of a row's inline items. Every method throws TriptychError STORE_RECORD_CORRUPT on a malformed record. */
export class InlineItems {
  static readonly NONE = new InlineItems(Uint8Array.of(0));
  readonly #record: Buffer;
  readonly #start: number;
  readonly #itemsStart: number;
  readonly #itemsEnd: number;
  readonly #end: number;

  /** @param record holds the items at [start, end); referenced, not copied */
  constructor(record: Uint8Array, start = 0, end = record.length) {
    this.#record = record instanceof Buffer ? record : Buffer.from(record.buffer, record.byteOffset, record.byteLength);
    const reader = new ByteReader(this.#record, start, end);
    const itemsBytes = reader.varint();
    this.#itemsStart = reader.offset;
    reader.skip(itemsBytes);
    this.#itemsEnd = reader.offset;
    this.#start = start;
    this.#end = end;
  }

  /** The size of the encoded items, which is 0 if there are none. @internal */
  get byteCount(): number {
    return this.#end - this.#start - 1;
  }

  /** The encoded items, as a view of the record. */
  get bytes(): Uint8Array {
    return this.#record.subarray(this.#start, this.#end);
  }

  /**
   * Validates the length of every item. Call this after reading a record. Lookups can then trust the record, so they can rule out an
   * absent item with one native search instead of stepping through the items.
   */
  check(): void {
    if (this.#readItems().skipFields() % 2 !== 0) corrupt('an item has only a name');
  }

  versions(item: string): readonly LiveDelta[] {
    const entry = this.#find(item);
    if (entry === null) return [];
    const reader = new ByteReader(this.#record, entry.start, entry.end);
    return decodeEntry(reader.string(), reader, this.#readValues());
  }

  /** Like `versions` for each item. The cost of many lookups is bounded by the row, which is decoded once. */
  versionsOfAll(items: readonly string[]): (readonly LiveDelta[])[] {
    if (items.length <= knob(SEARCHED_MAX)) return items.map((item) => this.versions(item));
    const all = this.all();
    return items.map((item) => all.get(item) ?? NO_VERSIONS);
  }

  all(): Map<string, readonly LiveDelta[]> {
    const values = this.#readValues();
    const reader = this.#readItems();
    const all = new Map<string, readonly LiveDelta[]>();
    while (reader.remaining > 0) {
      const item = reader.string();
      all.set(item, decodeEntry(item, reader, values));
    }
    return all;
  }

  /** Returns the items as readers see them, in record order. */
  shown(siblings: SiblingRule): Item[] {
    const values = this.#readValues();
    const reader = this.#readItems();
    const items: Item[] = [];
    while (reader.remaining > 0) {
      const shown = showItem(decodeEntry(reader.string(), reader, values), siblings);
      if (shown !== null) items.push(asItem(shown));
    }
    return items;
  }

  /** Calls `visit` with the name of each visible item, as the UTF-8 bytes record[start, end). Call `check` first. */
  visitShown(visit: (record: Uint8Array, start: number, end: number) => void): void {
    const record = this.#record;
    const reader = this.#readItems();
    while (reader.remaining > 0) {
      const nameBytes = reader.varint();
      const start = reader.offset;
      reader.skip(nameBytes);
      const restBytes = reader.varint();
      // The rest starts with the number of cells. An item without a cell has only positions.
      if (record[reader.offset] !== 0) visit(record, start, start + nameBytes);
      reader.skip(restBytes);
    }
  }

  /** Returns a copy with `changes` applied, or null if it would exceed `maxBytes`. An item without versions is removed. */
  with(changes: RowItems, maxBytes: number): InlineItems | null {
    const values = this.#readValues();
    const writer = new ByteWriter(this.#end - this.#itemsStart + ROOM_BYTES);
    const items = writer.beginBytes();
    const hasGone = this.#writeOthers(changes, writer);
    for (const [item, versions] of changes) {
      if (versions.length > 0) encodeEntry(item, versions, values, writer);
      if (writer.length > maxBytes) return null;
    }
    writer.endBytes(items);
    if (hasGone) dropUnused(values, new ByteReader(writer.finish()).bytes());
    for (const value of values) {
      writer.varint(value === null ? 0 : value.length + 1);
      if (value !== null) writer.fixed(value);
    }
    return writer.length > maxBytes ? null : new InlineItems(writer.finish());
  }

  /** Copies the items that are not in `changes`. Returns true if any existing item was skipped. */
  #writeOthers(changes: RowItems, writer: ByteWriter): boolean {
    const gone: Entry[] = [];
    for (const item of changes.keys()) {
      const entry = this.#find(item);
      if (entry !== null) gone.push(entry);
    }
    let from = this.#itemsStart;
    for (const { start, end } of gone.sort((a, b) => a.start - b.start)) {
      writer.copy(this.#record, from, start);
      from = end;
    }
    writer.copy(this.#record, from, this.#itemsEnd);
    return gone.length > 0;
  }

  #readItems(): ByteReader {
    return new ByteReader(this.#record, this.#itemsStart, this.#itemsEnd);
  }

  #find(item: string): Entry | null {
    if (this.#itemsStart === this.#itemsEnd) return null;
    const found = this.#record.indexOf(item, this.#itemsStart, 'latin1');
    if (found < 0 || found >= this.#itemsEnd) return null;
    const reader = this.#readItems();
    while (reader.remaining > 0) {
      const start = reader.offset;
      const isFound = reader.skipString(item);
      reader.skip(reader.varint());
      if (isFound) return { start, end: reader.offset };
    }
    return null;
  }

  /** Copies each value, because cached pages are long-lived and a view would keep the whole record in memory. */
  #readValues(): Values {
    const reader = new ByteReader(this.#record, this.#itemsEnd, this.#end);
    const values: Values = [];
    while (reader.remaining > 0) {
      const length = reader.varint();
      values.push(length === 0 ? null : reader.copied(length - 1));
    }
    return values;
  }
}

function encodeEntry(item: string, versions: readonly LiveDelta[], values: Values, writer: ByteWriter): void {
  writer.string(item);
  const entry = writer.beginBytes();
  const cells = versions.filter(isCell);
  writer.varint(cells.length);
  for (const { version } of cells) writer.varint(numberOf(version.value, values));
  encodeVersions(versions, writer, writeNothing);
  writer.endBytes(entry);
}

/** Used as `writeValue`, because an inline row stores its values separately, after the items. */
function writeNothing(): void {}

function decodeEntry(item: string, reader: ByteReader, values: Values): readonly LiveDelta[] {
  const length = reader.varint();
  const end = reader.offset + length;
  const numbers = reader.list(() => reader.varint());
  let next = 0;
  const versions = decodeVersions(
    reader,
    item,
    () => values[numbers[next++] ?? values.length] ?? corrupt(`${item} refers to a missing value`),
  );
  if (reader.offset !== end) corrupt(`${item} has the wrong length`);
  return versions;
}

/** Returns the index of a value. A new value is inserted at a free index, or appended. */
function numberOf(value: Uint8Array, values: Values): number {
  let number = values.findIndex((known) => known !== null && sameBytes(known, value));
  if (number < 0) number = values.indexOf(null);
  if (number < 0) number = values.length;
  values[number] = value;
  return number;
}

function dropUnused(values: Values, items: Uint8Array): void {
  const used = new Set<number>();
  const reader = new ByteReader(items);
  while (reader.remaining > 0) {
    reader.skip(reader.varint());
    const length = reader.varint();
    const end = reader.offset + length;
    for (const number of reader.list(() => reader.varint())) used.add(number);
    reader.skip(end - reader.offset);
  }
  for (const number of values.keys()) if (!used.has(number)) values[number] = null;
  while (values.at(-1) === null) values.pop();
}

function corrupt(message: string): never {
  throw new TriptychError('STORE_RECORD_CORRUPT', message);
}
