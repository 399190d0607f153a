/**
 * Checks updates of fields (row model, F26 and F27). Every add and every updated field has a unique value, so a read identifies the
 * writes that it shows. A field's value is *known* once a quorum has acknowledged its update, or a quorum read has shown it.
 *
 * An update cannot explain the presence of an item, so the rules in list-rules.ts report one that brings an item back.
 */
import { isQuorum, isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import type { Rule, Violation } from './violation.js';

/** Runs the checks on the operations of one list. */
export function checkFields(operations: readonly Operation[]): Violation[] {
  const reads = operations.filter(isRead).filter(({ outcome, fields }) => outcome === 'acknowledged' && fields !== undefined);
  const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
  return [...Map.groupBy(writes, ({ film }) => film)].flatMap(([film, ofFilm]) => {
    const showing = reads.filter(({ fields }) => fields![film] !== undefined);
    const names = new Set(
      [...ofFilm.map(({ fields }) => fields), ...showing.map(({ fields }) => fields![film])].flatMap((fields) =>
        Object.keys(fields ?? {}),
      ),
    );
    return [...names].flatMap((name) => checkField(film, name, ofFilm, showing));
  });
}

function checkField(film: string, name: string, writes: readonly WriteOperation[], reads: readonly ReadOperation[]): Violation[] {
  const updates = writes.filter(({ fields }) => fields?.[name] !== undefined);
  const byValue = new Map(updates.map((update) => [update.fields![name], update]));
  const knownMs = new Map(updates.map((update) => [update, lastEffectMs(update)]));
  for (const read of reads.filter(isQuorum)) {
    const shown = byValue.get(read.fields![film]![name]);
    if (shown !== undefined) knownMs.set(shown, Math.min(knownMs.get(shown)!, read.endMs!));
  }
  const precedes = (older: WriteOperation, newer: WriteOperation): boolean =>
    lastEffectMs(newer) < Infinity &&
    (Math.min(knownMs.get(older)!, older.settledByMs ?? Infinity) < newer.startMs || followsInSession(older, newer));

  return reads.flatMap((read): Violation[] => {
    const value = read.fields![film]![name];
    const shown = byValue.get(value);
    const report = (rule: Rule, why: string, ...others: Operation[]): Violation[] => [
      {
        rule,
        what: `${film}.${name} is ${value ?? 'unchanged'} in ${read.id}, ${why}`,
        operations: [...others, read].map(({ id }) => id),
      },
    ];
    if (value !== undefined && (shown?.startMs ?? Infinity) > read.endMs!)
      return report('from-nowhere', 'which was never written');
    const added = read.values?.[film];
    const add = writes.find((write) => write.kind === 'add' && write.value === added);
    if (add !== undefined && shown?.outcome === 'acknowledged' && shown.endMs! < add.startMs)
      return report('field-outlived-item', `though ${add.id} added the item afterwards`, shown, add);

    const isNewer = (update: WriteOperation): boolean => shown === undefined || (shown !== update && precedes(shown, update));
    const torn = updates.find(
      (update) => isNewer(update) && Object.entries(update.fields!).some(([other, text]) => read.fields![film]![other] === text),
    );
    if (torn !== undefined) return report('update-torn', `which shows another field of ${torn.id}`, torn);

    // Once an add is acknowledged, every update applies to it or to its successor. A removal can uncover an add that had lost.
    const isUndisturbed =
      add !== undefined &&
      !writes.some((other) => other.kind === 'remove' && lastEffectMs(other) >= add.startMs && other.startMs <= read.endMs!);
    const missed = updates.find(
      (update) =>
        isNewer(update) &&
        ((isQuorum(read) && knownMs.get(update)! < read.startMs) ||
          (update.keptToken === true && followsInSession(update, read))) &&
        (update.appliedTo === added || (isUndisturbed && lastEffectMs(update) < Infinity && lastEffectMs(add) < update.startMs)),
    );
    if (missed === undefined) return [];
    return report(shown === undefined ? 'update-lost' : 'older-update-won', `though ${missed.id} changed it later`, missed);
  });
}

const followsInSession = (earlier: Operation, later: Operation): boolean =>
  earlier.session === later.session && later.keptToken === true && (earlier.endMs ?? Infinity) < later.startMs;
