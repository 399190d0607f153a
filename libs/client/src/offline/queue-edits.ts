/** The transitions of the stored queue. */
import { idOf } from '../core/followed-list.js';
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

/** Records in `each.later` what a later change does to its value. */
const withLater = <Change extends AnyChange>(each: Change, entry: AnyChange): Change =>
  isSameItem(each, entry) && !isItemwise(each) && /set|update/.test(each.type) && each.later !== null && entry.type !== 'move'
    ? { ...each, later: entry.fields ? { ...each.later, ...entry.fields } : null }
    : each;

/**
 * Returns a queued change with its current `base` and `later`. They follow from the item's other changes, and keeping them current in all
 * of those would store the whole queue again for every change.
 */
export const completed = (entry: Entry, at: number, changes: readonly Entry[]): Entry =>
  changes.slice(at + 1).reduce(withLater, { ...entry, base: changes.find((each) => isSameItem(each, entry))!.base });

/** Appends a change. It replaces an unsent bookmark, rating, value or update, and any held change, that it makes obsolete. */
export function withEntry(state: QueueState, entry: Entry, changesMax: number): QueueState {
  const earlier = state.changes.filter((each) => isSameItem(each, entry)).pop();
  const isReplaced =
    !!earlier &&
    (isItemwise(earlier) || /set|update/.test(earlier.type)) &&
    !earlier.wasSent &&
    !earlier.position &&
    overrides(entry, earlier);
  const changes = state.changes.filter((each) => !isReplaced || each !== earlier);
  if (changes.length >= changesMax) return state;
  // The user saw the earlier queued change, not any later state of the server.
  changes.push(earlier ? { ...entry, base: earlier.base, isBlind: earlier.isBlind, isUnsure: earlier.isUnsure } : entry);
  if (!state.conflicts.some(({ change }) => isSameItem(change, entry))) return { ...state, changes };
  return {
    ...state,
    changes,
    conflicts: state.conflicts
      .filter(({ change, isApplied }) => isApplied || !isSameItem(change, entry) || !overrides(entry, change))
      .map((conflict) =>
        isSameItem(conflict.change, entry) ? { ...conflict, change: withLater(conflict.change, entry) } : conflict,
      ),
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

/**
 * An entry that the update does not change stays the same object, so that it is not stored again.
 * @param lastId ends the update after this entry
 */
export function withEach(state: QueueState, update: (entry: Entry) => Partial<Entry> | false, lastId?: string): QueueState {
  const changes = state.changes.slice();
  state.changes.some((entry, at) => {
    const fields = update(entry);
    if (fields && (Object.keys(fields) as (keyof Entry)[]).some((name) => fields[name] !== entry[name]))
      changes[at] = { ...entry, ...fields };
    return entry.id === lastId;
  });
  return { ...state, changes };
}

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

/** The changes that end together must not write the same item. Each passes a base to the next change of its item only. */
export function withEndings(state: QueueState, endings: readonly Ending[]): QueueState {
  const byId = new Map(endings.map((ending) => [ending.entry.id, ending]));
  const conflicts = state.conflicts.slice();
  const writtenLists = new Set<string>();
  /** The items whose written entry is a guess, and the bases that wait for an item's next change. */
  const guessed = new Set<string>();
  const bases = new Map<string, Stamp | null>();
  const changes: Entry[] = [];
  let { resumable } = state;
  state.changes.forEach((each, at, all) => {
    const { id, list, onlineMs } = each;
    const item = `${list} ${idOf(each)}`;
    const ending = byId.get(id);
    const base = bases.get(item) as Stamp | null;
    if (bases.delete(item)) each = { ...each, base };
    if (ending) {
      const { entry, conflict, written } = ending;
      if (conflict)
        conflicts.push({ change: { ...changeOf(entry), later: completed(each, at, all).later, onlineMs }, ...conflict });
      // Changes to a rejected list are settled out of order, while an earlier request may still need its retry token.
      if (resumable && resumable.ids.includes(id)) resumable = null;
      bases.set(item, written === undefined ? each.base : written);
      if (written === undefined) return;
      writtenLists.add(list);
      if (ending.isGuess) guessed.add(item);
    } else {
      // The write has changed the list's version, so the version can no longer rule out other changes.
      if (writtenLists.has(list) && each.listBase && !isItemwise(each)) each = { ...each, listBase: null };
      if (guessed.has(item) && !each.isUnsure) each = { ...each, isUnsure: true };
      changes.push(each);
    }
  });
  if (changes.length === state.changes.length) return state;
  return { ...state, changes, conflicts: conflicts.slice(-CONFLICTS_MAX), resumable };
}
