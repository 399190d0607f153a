/**
 * A context with many actors, kept in its encoded form (causal-context.ts). A row gains an actor with each start of a node, but a
 * request touches only one or two of them. Decoding, changing and encoding such a context therefore copies bytes, instead of creating
 * a string and an array for each actor.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { ActorId } from './dot.js';

/** Inclusive intervals as a flat array [first, last, first, last, ...], ascending and never adjacent. */
export type Intervals = readonly number[];

export const NO_INTERVALS: Intervals = [];
const ID_BYTES = 8;

export class PackedContext {
  /**
   * @param entries for each actor, sorted: its id and its intervals
   * @param offsets the start of each entry, and then the end of the last
   */
  private constructor(
    readonly entries: Uint8Array,
    private readonly offsets: readonly number[],
    readonly dotCount: number,
  ) {}

  /** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a valid encoding */
  static read(reader: ByteReader, actorCount: number): PackedContext {
    const start = reader.offset;
    const offsets = [0];
    let previousHigh = -1;
    let previousLow = -1;
    let dotCount = 0;
    for (let a = 0; a < actorCount; a++) {
      const high = reader.u32();
      const low = reader.u32();
      const intervalCount = reader.varint();
      if (high < previousHigh || (high === previousHigh && low <= previousLow) || intervalCount === 0)
        throw reader.corrupt('a context has an empty or out-of-order actor');
      previousHigh = high;
      previousLow = low;
      let last = -1;
      for (let i = 0; i < intervalCount; i++) {
        last += reader.varint() + 2;
        const length = reader.varint();
        last += length;
        dotCount += length + 1;
      }
      if (!Number.isSafeInteger(last)) throw reader.corrupt('a counter in a context exceeds 2^53 - 1');
      offsets.push(reader.offset - start);
    }
    return new PackedContext(reader.copiedSince(start), offsets, dotCount);
  }

  get actorCount(): number {
    return this.offsets.length - 1;
  }

  intervalsOf(actor: ActorId): Intervals {
    const index = this.#indexOf(actor);
    return index < 0 ? NO_INTERVALS : this.intervalsAt(index);
  }

  actorAt(index: number): ActorId {
    return new ByteReader(this.entries, this.offsets[index]).hex(ID_BYTES) as ActorId;
  }

  intervalsAt(index: number): Intervals {
    return readIntervals(new ByteReader(this.entries, this.offsets[index]! + ID_BYTES));
  }

  /** Replaces the actor's intervals. Without any, the actor is removed. */
  with(actor: ActorId, intervals: Intervals): PackedContext {
    const { entries, offsets } = this;
    const found = this.#indexOf(actor);
    const [index, next] = found < 0 ? [~found, ~found] : [found, found + 1];
    const [start, end] = [offsets[index]!, offsets[next]!];
    const writer = new ByteWriter(32);
    if (intervals.length > 0) writeEntry(actor, intervals, writer);
    const growth = writer.length - (end - start);
    const changed = new Uint8Array(entries.length + growth);
    changed.set(entries.subarray(0, start));
    changed.set(writer.finish(), start);
    changed.set(entries.subarray(end), end + growth);
    const gained = dotCountOf(intervals) - (found < 0 ? 0 : dotCountOf(this.intervalsAt(found)));
    if (growth === 0) return new PackedContext(changed, offsets, this.dotCount + gained);
    const moved = offsets.slice(0, intervals.length > 0 ? index + 1 : index);
    for (let at = next; at < offsets.length; at++) moved.push(offsets[at]! + growth);
    return new PackedContext(changed, moved, this.dotCount + gained);
  }

  equals(other: PackedContext): boolean {
    return this.dotCount === other.dotCount && Buffer.compare(this.entries, other.entries) === 0;
  }

  /** Returns the actors that `other` lacks, or has with other intervals. */
  actorsUnlike(other: PackedContext): ActorId[] {
    const actors: ActorId[] = [];
    if (this.equals(other)) return actors;
    for (let index = 0, theirs = 0; index < this.actorCount; index++) {
      const start = this.offsets[index]!;
      while (theirs < other.actorCount && other.#compare(theirs, this.entries, start, ID_BYTES) < 0) theirs++;
      // No entry is the beginning of another.
      const isAlike =
        theirs < other.actorCount && other.#compare(theirs, this.entries, start, this.offsets[index + 1]! - start) === 0;
      if (isAlike) theirs++;
      else actors.push(this.actorAt(index));
    }
    return actors;
  }

  /** Returns the actor's index or, if the actor is absent, the bitwise complement of its insertion point. */
  #indexOf(actor: ActorId): number {
    ID.clear();
    ID.hex(actor);
    const id = ID.finish();
    let low = 0;
    let high = this.actorCount - 1;
    while (low <= high) {
      const middle = (low + high) >> 1;
      const order = this.#compare(middle, id, 0, ID_BYTES);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle - 1;
    }
    return ~low;
  }

  /** Compares the first bytes of an entry with those at `start`. */
  #compare(index: number, bytes: Uint8Array, start: number, byteCount: number): number {
    const offset = this.offsets[index]!;
    for (let i = 0; i < byteCount; i++) {
      const order = this.entries[offset + i]! - bytes[start + i]!;
      if (order !== 0) return order;
    }
    return 0;
  }
}

const ID = new ByteWriter(ID_BYTES);

/** Layout: 8-byte id and interval count; per interval: preceding gap and length. */
export function writeEntry(actor: ActorId, intervals: Intervals, writer: ByteWriter): void {
  writer.hex(actor);
  writer.varint(intervals.length / 2);
  let end = 0;
  for (let i = 0; i < intervals.length; i += 2) {
    writer.varint(intervals[i]! - end - 1);
    writer.varint(intervals[i + 1]! - intervals[i]!);
    end = intervals[i + 1]! + 1;
  }
}

/** Reads the part of an entry that follows the id. */
export function readIntervals(reader: ByteReader): Intervals {
  const intervals: number[] = [];
  for (let left = reader.varint(), end = 0; left > 0; left--) {
    const first = end + reader.varint() + 1;
    const last = first + reader.varint();
    if (!Number.isSafeInteger(last)) throw reader.corrupt('a counter in a context exceeds 2^53 - 1');
    intervals.push(first, last);
    end = last + 1;
  }
  return intervals.slice(); // contexts are cached, so trim the spare capacity (`push` allocates 17 slots)
}

export function dotCountOf(intervals: Intervals): number {
  let count = 0;
  for (let i = 0; i < intervals.length; i += 2) count += intervals[i + 1]! - intervals[i]! + 1;
  return count;
}
