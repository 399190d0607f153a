/** Applies queued changes to what the server returned, so that the user sees them at once. */
import type { Bookmark, Rating } from '../api-types.js';
import { idOf, isSameList, type Listed } from '../core/followed-list.js';
import type { AnyChange } from './change.js';

type Mark = Bookmark | Rating;

/** An acknowledged change carries the entry that the server created. */
export type ShownChange = AnyChange & { readonly entry?: Listed | undefined };

export const entryOf = ({ filmId, itemId, value, madeAt }: AnyChange, device?: string): Listed =>
  filmId
    ? { filmId, addedAt: madeAt, addedFrom: { zone: null, device: device || null } }
    : { itemId, ...(value !== undefined && { value }), writtenAt: madeAt };

export const fieldOf = (list: string): string => (list === 'ratings' ? 'stars' : 'secondsWatched');

/** Returns null for a removal. */
export const markOf = ({ list, type, filmId, value, madeAt }: AnyChange): Mark | null =>
  type === 'set' ? ({ filmId, [fieldOf(list)]: value, at: madeAt } as unknown as Mark) : null;

/** Returns the list after its changes. An item whose neighbour is missing stays in place, or is appended. */
export function withChanges<Entry extends Listed>(
  items: readonly Entry[],
  changes: readonly ShownChange[],
  device?: string,
): (Entry | Listed)[] {
  const list: (Entry | Listed)[] = items.slice();
  const ids = items.map(idOf);
  for (const change of changes) {
    const { type, position } = change;
    const id = idOf(change);
    let at = ids.indexOf(id);
    if (at < 0 && type !== 'add' && type !== 'set') continue;
    const written = change.entry || entryOf(change, device);
    const entry = list[at] && (type !== 'set' || isSameList([list[at]!], [written])) ? list[at]! : written;
    if (at < 0) at = ids.length;
    list.splice(at, 1);
    ids.splice(at, 1);
    if (type === 'remove') continue;
    if (position === 'first' || position === 'last') at = position === 'first' ? 0 : ids.length;
    else if (position) {
      const neighbour = ids.indexOf('before' in position ? position.before : position.after);
      if (neighbour >= 0) at = 'before' in position ? neighbour : neighbour + 1;
    }
    list.splice(at, 0, entry);
    ids.splice(at, 0, id);
  }
  return list;
}

/** Whether the list would look the same after the change. */
export function shows(items: readonly Listed[], change: AnyChange): boolean {
  const after = withChanges(items, [change]);
  return after.length === items.length && after.every((entry, at) => entry === items[at]);
}

/** Returns each film's latest queued value in one list, or null if it is removed. */
export function queuedMarks(list: string, changes: readonly AnyChange[]): Map<string, Mark | null> {
  return new Map(changes.filter((change) => change.list === list).map((change) => [idOf(change), markOf(change)]));
}
