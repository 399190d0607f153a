/**
 * The time of each user's latest erasure, for commands that need all records. A Map holds at most 2^24 entries, and would exhaust
 * Node's heap much earlier. These hash tables are outside the heap, and need about 20 bytes for each user, plus the id.
 */
import { crc32 } from 'node:zlib';
import type { RowKey } from '@app/contracts';
import { type Erasure, recordRowOf } from './erasure-rows.js';

export class LatestErasures implements Iterable<Erasure> {
  /** One table for each first row of records, so that growing one needs little spare memory. */
  readonly #tables = new Map<RowKey, PackedTimes>();

  constructor(...sources: readonly Iterable<Erasure>[]) {
    for (const source of sources) for (const erasure of source) this.add(erasure);
  }

  /** Returns the erasures themselves if they already have this form. */
  static from(erasures: Iterable<Erasure>): LatestErasures {
    return erasures instanceof LatestErasures ? erasures : new LatestErasures(erasures);
  }

  /** The number of users. */
  get size(): number {
    return this.#tables.values().reduce((sum, { size }) => sum + size, 0);
  }

  get(user: string): number | undefined {
    return this.#tables.get(recordRowOf(user))?.get(user);
  }

  /** Returns whether the erasure is later than the user's latest one here. */
  lacks({ user, erasedAtMs }: Erasure): boolean {
    return erasedAtMs > (this.get(user) ?? 0);
  }

  add(erasure: Erasure): this {
    const key = recordRowOf(erasure.user);
    if (!this.#tables.has(key)) this.#tables.set(key, new PackedTimes());
    this.#tables.get(key)!.add(erasure);
    return this;
  }

  /** Returns the erasures in groups, each with the first row of its records' path. */
  byRow(): Iterable<readonly [RowKey, Iterable<Erasure>]> {
    return this.#tables;
  }

  *[Symbol.iterator](): Generator<Erasure> {
    for (const table of this.#tables.values()) yield* table;
  }
}

/** An entry is the time as a double, the length of the id in two bytes, and the id. */
const [LENGTH_AT, ID_AT] = [8, 10];

/** A hash table with linear probing. A slot holds the offset of an entry, or 0 if it is empty. */
class PackedTimes implements Iterable<Erasure> {
  size = 0;
  #slots = new Uint32Array(4);
  #entries = Buffer.alloc(0);
  #end = 1;

  get(user: string): number | undefined {
    const offset = this.#slots[this.#slotOf(user)]!;
    return offset === 0 ? undefined : this.#entries.readDoubleLE(offset);
  }

  add({ user, erasedAtMs }: Erasure): void {
    const offset = (this.#slots[this.#slotOf(user)] ||= this.#append(user));
    this.#entries.writeDoubleLE(Math.max(erasedAtMs, this.#entries.readDoubleLE(offset)), offset);
    if (2 * this.size <= this.#slots.length) return;
    const offsets = this.#slots;
    this.#slots = new Uint32Array(2 * offsets.length);
    for (const each of offsets) if (each !== 0) this.#slots[this.#slotOf(this.#userAt(each))] = each;
  }

  *[Symbol.iterator](): Generator<Erasure> {
    for (let offset = 1; offset < this.#end; offset = this.#endOf(offset))
      yield { user: this.#userAt(offset), erasedAtMs: this.#entries.readDoubleLE(offset) };
  }

  /** Returns the offset of a new entry, whose time is 0. */
  #append(user: string): number {
    const [offset, idBytes] = [this.#end, Buffer.byteLength(user)];
    this.#end += ID_AT + idBytes;
    if (this.#end > this.#entries.length) this.#entries = Buffer.concat([this.#entries], Math.ceil(1.25 * this.#end));
    this.#entries.writeUInt16LE(idBytes, offset + LENGTH_AT);
    this.#entries.write(user, offset + ID_AT);
    this.size++;
    return offset;
  }

  /** Returns the user's slot, or else the empty one that the user would get. The hash's lowest byte has chosen this table. */
  #slotOf(user: string): number {
    const slots = this.#slots;
    let slot = (crc32(user) >>> 8) % slots.length;
    while (slots[slot] !== 0 && this.#userAt(slots[slot]!) !== user) slot = (slot + 1) % slots.length;
    return slot;
  }

  #userAt(offset: number): string {
    return this.#entries.toString('utf8', offset + ID_AT, this.#endOf(offset));
  }

  #endOf(offset: number): number {
    return offset + ID_AT + this.#entries.readUInt16LE(offset + LENGTH_AT);
  }
}
