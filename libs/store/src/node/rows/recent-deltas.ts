/**
 * Caches recently applied deltas. If a replica lacks only recent operations, it can then be sent just those deltas. A missing
 * version can also be found in the row, but a removal leaves no record there. Without this cache, every missed removal would
 * require comparing whole rows (row model, C6). Entries may be dropped at any time.
 *
 * Every write adds an entry and few are ever read, so deltas are stored encoded, off the heap. If they were stored as objects,
 * the garbage collector would copy each one twice. The cache has two generations. When the current generation is full, the
 * previous one is dropped.
 */
import { stringBytes } from '@app/time';
import { assert } from '@app/contracts';
import { dotText, type Dot } from '../../core/causality/dot.js';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { knob } from '../../core/knob.js';
import { decodeDelta, encodeDelta, type Delta } from '../../core/row/delta.js';

/** How many of a row's deltas a lookup examines, unless the caller allows more. */
export const RECENT_COUNT = 64;
/** About 20,000 small items. */
const GENERATION_BYTES = 2_000_000;
/** For the index of a generation, which outweighs the deltas if row names are long. */
const INDEX = { maxBytes: 4_000_000, entryBytes: 56 };
const NO_EARLIER = 0;

class Generation {
  /** Each entry holds the offset of the row's previous entry, followed by the encoded delta. Offset 0 is reserved for "none". */
  readonly log = new ByteWriter();
  /** The offset of each row's newest entry. */
  readonly lastOf = new Map<string, number>();
  indexBytes = 0;

  constructor() {
    this.log.u8(0);
  }
}

export class RecentDeltas {
  #young = new Generation();
  #old = new Generation();

  /** @param deltas the deltas that changed the row; they must not be cached already */
  add(rowId: string, deltas: readonly Delta[]): void {
    for (const delta of deltas) {
      const isFull = this.#young.log.length >= knob(GENERATION_BYTES) || this.#young.indexBytes >= INDEX.maxBytes;
      if (isFull) [this.#old, this.#young] = [this.#young, new Generation()];
      const { log, lastOf } = this.#young;
      const start = log.length;
      const earlier = lastOf.get(rowId) ?? NO_EARLIER;
      if (earlier === NO_EARLIER) this.#young.indexBytes += INDEX.entryBytes + stringBytes(rowId);
      log.varint(earlier);
      log.bytes(encodeDelta(delta));
      lastOf.set(rowId, start);
    }
  }

  /** Returns up to the last `maxCount` deltas of the row, oldest first. */
  of(rowId: string, maxCount = knob(RECENT_COUNT)): readonly Delta[] {
    return [...this.#newestFirst(rowId, maxCount)].reverse();
  }

  /** Returns the deltas for the given dots, in the same order, or null if any is not among the last `maxCount`. */
  find(rowId: string, dots: readonly Dot[], maxCount = knob(RECENT_COUNT)): Delta[] | null {
    const found = new Array<Delta>(dots.length);
    const wanted = new Map(dots.map((dot, index) => [dotText(dot), index]));
    for (const delta of this.#newestFirst(rowId, maxCount)) {
      const name = dotText(delta.dot);
      const index = wanted.get(name);
      if (index === undefined) continue;
      found[index] = delta;
      wanted.delete(name);
      if (wanted.size === 0) break;
    }
    return wanted.size === 0 ? found : null;
  }

  forget(rowId: string): void {
    this.#young.lastOf.delete(rowId);
    this.#old.lastOf.delete(rowId);
  }

  /** The yielded values are views into the log. This is safe because the log is append-only. */
  *#newestFirst(rowId: string, maxCount: number): Generator<Delta> {
    let count = 0;
    for (const { log, lastOf } of [this.#young, this.#old]) {
      const bytes = log.finish();
      for (let start = lastOf.get(rowId) ?? NO_EARLIER; start !== NO_EARLIER && count++ < maxCount;) {
        const reader = new ByteReader(bytes, start);
        const earlier = reader.varint();
        assert(earlier < start, 'the recent deltas of a row link backwards');
        start = earlier;
        yield decodeDelta(reader.bytes());
      }
    }
  }
}
