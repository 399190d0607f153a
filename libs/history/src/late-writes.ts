/**
 * Checks that no abandoned write undoes a write that began after its `settledByMs`. The other rules let a write of unknown
 * outcome take effect at any time.
 */
import { addsLost, quorumReadsOf, removedCameBack } from './list-rules.js';
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

/** Runs the check on the operations of one list. Omits what the other rules report. */
export function checkLateWrites(operations: readonly Operation[]): Violation[] {
  const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
  const films = new Set(writes.filter(isAbandoned).map(({ film }) => film));
  if (films.size === 0) return [];
  const reads = operations.filter(isRead).filter((read) => read.outcome === 'acknowledged' && isQuorum(read));
  const byEnd = quorumReadsOf(reads);
  const writesByFilm = Map.groupBy(writes, ({ film }) => film);
  return [...films].flatMap((film) => {
    const all = writesByFilm.get(film)!;
    const undone = (kind: WriteOperation['kind'], rule: typeof addsLost): Violation[] => {
      const check = (some: readonly WriteOperation[]): Violation[] =>
        rule({ reads: byEnd, writesByFilm: new Map([[film, some]]) });
      const reported = new Set(check(all).map(({ operations: [, read] }) => read));
      return check(all.map((write) => (write.kind === kind && isAbandoned(write) ? asSettled(write) : write)))
        .filter(({ operations: [, read] }) => !reported.has(read))
        .map((found) => ({ ...found, rule: 'late-write', what: `${found.what}; only an abandoned ${kind} can explain it` }));
    };
    return [...undone('remove', addsLost), ...undone('add', removedCameBack), ...lateValues(film, all, reads)];
  });
}

const isAbandoned = (write: WriteOperation): boolean =>
  write.outcome === 'unknown' && write.settledByMs !== undefined && isQuorum(write);

/** As the cause of a change, an abandoned write is equivalent to one that was acknowledged at its `settledByMs`. */
const asSettled = (write: WriteOperation): WriteOperation => ({ ...write, outcome: 'acknowledged', endMs: write.settledByMs! });

/** Finds reads that show the value of an abandoned write, although a later write had been acknowledged. */
function lateValues(film: string, writes: readonly WriteOperation[], reads: readonly ReadOperation[]): Violation[] {
  return writes
    .filter((write) => write.value !== undefined && isAbandoned(write))
    .flatMap(({ id, value, settledByMs }) => {
      const later = writes.filter(({ kind, startMs }) => kind === 'add' && startMs > settledByMs!);
      const overwrittenMs = later.reduce((earliestMs, write) => Math.min(earliestMs, lastEffectMs(write)), Infinity);
      return reads
        .filter((read) => read.startMs > overwrittenMs && read.values?.[film] === value)
        .map((read): Violation => {
          const what = `${film} has the value of the abandoned ${id} in ${read.id}, though a later write was acknowledged before`;
          return { rule: 'late-write', what, operations: [id, read.id] };
        });
    });
}
