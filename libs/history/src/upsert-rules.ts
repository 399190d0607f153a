/**
 * Checks a list with upserts (row model, F32 to F35). The other rules do not apply to such a list, because an upsert may or may not
 * survive a concurrent removal, and so is neither an add nor an update.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Rule, Violation } from './violation.js';

/** Returns the time from which an operation in the same regions as `other` is certain to see the write. */
type KnownMs = (write: WriteOperation, other: Operation) => number;

export const hasUpserts = (operations: readonly Operation[]): boolean =>
  operations.some((each) => isWrite(each) && each.isUpsert);

/** Runs the checks on the operations of one list. */
export function checkUpserts(operations: readonly Operation[], knownMs: KnownMs = lastEffectMs): Violation[] {
  const reads = operations.filter(isRead).filter((read) => read.outcome === 'acknowledged' && isQuorum(read));
  return [...Map.groupBy(operations.filter(isWrite), ({ film }) => film)].flatMap(([film, all]) =>
    reads.flatMap((read) => {
      const writes = all.filter(({ outcome, startMs }) => outcome !== 'refused' && startMs <= read.endMs!);
      return Array.from(brokenRules(film, read, writes, knownMs), ([rule, why, ...others]) => ({
        rule,
        what: `in ${read.id}, ${film} ${why}`,
        operations: [...others, read].map(({ id }) => id),
      }));
    }),
  );
}

function* brokenRules(
  film: string,
  read: ReadOperation,
  writes: readonly WriteOperation[],
  knownMs: KnownMs,
): Generator<[Rule, string, ...Operation[]]> {
  const precedes = (write: WriteOperation, other: Operation): boolean => knownMs(write, other) < other.startMs;
  const all = (...kinds: WriteOperation['kind'][]): WriteOperation[] => writes.filter(({ kind }) => kinds.includes(kind));
  const [removes, resets] = [all('remove'), all('add', 'remove')];
  const undoing = (write: WriteOperation, others: readonly WriteOperation[]): WriteOperation | undefined =>
    others.find((other) => precedes(write, other) && precedes(other, read));
  const shown = read.fields?.[film] ?? {};
  const writerOf = (name: string): WriteOperation | undefined =>
    writes.find(({ fields }) => name in shown && fields?.[name] === shown[name]);

  const creators = writes.filter(({ kind, isUpsert }) => kind === 'add' || isUpsert);
  if (read.films.includes(film) && creators.every((write) => undoing(write, removes)))
    yield ['removed-came-back', 'is present, though every add and upsert was removed', ...removes];
  for (const add of all('add')) {
    if (precedes(add, read) && removes.every((remove) => precedes(remove, add)) && read.values?.[film] === undefined)
      yield ['add-lost', `is absent or has defaults, though ${add.id} set it`, add];
  }
  for (const name of Object.keys(shown)) {
    const writer = writerOf(name);
    const reset = writer && undoing(writer, resets);
    if (writer === undefined) yield ['from-nowhere', `has a field ${name} that was never written`];
    else if (reset !== undefined) yield ['field-outlived-item', `has the field ${name} from before ${reset.id}`, writer, reset];
  }
  for (const update of all('update')) {
    const isAfter = (other: WriteOperation): boolean =>
      precedes(other, update) || (update.isUpsert === true && followsAtHome(other, update));
    if (!precedes(update, read) || !resets.every(isAfter)) continue;
    for (const name of Object.keys(update.fields!)) {
      const writer = writerOf(name);
      if (writer === undefined) yield ['update-lost', `lacks the field ${name} of ${update.id}`, update];
      else if (isAfter(writer)) yield ['older-update-won', `has the field ${name} from before ${update.id}`, writer, update];
    }
  }
}

/** Whether a session made both writes in this order, without changing its region. */
const followsAtHome = (earlier: Operation, later: Operation): boolean =>
  earlier.session === later.session &&
  later.keptToken === true &&
  (earlier.endMs ?? Infinity) < later.startMs &&
  new Set([...(earlier.regions ?? []), ...(later.regions ?? [])]).size <= 1;
