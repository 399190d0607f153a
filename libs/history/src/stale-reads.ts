/** Counts, per level, the reads that missed a write acknowledged before they began, which ONE allows. */
import {
  isQuorum,
  isRead,
  isWrite,
  lastEffectMs,
  type Level,
  type Operation,
  type ReadOperation,
  type WriteOperation,
} from './history.js';

export interface Staleness {
  readonly reads: number;
  readonly stale: number;
  /** The longest time between a write's acknowledgement and the start of a read that missed it, in ms. */
  readonly worstMs: number;
}

/** A read is stale if it omits an added film or shows a removed one, as defined by `addsLost` and `removedCameBack`. */
export function staleReads(history: readonly Operation[]): ReadonlyMap<Level, Staleness> {
  const levels = new Map<Level, Staleness>();
  for (const operations of Map.groupBy(history, ({ user }) => user).values()) {
    const writesByFilm = Map.groupBy(
      operations.filter(isWrite).filter(({ outcome, kind }) => outcome !== 'refused' && (kind === 'add' || kind === 'remove')),
      ({ film }) => film,
    );
    for (const read of operations.filter(isRead)) {
      if (read.outcome !== 'acknowledged') continue;
      const shown = new Set(read.films);
      let behindMs = 0;
      for (const [film, writes] of writesByFilm) behindMs = Math.max(behindMs, missedMs(read, shown.has(film), writes));
      const { reads, stale, worstMs } = levels.get(read.level) ?? { reads: 0, stale: 0, worstMs: 0 };
      levels.set(read.level, { reads: reads + 1, stale: stale + Number(behindMs > 0), worstMs: Math.max(worstMs, behindMs) });
    }
  }
  return levels;
}

/** Returns the age in ms of the oldest acknowledged write that the read contradicts, or 0 if there is none. */
function missedMs(read: ReadOperation, isShown: boolean, writes: readonly WriteOperation[]): number {
  let worstMs = 0;
  for (const write of writes) {
    if (write.outcome !== 'acknowledged' || !isQuorum(write) || write.endMs! >= read.startMs) continue;
    if ((write.kind === 'add') === isShown) continue;
    const isExplained = writes.some(
      (other) => other.kind !== write.kind && lastEffectMs(other) >= write.startMs && other.startMs < read.endMs!,
    );
    if (!isExplained) worstMs = Math.max(worstMs, read.startMs - write.endMs!);
  }
  return worstMs;
}
