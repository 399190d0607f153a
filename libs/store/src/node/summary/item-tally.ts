/**
 * A hash table from item names to a fixed number of counters each. It is stored in a few typed arrays, and is keyed by the bytes
 * of a name. Counting the items of a stored row therefore allocates nothing. A Map would need a string for each lookup, and an
 * array object for each item.
 *
 * An item whose counters are all zero keeps its entry until the table is next resized.
 */
import type { ByteReader } from '../../core/codec/byte-reader.js';
import type { ByteWriter } from '../../core/codec/byte-writer.js';

/** The maximum number of items that a tally tracks. Once it has rejected an item, it accepts no new ones. */
export const ITEMS_MAX = 200_000;
const CAPACITY_MIN = 64;
const COUNT_MAX = 2 ** 32 - 1;

export class ItemTally {
  /** Whether ITEMS_MAX was reached. If so, a missing item has an unknown count rather than zero. */
  isFull = false;
  /** Open addressing, at most half full. Holds an entry's index plus one, or 0. */
  #slots = new Int32Array(0);
  /** Entry i has the name #names[#starts[i], #starts[i + 1]), in the table #tables[i]. */
  #starts = new Uint32Array(1);
  #names = new Uint8Array(1_024);
  #tables = new Uint16Array(0);
  #counts = new Uint32Array(0);
  #entryCount = 0;
  /** Entries with a counter above zero. */
  #liveCount = 0;

  /**
   * @param width counters per item
   * @param seed seeds the hash function, so that colliding names differ between clusters
   */
  constructor(
    private readonly width: number,
    private readonly seed: number,
  ) {
    this.#resize();
  }

  /** Adds `gain` to one counter of the item named bytes[start, end). A counter never drops below zero. */
  add(table: number, bytes: Uint8Array, start: number, end: number, counter: number, gain: number): void {
    let entry = this.#slots[this.#slotOf(table, bytes, start, end)]! - 1;
    if (entry < 0) {
      if (gain <= 0) return;
      this.isFull ||= this.#liveCount >= ITEMS_MAX;
      if (this.isFull) return;
      if (this.#entryCount === this.#tables.length) this.#resize();
      entry = this.#append(table, bytes, start, end);
    }
    const at = entry * this.width + counter;
    const before = this.#counts[at]!;
    const after = Math.max(0, before + gain);
    if (before === 0 && after > 0 && !this.#isLive(entry)) this.#liveCount++;
    this.#counts[at] = after;
    if (before > 0 && after === 0 && !this.#isLive(entry)) this.#liveCount--;
  }

  /** Returns a view of an item's counters, or null if the item has no entry. */
  get(table: number, name: Uint8Array): Uint32Array | null {
    const entry = this.#slots[this.#slotOf(table, name, 0, name.length)]! - 1;
    return entry < 0 ? null : this.#counts.subarray(entry * this.width, (entry + 1) * this.width);
  }

  /** Returns the number of items whose counters are known to differ from those in a tally of the same width. */
  differences(other: ItemTally): number {
    let count = 0;
    let shared = 0;
    for (let entry = 0; entry < this.#entryCount; entry++) {
      const slot = other.#slotOf(this.#tables[entry]!, this.#names, this.#starts[entry]!, this.#starts[entry + 1]!);
      const theirs = other.#slots[slot]! - 1;
      if (theirs < 0) {
        if (!other.isFull && this.#isLive(entry)) count++;
        continue;
      }
      if (other.#isLive(theirs)) shared++;
      let isSame = true;
      for (let i = 0; i < this.width; i++)
        isSame &&= this.#counts[entry * this.width + i] === other.#counts[theirs * this.width + i];
      if (!isSame) count++;
    }
    return count + (this.isFull ? 0 : other.#liveCount - shared);
  }

  encode(writer: ByteWriter): void {
    writer.varint(this.#liveCount);
    for (let entry = 0; entry < this.#entryCount; entry++) {
      if (!this.#isLive(entry)) continue;
      writer.varint(this.#tables[entry]!);
      writer.bytes(this.#names.subarray(this.#starts[entry], this.#starts[entry + 1]));
      for (let i = 0; i < this.width; i++) writer.varint(this.#counts[entry * this.width + i]!);
    }
    writer.u8(Number(this.isFull));
  }

  /**
   * Fills an empty tally from the output of `encode`.
   * @throws STORE_RECORD_CORRUPT
   */
  decode(reader: ByteReader, tableCount: number): void {
    for (let left = reader.varint(); left > 0; left--) {
      const table = reader.varint();
      const name = reader.bytes();
      if (table >= tableCount || this.get(table, name) !== null) throw reader.corrupt('duplicate item or unknown table');
      for (let i = 0; i < this.width; i++) {
        const count = reader.varint();
        if (count > COUNT_MAX) throw reader.corrupt('a count exceeds 2^32 - 1');
        this.add(table, name, 0, name.length, i, count);
      }
    }
    if (reader.oneOf([false, true])) this.isFull = true;
  }

  #isLive(entry: number): boolean {
    for (let i = 0; i < this.width; i++) if (this.#counts[entry * this.width + i] !== 0) return true;
    return false;
  }

  /** Returns the slot that holds the item, or the free slot where it belongs. */
  #slotOf(table: number, bytes: Uint8Array, start: number, end: number): number {
    let hash = this.seed ^ table;
    for (let at = start; at < end; at++) {
      hash = Math.imul(hash ^ bytes[at]!, 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hash & mask;
    while (slots[slot] !== 0 && !this.#isNamed(slots[slot]! - 1, table, bytes, start, end)) slot = (slot + 1) & mask;
    return slot;
  }

  #isNamed(entry: number, table: number, bytes: Uint8Array, start: number, end: number): boolean {
    const from = this.#starts[entry]!;
    if (this.#starts[entry + 1]! - from !== end - start) return false;
    const names = this.#names;
    for (let i = end - start - 1; i >= 0; i--) if (names[from + i] !== bytes[start + i]) return false;
    return this.#tables[entry] === table;
  }

  #append(table: number, bytes: Uint8Array, start: number, end: number): number {
    const entry = this.#entryCount++;
    let to = this.#starts[entry]!;
    if (to + end - start > this.#names.length) {
      const names = new Uint8Array(2 * (to + end - start));
      names.set(this.#names);
      this.#names = names;
    }
    this.#slots[this.#slotOf(table, bytes, start, end)] = entry + 1;
    for (let at = start; at < end; at++) this.#names[to++] = bytes[at]!;
    this.#starts[entry + 1] = to;
    this.#tables[entry] = table;
    return entry;
  }

  /** Moves the live entries into new arrays with room for twice as many. */
  #resize(): void {
    const { width } = this;
    const [starts, tables, counts, entryCount] = [this.#starts, this.#tables, this.#counts, this.#entryCount];
    const capacity = Math.max(CAPACITY_MIN, 2 * this.#liveCount);
    this.#slots = new Int32Array(2 ** Math.ceil(Math.log2(2 * capacity)));
    this.#starts = new Uint32Array(capacity + 1);
    this.#tables = new Uint16Array(capacity);
    this.#counts = new Uint32Array(capacity * width);
    this.#entryCount = 0;
    for (let old = 0; old < entryCount; old++) {
      let sum = 0;
      for (let i = 0; i < width; i++) sum += this.#counts[this.#entryCount * width + i] = counts[old * width + i]!;
      // Names only move towards the start, so they can be compacted in place.
      if (sum > 0) this.#append(tables[old]!, this.#names, starts[old]!, starts[old + 1]!);
    }
  }
}
