/** Checks the guarantees against a history. */
import { checkFields } from './field-rules.js';
import { isRead, isWrite, type Operation } from './history.js';
import { checkLateWrites } from './late-writes.js';
import { findNonLinearizable } from './linearizability.js';
import {
  addsLost,
  changesWithoutCause,
  fromNowhere,
  type Lists,
  quorumReadsOf,
  readsWentBack,
  removedCameBack,
  shownTwice,
} from './list-rules.js';
import { checkPositions } from './position-rules.js';
import { checkRegisters } from './register-rules.js';
import { checkSessions } from './session-rules.js';
import { checkTokens } from './token-rules.js';
import { checkUpserts, hasUpserts } from './upsert-rules.js';
import type { Violation } from './violation.js';

/**
 * Runs all checks that need only the history.
 * @throws HistoryTooLarge if the history of a linearizable list is too large to check
 */
export function checkHistory(history: readonly Operation[]): Violation[] {
  const violations: Violation[] = [];
  for (const all of Map.groupBy(history, ({ user }) => user).values()) {
    if (hasUpserts(all)) {
      for (const violation of checkUpserts(all)) violations.push(violation);
      continue;
    }
    const operations = all.filter(({ kind }) => kind !== 'update');
    const answered = operations.filter(isRead).filter(({ outcome }) => outcome === 'acknowledged');
    const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
    const writesByFilm = Map.groupBy(writes, ({ film }) => film);
    const lists: Lists = { reads: quorumReadsOf(answered), writesByFilm };
    const found = [
      ...addsLost(lists),
      ...removedCameBack(lists),
      ...readsWentBack(lists),
      ...changesWithoutCause(lists),
      ...shownTwice(answered),
      ...fromNowhere(answered, writesByFilm),
      ...checkSessions(operations),
      ...checkTokens(operations),
      ...checkRegisters(operations),
      ...checkPositions(operations),
      ...checkFields(all),
      ...checkLateWrites(operations),
      ...linearizable(operations),
    ];
    for (const violation of found) violations.push(violation);
  }
  return violations;
}

/** Checks that a list accessed only at LINEARIZABLE behaves like a single, unreplicated set. Other lists are skipped. */
export function linearizable(operations: readonly Operation[]): Violation[] {
  if (operations.some(({ level, outcome }) => level !== 'LINEARIZABLE' && outcome !== 'refused')) return [];
  const found = findNonLinearizable(operations);
  if (found === null) return [];
  const { operation, possible } = found;
  const what =
    operation.kind === 'read' ? `${operation.id} shows {${operation.films.join()}}` : `${operation.id} was acknowledged`;
  const states = possible.map((films) => `{${films.join()}}`).join(' or ');
  return [
    {
      rule: 'not-linearizable',
      what: `${what}, but no order of the operations explains it: the list held ${states}`,
      operations: [operation.id],
    },
  ];
}
