/**
 * Checks that an acknowledged position takes effect. A position is *known* once a quorum has acknowledged a write that reported
 * it, or a quorum read has shown it. A move, or an add with a placement, replaces every position that was known when it began.
 *
 * The rule compares positions only for equality, so it holds under any clock skew.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

/** Runs the check on the operations of one list. */
export function checkPositions(operations: readonly Operation[]): Violation[] {
  const reads = operations.filter(isRead).filter((read) => read.outcome === 'acknowledged' && isQuorum(read));
  const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
  return [...Map.groupBy(writes, ({ film }) => film)].flatMap(([film, ofFilm]) => positionsIgnored(film, ofFilm, reads));
}

function positionsIgnored(film: string, writes: readonly WriteOperation[], reads: readonly ReadOperation[]): Violation[] {
  const knownMs = new Map<string | undefined, number>();
  const note = (position: string | undefined, atMs: number): void => {
    if (position !== undefined) knownMs.set(position, Math.min(knownMs.get(position) ?? Infinity, atMs));
  };
  for (const write of writes) note(write.position, lastEffectMs(write));
  for (const read of reads) note(read.positions?.[film], read.endMs!);

  return writes
    .filter(({ kind, hasPlacement }) => kind === 'move' || hasPlacement === true)
    .flatMap((newer): Violation[] => {
      const read = reads.find((each) => {
        const position = each.positions?.[film];
        if (each.startMs <= lastEffectMs(newer) || (knownMs.get(position) ?? Infinity) >= newer.startMs) return false;
        return !writes.some((other) => other !== newer && other.startMs <= each.endMs! && mayRestore(other, position!, newer));
      });
      if (read === undefined) return [];
      const what = `${film} has its old position in ${read.id}, though ${newer.id} placed it elsewhere`;
      return [{ rule: 'position-ignored', what, operations: [newer.id, read.id] }];
    });
}

/**
 * Returns whether a write that no quorum ordered before or after `newer` can bring back an older position. It can replace
 * `newer` without having seen the older version. An add can also write the item again at the position that it found.
 */
function mayRestore(other: WriteOperation, position: string, newer: WriteOperation): boolean {
  const effectMs = lastEffectMs(other);
  if (effectMs < newer.startMs || (effectMs < Infinity && other.startMs > newer.endMs!)) return false;
  return (other.endMs ?? Infinity) >= newer.startMs || (other.kind === 'add' && (other.position ?? position) === position);
}
