/**
 * The operations applied here recently, so that a replica that lacks only those is sent only those. A missing version can also be found in
 * the row, but a removal leaves nothing there: without this cache, each missing removal would cost a comparison of whole rows (row model,
 * C6). It may forget at any time.
 *
 * Every write adds to it and few are ever read, so they are kept encoded, outside of the heap. As objects, the garbage collector would
 * copy each of them twice. When one generation is full, the one before it is dropped.
 */
import { sameDot, type Dot } from '../../core/causality/dot.js';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { decodeDelta, encodeDelta, type Delta } from '../../core/row/delta.js';

const ROW_MAX_COUNT = 64;
/** About 20,000 favorites. */
const GENERATION_BYTES = 2_000_000;
const NO_EARLIER = 0;

class Generation {
  /** For each delta: where the row's previous one begins, and its bytes. No delta begins at 0. */
  readonly log = new ByteWriter();
  /** Where each row's last delta begins. */
  readonly lastOf = new Map<string, number>();

  constructor() {
    this.log.u8(0);
  }
}

export class RecentDeltas {
  #young = new Generation();
  #old = new Generation();

  /** @param deltas those that changed the row; none may be here already */
  add(rowId: string, deltas: readonly Delta[]): void {
    for (const delta of deltas) {
      if (this.#young.log.length >= GENERATION_BYTES) [this.#old, this.#young] = [this.#young, new Generation()];
      const { log, lastOf } = this.#young;
      const start = log.length;
      log.varint(lastOf.get(rowId) ?? NO_EARLIER);
      log.bytes(encodeDelta(delta));
      lastOf.set(rowId, start);
    }
  }

  /** The last 64 at most, oldest first. */
  of(rowId: string): readonly Delta[] {
    return [...this.#newestFirst(rowId)].reverse();
  }

  /** Those with these dots, in the order of the dots; null if one of them is not among the last 64. */
  find(rowId: string, dots: readonly Dot[]): Delta[] | null {
    const found = new Array<Delta>(dots.length);
    let left = dots.length;
    for (const delta of this.#newestFirst(rowId)) {
      const index = dots.findIndex((dot) => sameDot(dot, delta.dot));
      if (index < 0 || found[index] !== undefined) continue;
      found[index] = delta;
      if (--left === 0) return found;
    }
    return left === 0 ? found : null;
  }

  forget(rowId: string): void {
    this.#young.lastOf.delete(rowId);
    this.#old.lastOf.delete(rowId);
  }

  /** Their values are views of the log, which is only ever appended to. */
  *#newestFirst(rowId: string): Generator<Delta> {
    let count = 0;
    for (const { log, lastOf } of [this.#young, this.#old]) {
      const bytes = log.finish();
      for (let start = lastOf.get(rowId) ?? NO_EARLIER; start !== NO_EARLIER && count++ < ROW_MAX_COUNT;) {
        const reader = new ByteReader(bytes, start);
        start = reader.varint();
        yield decodeDelta(reader.bytes());
      }
    }
  }
}
