/**
 * The store's version vector: an immutable set of dots (operation ids, see dot.ts), stored as intervals of counters per actor. A
 * row's context is the set of operations applied to the row.
 *
 * A dot that was prepared but never committed leaves a gap, which costs one extra interval. The usual representation stores the
 * highest contiguous counter plus individual dots, so it would grow with every dot after the gap (row model, C2).
 */
import type { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { ActorId, Dot } from './dot.js';

/** Inclusive intervals as a flat array [first, last, first, last, ...], ascending and never adjacent. */
type Intervals = readonly number[];

export class CausalContext {
  static readonly EMPTY = new CausalContext([], []);
  /**
   * The encoded context, cached once it has been encoded twice. Caching pays because every reply contains the row's context, and
   * the context grows with each node restart.
   */
  #bytes: Uint8Array | null = null;
  #wasEncoded = false;

  /** `actors` is sorted, and may be shared between contexts. `ranges` holds at least one interval for each actor. */
  private constructor(
    private readonly actors: readonly ActorId[],
    private readonly ranges: readonly Intervals[],
  ) {}

  static of(dots: Iterable<Dot>): CausalContext {
    const byActor = Map.groupBy(dots, (dot) => dot.actor);
    const actors = [...byActor.keys()].sort();
    const ranges = actors.map((actor) => {
      const intervals: number[] = [];
      for (const { counter } of byActor.get(actor)!.sort((a, b) => a.counter - b.counter)) {
        const end = intervals.length - 1;
        if (end > 0 && counter <= intervals[end]! + 1) intervals[end] = counter;
        else intervals.push(counter, counter);
      }
      return intervals;
    });
    return new CausalContext(actors, ranges);
  }

  get isEmpty(): boolean {
    return this.actors.length === 0;
  }

  get actorCount(): number {
    return this.actors.length;
  }

  get dotCount(): number {
    let count = 0;
    for (const { from, to } of this.intervals()) count += to - from + 1;
    return count;
  }

  /** An upper estimate of the memory that the context takes, with the encodings that are cached for it. */
  get heapBytes(): number {
    if (this.isEmpty) return 0;
    let bytes = 400 + 104 * this.actorCount;
    for (const intervals of this.ranges) bytes += 12 * intervals.length;
    return bytes;
  }

  has(dot: Dot): boolean {
    const index = indexOf(this.actors, dot.actor);
    return index >= 0 && contains(this.ranges[index]!, dot.counter);
  }

  /** Returns the actor's highest counter, or 0 if the actor has no dots. */
  highest(actor: ActorId): number {
    const index = indexOf(this.actors, actor);
    return index < 0 ? 0 : this.ranges[index]!.at(-1)!;
  }

  with({ actor, counter }: Dot): CausalContext {
    const { actors, ranges } = this;
    const index = indexOf(actors, actor);
    if (index < 0) return new CausalContext(inserted(actors, ~index, actor), inserted(ranges, ~index, [counter, counter]));
    const intervals = ranges[index]!;
    const last = intervals.length - 1;
    if (counter === intervals[last]! + 1)
      return new CausalContext(actors, replaced(ranges, index, replaced(intervals, last, counter)));
    return contains(intervals, counter)
      ? this
      : new CausalContext(actors, replaced(ranges, index, unite(intervals, [counter, counter])));
  }

  without(dot: Dot): CausalContext {
    return this.has(dot) ? this.minus(CausalContext.EMPTY.with(dot)) : this;
  }

  union(other: CausalContext): CausalContext {
    if (other === this || other.isEmpty) return this;
    if (this.isEmpty) return other;
    const actors = [...new Set([...this.actors, ...other.actors])].sort();
    return new CausalContext(
      actors,
      actors.map((actor) => unite(this.intervalsOf(actor), other.intervalsOf(actor))),
    );
  }

  minus(other: CausalContext): CausalContext {
    if (other.isEmpty || this.isEmpty) return this;
    const actors: ActorId[] = [];
    const ranges: Intervals[] = [];
    this.actors.forEach((actor, index) => {
      const rest = subtract(this.ranges[index]!, other.intervalsOf(actor));
      if (rest.length === 0) return;
      actors.push(actor);
      ranges.push(rest);
    });
    return new CausalContext(actors, ranges);
  }

  covers(other: CausalContext): boolean {
    return other.isEmpty || other.minus(this).isEmpty;
  }

  equals(other: CausalContext): boolean {
    if (this.actors.length !== other.actors.length) return false;
    for (let index = 0; index < this.actors.length; index++) {
      const ours = this.ranges[index]!;
      const theirs = other.ranges[index]!;
      if (this.actors[index] !== other.actors[index] || theirs.length !== ours.length) return false;
      for (let i = 0; i < ours.length; i++) if (ours[i] !== theirs[i]) return false;
    }
    return true;
  }

  *dots(): Generator<Dot> {
    for (const { actor, from, to } of this.intervals()) {
      for (let counter = from; counter <= to; counter++) yield { actor, counter };
    }
  }

  /** Sorted by actor, then counter; both ends are inclusive. */
  *intervals(): Generator<{ readonly actor: ActorId; readonly from: number; readonly to: number }> {
    for (const [index, actor] of this.actors.entries()) {
      const intervals = this.ranges[index]!;
      for (let i = 0; i < intervals.length; i += 2) yield { actor, from: intervals[i]!, to: intervals[i + 1]! };
    }
  }

  /** Layout: actor count; per actor, sorted: 8-byte id and interval count; per interval: preceding gap and length. */
  encode(writer: ByteWriter): void {
    if (this.actors.length < 2 || !this.#wasEncoded) {
      this.#wasEncoded = true;
      return this.encodeActors(writer);
    }
    if (this.#bytes === null) {
      const own = new ByteWriter();
      this.encodeActors(own);
      this.#bytes = new Uint8Array(own.finish()); // copied, because a small view would keep the whole buffer pool in memory
    }
    writer.fixed(this.#bytes);
  }

  private encodeActors(writer: ByteWriter): void {
    writer.varint(this.actors.length);
    for (let index = 0; index < this.actors.length; index++) {
      const intervals = this.ranges[index]!;
      writer.hex(this.actors[index]!);
      writer.varint(intervals.length / 2);
      let end = 0;
      for (let i = 0; i < intervals.length; i += 2) {
        writer.varint(intervals[i]! - end - 1);
        writer.varint(intervals[i + 1]! - intervals[i]!);
        end = intervals[i + 1]! + 1;
      }
    }
  }

  /** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a valid encoding */
  static decode(reader: ByteReader): CausalContext {
    const actorCount = reader.varint();
    if (actorCount === 0) return CausalContext.EMPTY;
    const actors: ActorId[] = [];
    const ranges: Intervals[] = [];
    let previous = '';
    for (let a = 0; a < actorCount; a++) {
      const actor = reader.hex(8) as ActorId;
      const intervalCount = reader.varint();
      if (actor <= previous || intervalCount === 0) throw reader.corrupt('a context has an empty or out-of-order actor');
      previous = actor;
      const intervals: number[] = [];
      let end = 0;
      for (let i = 0; i < intervalCount; i++) {
        const first = end + reader.varint() + 1;
        const last = first + reader.varint();
        if (!Number.isSafeInteger(last)) throw reader.corrupt('a counter in a context exceeds 2^53 - 1');
        intervals.push(first, last);
        end = last + 1;
      }
      actors.push(actor);
      ranges.push(intervals.slice()); // contexts are cached, so trim the spare capacity (`push` allocates 17 slots)
    }
    return new CausalContext(actors, ranges);
  }

  private intervalsOf(actor: ActorId): Intervals {
    const index = indexOf(this.actors, actor);
    return index < 0 ? NO_INTERVALS : this.ranges[index]!;
  }
}

const NO_INTERVALS: Intervals = [];

/** Returns the actor's index or, if the actor is absent, the bitwise complement of its insertion point. */
function indexOf(actors: readonly ActorId[], actor: ActorId): number {
  let low = 0;
  let high = actors.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const found = actors[middle]!;
    if (found === actor) return middle;
    if (found < actor) low = middle + 1;
    else high = middle - 1;
  }
  return ~low;
}

const inserted = <T>(values: readonly T[], index: number, value: T): readonly T[] =>
  values.length === 0 ? [value] : values.toSpliced(index, 0, value);

function replaced<T>(values: readonly T[], index: number, value: T): readonly T[] {
  const copy = values.slice();
  copy[index] = value;
  return copy;
}

function contains(intervals: Intervals, counter: number): boolean {
  let low = 0;
  let high = intervals.length / 2 - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    if (counter < intervals[2 * middle]!) high = middle - 1;
    else if (counter > intervals[2 * middle + 1]!) low = middle + 1;
    else return true;
  }
  return false;
}

function unite(a: Intervals, b: Intervals): Intervals {
  const united: number[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    const fromA = j >= b.length || (i < a.length && a[i]! <= b[j]!);
    const first = fromA ? a[i]! : b[j]!;
    const last = fromA ? a[i + 1]! : b[j + 1]!;
    if (fromA) i += 2;
    else j += 2;
    const end = united.length - 1;
    if (end > 0 && first <= united[end]! + 1) united[end] = Math.max(united[end]!, last);
    else united.push(first, last);
  }
  return united;
}

function subtract(a: Intervals, b: Intervals): Intervals {
  const rest: number[] = [];
  let j = 0;
  for (let i = 0; i < a.length; i += 2) {
    let first = a[i]!;
    const last = a[i + 1]!;
    while (j < b.length && b[j + 1]! < first) j += 2;
    let k = j;
    while (k < b.length && b[k]! <= last) {
      if (b[k]! > first) rest.push(first, b[k]! - 1);
      first = b[k + 1]! + 1;
      k += 2;
    }
    if (first <= last) rest.push(first, last);
  }
  return rest;
}
