/**
 * Checks read-your-writes and monotonic reads for sessions that carry a token, in any zone and at any level. Writes from other
 * sessions are not covered, because a replica that satisfies a token may lack them.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

/** Returns the time, in ms, from which `write` is certain to be ordered after `other`. */
type KnownFrom = (other: WriteOperation, write: WriteOperation) => number;

/** Runs the session checks on the operations of one list. */
export function checkSessions(operations: readonly Operation[], knownFromMs: KnownFrom = lastEffectMs): Violation[] {
  const violations: Violation[] = [];
  const writesByFilm = Map.groupBy(
    operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused'),
    ({ film }) => film,
  );
  for (const own of Map.groupBy(
    operations.filter(({ keptToken }) => keptToken === true),
    ({ session }) => session,
  ).values()) {
    const reads = own
      .filter(isRead)
      .filter(({ outcome }) => outcome === 'acknowledged')
      .sort((a, b) => a.startMs - b.startMs);
    for (const [film, writes] of writesByFilm) {
      const ownWrites = own.filter(isWrite).filter((write) => write.film === film && write.outcome === 'acknowledged');
      for (const violation of [
        ...ownWritesUnseen(film, ownWrites, reads, writes, knownFromMs),
        ...wentBack(film, reads, ownWrites, writes),
      ]) {
        violations.push(violation);
      }
    }
  }
  return violations;
}

/**
 * Checks read-your-writes. After a session's add is acknowledged, its reads must show the film unless a remove may have taken
 * effect since the add began, and vice versa. A write below a quorum depends on what one replica knew, so any opposite write can
 * explain its absence, except one that this session had already seen acknowledged.
 */
function ownWritesUnseen(
  film: string,
  own: readonly WriteOperation[],
  reads: readonly ReadOperation[],
  writes: readonly WriteOperation[],
  knownFromMs: KnownFrom,
): Violation[] {
  const violations: Violation[] = [];
  for (const write of own) {
    if (write.kind === 'move') continue;
    const isAdd = write.kind === 'add';
    const opposite = writes.filter(({ kind }) => kind === (isAdd ? 'remove' : 'add'));
    for (const read of reads) {
      if (write.endMs! > read.startMs || read.films.includes(film) === isAdd) continue;
      const isExcused = opposite.some((other) => {
        if (other.startMs >= read.endMs!) return false;
        const isOwn = other.session === write.session && other.keptToken === true && other.outcome === 'acknowledged';
        if (isOwn) return other.endMs! > write.startMs;
        return knownFromMs(other, write) >= write.startMs || !isQuorum(write);
      });
      if (isExcused) continue;
      violations.push({
        rule: 'own-write-unseen',
        what: `${film} is ${isAdd ? 'missing' : 'still'} in ${read.id}, after ${write.id} of the same session`,
        operations: [write.id, read.id],
      });
    }
  }
  return violations;
}

/**
 * Checks monotonic reads. Each appearance of a film needs a separate add, and each disappearance a separate remove, that began
 * before the read completed. A session's own write cannot explain a change between two reads if it was acknowledged before both.
 */
function wentBack(
  film: string,
  reads: readonly ReadOperation[],
  own: readonly WriteOperation[],
  writes: readonly WriteOperation[],
): Violation[] {
  const violations: Violation[] = [];
  const seen: Record<'add' | 'remove', Set<WriteOperation>> = { add: new Set(), remove: new Set() };
  let last: ReadOperation | null = null;
  for (const read of reads) {
    const isShown = read.films.includes(film);
    const wasShown = last?.films.includes(film) ?? false;
    if (isShown !== wasShown) {
      const kind = isShown ? 'add' : 'remove';
      const from = last;
      if (from !== null) for (const write of own) if (write.kind === kind && write.endMs! <= from.startMs) seen[kind].add(write);
      const isOwnBefore = (write: WriteOperation): boolean => own.includes(write) && write.endMs! <= read.startMs;
      // Prefer writes that later reads must see anyway, then the earliest. The others may explain a later change.
      const cause = writes
        .filter((write) => write.kind === kind && write.startMs < read.endMs! && !seen[kind].has(write))
        .sort((a, b) => Number(isOwnBefore(b)) - Number(isOwnBefore(a)) || a.startMs - b.startMs)[0];
      if (cause !== undefined) seen[kind].add(cause);
      else {
        violations.push({
          rule: 'session-went-back',
          what: `${film} is ${isShown ? 'not in' : 'in'} ${from?.id ?? 'an empty list'} and ${isShown ? 'in' : 'not in'} the later ${read.id} of the same session, with no new ${kind}`,
          operations: [...(from === null ? [] : [from.id]), read.id],
        });
      }
    }
    last = read;
  }
  return violations;
}
