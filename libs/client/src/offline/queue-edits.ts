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

/** Appends a change. It replaces an unsent bookmark, rating, value or update, and any held change, that it makes obsolete. */
export function withEntry(state: QueueState, entry: Entry, changesMax: number): QueueState {
  const own = state.changes.filter((each) => isSameItem(each, entry));
  const earlier = own[own.length - 1];
  const isReplaced =
    !!earlier &&
    (isItemwise(earlier) || /set|update/.test(earlier.type)) &&
    !earlier.wasSent &&
    !earlier.position &&
    overrides(entry, earlier);
  const changes = state.changes.slice();
  if (isReplaced) changes.splice(changes.indexOf(own.pop()!), 1);
  if (changes.length >= changesMax) return state;
  const noted = <Change extends AnyChange>(each: Change): Change =>
    isSameItem(each, entry) && !isItemwise(each) && /set|update/.test(each.type) && each.later !== null && entry.type !== 'move'
      ? { ...each, later: entry.fields ? { ...each.later, ...entry.fields } : null }
      : each;
  for (const each of own) {
    const after = noted(each);
    if (after !== each) changes[changes.indexOf(each)] = after;
  }
  // The user saw the earlier queued change, not any later state of the server.
  changes.push(earlier ? { ...entry, base: earlier.base, isBlind: earlier.isBlind, isUnsure: earlier.isUnsure } : entry);
  if (!state.conflicts.some(({ change }) => isSameItem(change, entry))) return { ...state, changes };
  return {
    ...state,
    changes,
    conflicts: state.conflicts
      .filter(({ change, isApplied }) => isApplied || !isSameItem(change, entry) || !overrides(entry, change))
      .map((conflict) => (isSameItem(conflict.change, entry) ? { ...conflict, change: noted(conflict.change) } : conflict)),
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

/**
 * The changes that end together must not write the same item. Each passes a base to the next change of its item only, because updating
 * all of them would store the whole queue again for every change.
 */
export function withEndings(state: QueueState, endings: readonly Ending[]): QueueState {
  const byId = new Map(endings.map((ending) => [ending.entry.id, ending]));
  const conflicts = state.conflicts.slice();
  /** The endings that wrote an item, by list and by item. */
  const writes = new Map<string, Map<string, Ending>>();
  /** The bases that wait for the next change, by list and by item. */
  const passed = new Map<string, Map<string, Stamp | null>>();
  const baseById = new Map<string, Stamp | null>();
  let { resumable } = state;
  const changes = state.changes.filter((each) => {
    const { id, list, later, onlineMs } = each;
    const ofList = passed.get(list);
    const given = ofList && ofList.get(idOf(each));
    const ending = byId.get(id);
    if (!ending) {
      if (given !== undefined && ofList!.delete(idOf(each))) baseById.set(id, given);
      return true;
    }
    const { entry, conflict, written } = ending;
    const base = written !== undefined ? written : given !== undefined ? given : each.base;
    passed.set(list, (ofList || new Map()).set(idOf(each), base));
    if (conflict) conflicts.push({ change: { ...changeOf(entry), later, onlineMs }, ...conflict });
    // Changes to a rejected list are settled out of order, while an earlier request may still need its retry token.
    if (resumable && resumable.ids.includes(id)) resumable = null;
    if (written !== undefined) writes.set(entry.list, (writes.get(entry.list) || new Map()).set(idOf(entry), ending));
    return false;
  });
  if (changes.length === state.changes.length) return state;
  return withEach({ ...state, changes, conflicts: conflicts.slice(-CONFLICTS_MAX), resumable }, (next) => {
    const ofList = writes.get(next.list);
    const ending = ofList && ofList.get(idOf(next));
    // The write has changed the list's version, so the version can no longer rule out other changes.
    const list = !!ofList && !!next.listBase && !isItemwise(next) && { listBase: null };
    const base = baseById.get(next.id);
    const fields = base === undefined ? list : { ...list, base };
    return ending && ending.isGuess ? { ...fields, isUnsure: true } : fields;
  });
}
