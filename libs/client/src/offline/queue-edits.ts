/** The transitions of the stored queue. */
import { type AnyChange, changeOf, isItemwise, isPartial, isSameItem } from './change.js';
import { type Entry, type Stamp } from './conflict-rule.js';
import type { AnyConflict, QueueState } from './queue-state.js';

/** The application has been told of every conflict, so the oldest can be dropped if it never resolves them. */
const CONFLICTS_MAX = 1_000;

/** Whether a change makes an earlier change of the same item obsolete. */
const overrides = (later: AnyChange, earlier: AnyChange): boolean =>
  later.fields
    ? !!earlier.fields && (later.upsert || !earlier.upsert) && Object.keys(earlier.fields).every((name) => name in later.fields!)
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
  const noted = <Change extends AnyChange>(each: Change): Change =>
    isSameItem(each, entry) && !isItemwise(each) && /set|update/.test(each.type) && each.later !== null && entry.type !== 'move'
      ? { ...each, later: entry.fields ? { ...each.later, ...entry.fields } : null }
      : each;
  return {
    ...state,
    // The user saw the earlier queued change, not any later state of the server.
    changes: [
      ...changes.map(noted),
      earlier ? { ...entry, base: earlier.base, isBlind: earlier.isBlind, isUnsure: earlier.isUnsure } : entry,
    ],
    conflicts: state.conflicts
      .filter(({ change, isApplied }) => isApplied || !isSameItem(change, entry) || !overrides(entry, change))
      .map((conflict) => ({ ...conflict, change: noted(conflict.change) })),
  };
}

/** Returns the changes that apply a held change without undoing this device's later changes. */
export function changesToKeep(change: AnyChange): AnyChange[] {
  const { later } = change;
  if (!later) return later === null ? [] : [change];
  if (!change.fields) return [change, { ...change, type: 'update', fields: { ...later }, value: undefined, position: undefined }];
  // An upsert may have to create the item, and then needs all its fields.
  if (change.upsert) return [{ ...change, fields: { ...change.fields, ...later } }];
  const fields: Record<string, unknown> = { ...change.fields };
  for (const name in later) delete fields[name];
  return Object.keys(fields).length > 0 ? [{ ...change, fields }] : [];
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
    const { later, onlineMs } = before.changes.find(({ id }) => id === entry.id)!;
    const conflicts = conflict
      ? [...before.conflicts, { change: { ...changeOf(entry), later, onlineMs }, ...conflict }]
      : before.conflicts;
    // Changes to a rejected list are settled out of order, while an earlier request may still need its retry token.
    const resumable = before.resumable && before.resumable.ids.includes(entry.id) ? null : before.resumable;
    const rest = { ...before, changes, conflicts: conflicts.slice(-CONFLICTS_MAX), resumable };
    if (written === undefined) return rest;
    return withEach(rest, (next) => ({
      // This write has changed the list's version, so the version can no longer rule out other changes.
      ...(entry.list === next.list && !isItemwise(next) && { listBase: null }),
      ...(isSameItem(next, entry) && { base: written, isUnsure: next.isUnsure || !!isGuess }),
    }));
  }, state);
}
