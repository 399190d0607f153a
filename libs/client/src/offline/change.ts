/** A change to any list. */
import { idOf, type WithId } from '../core/followed-list.js';
import { shapeOf, splitKey } from '../list-shape.js';
import { cloneOf } from '../outcome.js';
import type { ListChange, QueuedChange } from './interfaces.js';

/** `list` is the list's key. A release without groups rejects a group's key, instead of writing to the user's own list. */
export interface AnyChange extends Omit<ListChange, 'itemId' | 'group'>, WithId {
  /** For a held set or update, the fields that this device has updated since. Null if it has replaced or removed the value. */
  readonly later?: object | null | undefined;
  /** When the device had last been online, in Unix ms by a gateway's clock, or 0. Earlier releases did not store it. */
  readonly onlineMs?: number | undefined;
}

export const isItemwise = ({ list }: Pick<AnyChange, 'list'>): boolean => !!shapeOf(list).isItemwise;

/** Returns a change without the queue's own fields. */
export function changeOf(change: AnyChange): AnyChange {
  const { id, list, type, position, value, fields, upsert, madeAt } = change;
  return {
    id,
    list,
    type,
    [`${shapeOf(list).noun}Id`]: idOf(change),
    ...(position && { position }),
    ...(value !== undefined && { value }),
    ...(fields && { fields }),
    ...(upsert && { upsert }),
    madeAt,
  };
}

/** Returns a change as the application sees it. */
export function publicChange(change: AnyChange): QueuedChange {
  const [list, group] = splitKey(change.list);
  return cloneOf({ ...changeOf(change), list, ...(group && { group }) }) as QueuedChange;
}

/** Whether the change leaves the rest of the item as it is. */
export const isPartial = ({ type }: AnyChange): boolean => type === 'move' || type === 'update';

export const isSameItem = (a: AnyChange, b: AnyChange): boolean => a.list === b.list && idOf(a) === idOf(b);

/** Returns the item before or after which the change puts its own. */
export const neighbourOf = ({ position }: AnyChange): string | undefined =>
  position && typeof position === 'object' ? Object.values(position)[0] : undefined;
