/**
 * The store's version vector: an immutable set of dots (operation ids, see dot.ts), stored as intervals of counters per actor. A
 * row's context is the set of operations applied to the row.
 *
 * A dot that was prepared but never committed leaves a gap, which costs one extra interval. The usual representation stores the
 * highest contiguous counter plus individual dots, so it would grow with every dot after the gap (row model, C2).
 */
import { hash } from 'node:crypto';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { ActorId, Dot } from './dot.js';
import { dotCountOf, type Intervals, NO_INTERVALS, PackedContext, readIntervals, writeEntry } from './packed-context.js';

/** A context with more actors is packed. */
const UNPACKED_MAX = 16;

export class CausalContext {
  static readonly EMPTY = new CausalContext([], []);
  /** The encoded actors, cached once they have been encoded twice. Caching pays because every reply contains the row's context. */
  #bytes: Uint8Array | null = null;
  #wasEncoded = false;
  #hash: string | null = null;

  /**
   * `actors` is sorted, and may be shared between contexts. `ranges` holds at least one interval for each actor. Both are empty if
   * the context is `packed`.
   */
  private constructor(
    private readonly actors: readonly ActorId[],
    private readonly ranges: readonly Intervals[],
    private readonly packed: PackedContext | null = null,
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
    return CausalContext.#from(actors, ranges);
  }

