/** Applies queued changes to what the server returned, so that the user sees them at once. */
import type { Bookmark, Favorite, Rating } from '../api-types.js';
import type { QueuedChange } from './interfaces.js';

type Mark = Bookmark | Rating;

/** An acknowledged add carries the entry that the server created. */
export type ShownChange = QueuedChange & { readonly favorite?: Favorite | undefined };

export const favoriteOf = ({ filmId, madeAt }: QueuedChange, device: string | undefined): Favorite => ({
  filmId,
  addedAt: madeAt,
  addedFrom: { zone: null, device: device || null },
});

export const fieldOf = (list: QueuedChange['list']): string => (list === 'ratings' ? 'stars' : 'secondsWatched');

/** Returns null for a removal. */
export const markOf = ({ list, type, filmId, value, madeAt }: QueuedChange): Mark | null =>
  type === 'set' ? ({ filmId, [fieldOf(list)]: value, at: madeAt } as unknown as Mark) : null;

/** Returns the list after the changes to favorites. A film whose neighbour is missing stays in place, or is appended. */
export function withChanges<Entry extends Favorite>(
  items: readonly Entry[],
  changes: readonly ShownChange[],
  device: string | undefined,
): (Entry | Favorite)[] {
  const list: (Entry | Favorite)[] = items.slice();
  const films = items.map(({ filmId }) => filmId);
  for (const change of changes) {
    const { type, filmId, position } = change;
    let at = films.indexOf(filmId);
    if (change.list !== 'favorites' || (at < 0 && type !== 'add')) continue;
    const entry = list[at] || change.favorite || favoriteOf(change, device);
    if (at < 0) at = films.length;
    list.splice(at, 1);
    films.splice(at, 1);
    if (type === 'remove') continue;
    if (position === 'first' || position === 'last') at = position === 'first' ? 0 : films.length;
    else if (position) {
      const neighbour = films.indexOf('before' in position ? position.before : position.after);
      if (neighbour >= 0) at = 'before' in position ? neighbour : neighbour + 1;
    }
    list.splice(at, 0, entry);
    films.splice(at, 0, filmId);
  }
  return list;
}

/** Whether the list would look the same after the change. */
export function shows(items: readonly Favorite[], change: QueuedChange): boolean {
  const after = withChanges(items, [change], undefined);
  return after.length === items.length && after.every((entry, at) => entry === items[at]);
}

/** Returns each film's latest queued value in one list, or null if it is removed. */
export function queuedMarks(list: QueuedChange['list'], changes: readonly QueuedChange[]): Map<string, Mark | null> {
  return new Map(changes.filter((change) => change.list === list).map((change) => [change.filmId, markOf(change)]));
}
