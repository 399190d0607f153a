/**
 * Checks what tokens add to a removal, in every kind of list. The rules in list-rules.ts accept any add of unknown outcome, or from
 * another region, as the reason why an item is back. With tokens, a removal also undoes:
 * - its own device's last four acknowledged adds (G4), and that device's lost adds (F14);
 * - a lost add that had found the item, if that add is retried only afterwards (F29). An add must find an item that a quorum
 *   has, unless it may skip the read (F25) and did so.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type WriteOperation } from './history.js';
import type { Violation } from './violation.js';

/** Returns the time, in ms, from which a quorum has `write` wherever `other` was sent. */
type ArrivedMs = (write: WriteOperation, other: Operation) => number;

const RECORDED_ADDS = 4;

const maySkipRead = ({ value, hasPlacement, level }: WriteOperation): boolean =>
  value === undefined && hasPlacement !== true && level !== 'LINEARIZABLE' && level !== 'EACH_QUORUM';

/** Returns whether the add's own device began `write` between the add's lost attempt and its retry. */
const isLostAt = (
  { device, lost }: WriteOperation,
  write: { readonly device?: string | undefined; readonly startMs: number },
): boolean => device === write.device && lost !== undefined && lost.failedMs < write.startMs && write.startMs < lost.retriedMs;

/** Runs the check on the operations of one list. */
export function checkTokens(operations: readonly Operation[], arrivedMs: ArrivedMs = lastEffectMs): Violation[] {
  const reads = operations.filter(isRead).filter((read) => read.outcome === 'acknowledged' && isQuorum(read));
  const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
  const acknowledgedAdds = writes.filter(({ kind, outcome }) => kind === 'add' && outcome === 'acknowledged');

  const isInToken = (add: WriteOperation, { device, startMs }: WriteOperation): boolean => {
    if (add.device !== device) return false;
    if (isLostAt(add, { device, startMs })) return true;
    const since = acknowledgedAdds.filter(
      (other) => other.device === device && other.endMs! >= add.endMs! && other.endMs! < startMs,
    );
    return since.includes(add) && since.length <= RECORDED_ADDS;
  };

  return [...Map.groupBy(writes, ({ film }) => film)].flatMap(([film, ofFilm]) => {
    const [adds, removes] = [ofFilm.filter(({ kind }) => kind === 'add'), ofFilm.filter(({ kind }) => kind === 'remove')];
    const isRetriedAfter = (add: WriteOperation, remove: WriteOperation): boolean => {
      const { lost } = add;
      if (lost === undefined || arrivedMs(remove, add) >= lost.retriedMs) return false;
      if (lost.skippedRead === true && maySkipRead(add)) return false;
      return adds.some(
        (found) =>
          arrivedMs(found, add) < add.startMs &&
          removes.every((other) => other.startMs > lost.failedMs || lastEffectMs(other) < found.startMs),
      );
    };
    // A lost add leaves the token with the device's next write. If another region took that write, it must arrive first.
    const earlierOverrides = (remove: WriteOperation): WriteOperation[] =>
      [...adds, ...removes].filter(
        (next) => lastEffectMs(next) < remove.startMs && adds.some((add) => isLostAt(add, next) && isLostAt(add, remove)),
      );
    return removes.flatMap((remove): Violation[] => {
      if (remove.device === undefined) return [];
      const unseen = adds.filter((add) => arrivedMs(add, remove) >= remove.startMs && !isInToken(add, remove));
      const surviving = unseen.filter((add) => !isRetriedAfter(add, remove));
      const needed = [remove, ...earlierOverrides(remove)];
      const read = reads.find(
        (each) =>
          each.films.includes(film) &&
          needed.every((write) => arrivedMs(write, each) < each.startMs) &&
          surviving.every(({ startMs }) => startMs > each.endMs!),
      );
      if (read === undefined) return [];
      const retried = unseen.find(({ startMs }) => startMs <= read.endMs!);
      const why = retried === undefined ? 'had seen or recorded every add' : `preceded the retry of ${retried.id}`;
      const rule = retried === undefined ? 'removed-came-back' : 'retry-undid-removal';
      return [{ rule, what: `${film} is in ${read.id}, though ${remove.id} ${why}`, operations: [remove.id, read.id] }];
    });
  });
}
