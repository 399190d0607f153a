/** The transitions of the stored queue. */
import { type AnyChange, changeOf, isItemwise, isPartial, isSameItem } from './change.js';
import { type Entry, type Stamp } from './conflict-rule.js';
import type { AnyConflict, QueueState } from './queue-state.js';

/** The application has been told of every conflict, so the oldest can be dropped if it never resolves them. */
const CONFLICTS_MAX = 1_000;

/** Whether a change makes an earlier change of the same item obsolete. */
const overrides = (later: AnyChange, earlier: AnyChange): boolean =>
  later.fields
    ? !!earlier.fields && Object.keys(earlier.fields).every((name) => name in later.fields!)
    : !isPartial(later) || !/set|update/.test(earlier.type);

/** Appends a change. It replaces an unsent bookmark, rating, value or update, and any held change, that it makes obsolete. */
export function withEntry(state: QueueState, entry: Entry, changesMax: number): QueueState {
  const earlier = state.changes.filter((each) => isSameItem(each, entry)).pop();
  const changes = state.changes.filter(
    (each) =>
      each !== earlier ||
      !(isItemwise(each) || /set|update/.test(each.type)) ||
      each.wasSent ||
      each.position ||
      !overrides(entry, each),
  );
  if (changes.length >= changesMax) return state;
  return {
    ...state,
    // The user saw the earlier queued change, not any later state of the server.
    changes: [
      ...changes,
      earlier ? { ...entry, base: earlier.base, isBlind: earlier.isBlind, isUnsure: earlier.isUnsure } : entry,
    ],
    conflicts: state.conflicts.filter(
      ({ change, isApplied }) => isApplied || !isSameItem(change, entry) || !overrides(entry, change),
    ),
  };
}

export const withEach = (state: QueueState, update: (entry: Entry) => Partial<Entry> | false): QueueState => ({
  ...state,
  changes: state.changes.map((entry) => ({ ...entry, ...update(entry) })),
});

export const withoutConflict = (state: QueueState, id: string): QueueState => ({
  ...state,
  conflicts: state.conflicts.filter(({ change }) => change.id !== id),
});

/** How a change leaves the queue. */
export interface Ending {
  readonly entry: Entry;
  readonly conflict?: Omit<AnyConflict, 'change'> | undefined;
  /** The item's entry after the change, if this device wrote it. Later changes to the item are then based on it. */
  readonly written?: Stamp | null | undefined;
  /** Whether another device may have written that entry. */
  readonly isGuess?: boolean;
}

export function withEndings(state: QueueState, endings: readonly Ending[]): QueueState {
  return endings.reduce((before, { entry, conflict, written, isGuess }): QueueState => {
    const changes = before.changes.filter(({ id }) => id !== entry.id);
    if (changes.length === before.changes.length) return before;
    const conflicts = conflict ? [...before.conflicts, { change: changeOf(entry), ...conflict }] : before.conflicts;
    // Changes to a rejected list are settled out of order, while an earlier request may still need its retry token.
    const resumable = before.resumable && before.resumable.ids.includes(entry.id) ? null : before.resumable;
    const rest = { ...before, changes, conflicts: conflicts.slice(-CONFLICTS_MAX), resumable };
    if (written === undefined) return rest;
    return withEach(rest, (later) => ({
      // This write has changed the list's version, so the version can no longer rule out other changes.
      ...(entry.list === later.list && !isItemwise(later) && { listBase: null }),
      ...(isSameItem(later, entry) && { base: written, isUnsure: later.isUnsure || !!isGuess }),
    }));
  }, state);
}
