/** The dates of items in lists with limits (docs/internals/retention.md). */
import { physicalMs, readingAt } from '../causality/hybrid-logical-clock.js';
import { isPlace, type Delta } from './delta.js';

/** A move does not count, because it is dated by the clock of one node. Neither does a removal. */
const lastWriteOf = (deltas: readonly Delta[]): number =>
  deltas.reduce((last, delta) => (delta.version === null || isPlace(delta) ? last : Math.max(last, delta.hlc)), 0);

/** Returns when an item was last written, in ms since 1970. A set shows the earliest of its concurrent versions (F38). */
export const lastWrittenAtMs = (versions: readonly Delta[]): number => physicalMs(lastWriteOf(versions));

/** Returns the timestamp of a refresh, which does not depend on this node's clock (F39). */
export function refreshReading(atMs: number, versions: readonly Delta[], pending: Delta | null): number {
  const earlier = lastWriteOf(pending === null ? versions : [...versions, pending]);
  return Math.max(readingAt(atMs), Math.min(earlier + 1, Number.MAX_SAFE_INTEGER));
}