  static #from(actors: readonly ActorId[], ranges: readonly Intervals[]): CausalContext {
    if (actors.length <= UNPACKED_MAX) return new CausalContext(actors, ranges);
    return CausalContext.#fromPacked(PackedContext.read(new ByteReader(entriesOf(actors, ranges)), actors.length));
  }

  static #fromPacked(packed: PackedContext): CausalContext {
    if (packed.actorCount > UNPACKED_MAX) return new CausalContext(NO_ACTORS, NO_RANGES, packed);
    const actors = actorsOf(packed);
    return new CausalContext(
      actors,
      actors.map((_, index) => packed.intervalsAt(index)),
    );
  }

  get isEmpty(): boolean {
    return this.actors.length === 0 && this.packed === null;
  }

  get actorCount(): number {
    return this.packed === null ? this.actors.length : this.packed.actorCount;
  }

  get dotCount(): number {
    return this.packed?.dotCount ?? this.ranges.reduce((count, intervals) => count + dotCountOf(intervals), 0);
  }

  /** 96 bits of the SHA-256 of the encoded actors, in base64url. Tokens hold it, so it must never change. */
  get hash(): string {
    return (this.#hash ??= hash('sha256', this.packed?.entries ?? entriesOf(this.actors, this.ranges), 'base64url').slice(0, 16));
  }

  /** An upper estimate of the memory that the context takes, with the encodings that are cached for it. */
  get heapBytes(): number {
    if (this.isEmpty) return 0;
    if (this.packed !== null) return 800 + 2 * this.packed.entries.length + 14 * this.actorCount;
    let bytes = 400 + 104 * this.actorCount;
    for (let index = 0; index < this.ranges.length; index++) bytes += 12 * this.ranges[index]!.length;
    return bytes;
  }

  has(dot: Dot): boolean {
    if (this.packed !== null) return contains(this.packed.intervalsOf(dot.actor), dot.counter);
    const index = indexOf(this.actors, dot.actor);
    return index >= 0 && contains(this.ranges[index]!, dot.counter);
  }

  /** Returns the actor's highest counter, or 0 if the actor has no dots. */
  highest(actor: ActorId): number {
    if (this.packed !== null) return this.packed.intervalsOf(actor).at(-1) ?? 0;
    const index = indexOf(this.actors, actor);
    return index < 0 ? 0 : this.ranges[index]!.at(-1)!;
  }

  /** Returns the counter up to which the actor has no gap, or 0. @internal */
  contiguous(actor: ActorId): number {
    const [from, to] = this.intervalsOf(actor);
    return from === 1 ? to! : 0;
  }

  with({ actor, counter }: Dot): CausalContext {
    const { actors, ranges, packed } = this;
    if (packed !== null) {
      const held = packed.intervalsOf(actor);
      return contains(held, counter) ? this : CausalContext.#fromPacked(packed.with(actor, unite(held, [counter, counter])));
    }
    const index = indexOf(actors, actor);
    if (index < 0) return CausalContext.#from(inserted(actors, ~index, actor), inserted(ranges, ~index, [counter, counter]));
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
    if (other.packed !== null && this.packed === null) return other.union(this);
    const theirs = other.actorsUnlike(this);
    if (this.packed !== null && theirs.length <= UNPACKED_MAX) return this.combined(this.packed, other, theirs, unite);
    const actors = [...new Set([...this.actorsUnlike(CausalContext.EMPTY), ...theirs])].sort();
    return CausalContext.#from(
      actors,
      actors.map((actor) => unite(this.intervalsOf(actor), other.intervalsOf(actor))),
    );
  }

  minus(other: CausalContext): CausalContext {
    if (other.isEmpty || this.isEmpty) return this;
    if (this.packed !== null && other.packed === null) return this.combined(this.packed, other, other.actors, subtract);
    const actors: ActorId[] = [];
    const ranges: Intervals[] = [];
    for (const actor of this.actorsUnlike(other)) {
      const rest = subtract(this.intervalsOf(actor), other.intervalsOf(actor));
      if (rest.length === 0) continue;
      actors.push(actor);
      ranges.push(rest);
    }
    return CausalContext.#from(actors, ranges);
  }

  covers(other: CausalContext): boolean {
    return other.isEmpty || other.minus(this).isEmpty;
  }

  equals(other: CausalContext): boolean {
    if (this.packed !== null || other.packed !== null) return other.packed !== null && this.packed?.equals(other.packed) === true;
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
    const { packed, actorCount } = this;
    for (let index = 0; index < actorCount; index++) {
      const actor = packed?.actorAt(index) ?? this.actors[index]!;
      const intervals = packed?.intervalsAt(index) ?? this.ranges[index]!;
      for (let i = 0; i < intervals.length; i += 2) yield { actor, from: intervals[i]!, to: intervals[i + 1]! };
    }
  }

  /** Layout: actor count, and then an entry for each actor, sorted (packed-context.ts). */
  encode(writer: ByteWriter): void {
    const { actors, ranges, packed } = this;
    writer.varint(packed === null ? actors.length : packed.actorCount);
    if (packed !== null) return writer.fixed(packed.entries);
    // Copied, because a small view would keep the whole buffer pool in memory.
    if (actors.length >= 2 && this.#wasEncoded) return writer.fixed((this.#bytes ??= new Uint8Array(entriesOf(actors, ranges))));
    this.#wasEncoded = true;
    for (let index = 0; index < actors.length; index++) writeEntry(actors[index]!, ranges[index]!, writer);
  }

  /** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a valid encoding */
  static decode(reader: ByteReader): CausalContext {
    const actorCount = reader.varint();
    if (actorCount === 0) return CausalContext.EMPTY;
    if (actorCount > UNPACKED_MAX) return CausalContext.#fromPacked(PackedContext.read(reader, actorCount));
    const actors: ActorId[] = [];
    const ranges: Intervals[] = [];
    let previous = '';
    for (let a = 0; a < actorCount; a++) {
      const actor = reader.hex(8) as ActorId;
      const intervals = readIntervals(reader);
      if (actor <= previous || intervals.length === 0) throw reader.corrupt('a context has an empty or out-of-order actor');
      previous = actor;
      actors.push(actor);
      ranges.push(intervals);
    }
    return new CausalContext(actors, ranges);
  }

  private intervalsOf(actor: ActorId): Intervals {
    if (this.packed !== null) return this.packed.intervalsOf(actor);
    const index = indexOf(this.actors, actor);
    return index < 0 ? NO_INTERVALS : this.ranges[index]!;
  }

  /** Returns the actors. It may omit those that have the same intervals in `other`. */
  private actorsUnlike(other: CausalContext): readonly ActorId[] {
    if (this.packed === null) return this.actors;
    return other.packed === null ? actorsOf(this.packed) : this.packed.actorsUnlike(other.packed);
  }

  /** Combines the intervals of a few `actors` with those that they have in `other`. */
  private combined(
    packed: PackedContext,
    other: CausalContext,
    actors: readonly ActorId[],
    combine: typeof unite,
  ): CausalContext {
    let result = packed;
    for (const actor of actors) {
      const held = packed.intervalsOf(actor);
      const intervals = combine(held, other.intervalsOf(actor));
      if (dotCountOf(intervals) !== dotCountOf(held)) result = result.with(actor, intervals);
    }
    return result === packed ? this : CausalContext.#fromPacked(result);
  }
}

const NO_ACTORS: readonly ActorId[] = [];
const NO_RANGES: readonly Intervals[] = [];

const actorsOf = (packed: PackedContext): ActorId[] =>
  Array.from({ length: packed.actorCount }, (_, index) => packed.actorAt(index));

function entriesOf(actors: readonly ActorId[], ranges: readonly Intervals[]): Uint8Array {
  const writer = new ByteWriter();
  for (let index = 0; index < actors.length; index++) writeEntry(actors[index]!, ranges[index]!, writer);
  return writer.finish();
}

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
