/** A change to any list. Favorites and declared lists are followed as a whole; bookmarks and ratings (marks) are known film by film. */
import { idOf, type Named } from '../core/followed-list.js';
import type { ListChange } from './interfaces.js';

export type MarkList = 'bookmarks' | 'ratings';

/** A `QueuedChange` or a `ListChange`. */
export interface AnyChange extends Omit<ListChange, 'itemId'>, Named {}

export const isMark = (list: string): list is MarkList => list === 'bookmarks' || list === 'ratings';

/** Returns the name of the followed list against which a delayed change is checked. For a mark, it can reveal an erasure. */
export const baseListOf = ({ list }: Pick<AnyChange, 'list'>): string => (isMark(list) ? 'favorites' : list);

/** Returns the field that identifies an item of the list. */
export const named = (list: string, id: string): Named =>
  isMark(list) || list === 'favorites' ? { filmId: id } : { itemId: id };

/** Returns the public part of a change. */
export function changeOf(change: AnyChange): AnyChange {
  const { id, list, type, position, value, madeAt } = change;
  return {
    id,
    list,
    type,
    ...named(list, idOf(change)),
    ...(position && { position }),
    ...(value !== undefined && { value }),
    madeAt,
  };
}

export const isSameItem = (a: AnyChange, b: AnyChange): boolean => a.list === b.list && idOf(a) === idOf(b);
