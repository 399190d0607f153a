/** Applies queued changes to what the server returned, so that the user sees them at once. */
import { idOf, isSameList, type Listed } from '../core/followed-list.js';
import { shapeOf } from '../list-shape.js';
import { type AnyChange, isPartial } from './change.js';

/** An acknowledged change carries the entry that the server created. */
export type ShownChange = AnyChange & { readonly entry?: Listed | undefined };

export const entryOf = (change: AnyChange, device?: string): Listed =>
  shapeOf(change.list).entry(idOf(change), change.upsert ? change.fields : change.value, change.madeAt, device);

/** Returns `known` itself if the change makes no difference to it. */
function entryAfter(known: Listed | undefined, change: ShownChange, device?: string): Listed {
  const { type, fields, entry } = change;
  const written = entry || entryOf(change, device);
  if (!known) return written;
  // A response can be older than the list, which may have merged it with other updates.
  if (entry && (fields || type === 'add')) return known.writtenAt! < entry.writtenAt! ? entry : known;
  if (fields) return known.value ? { ...known, value: { ...known.value, ...fields } } : known;
  return type !== 'set' || isSameList([known], [written]) || (entry && known.writtenAt! > entry.writtenAt!) ? known : written;
}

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
    if (at < 0 && type !== 'add' && type !== 'set' && !change.upsert) continue;
    const entry = entryAfter(list[at], change, device);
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

/** Returns each item's latest queued entry in one list, or null if it is removed. */
export function queuedEntries(list: string, changes: readonly AnyChange[]): Map<string, Listed | null> {
  const writes = changes.filter((change) => change.list === list && !isPartial(change));
  return new Map(writes.map((change) => [idOf(change), change.type === 'remove' ? null : entryOf(change)]));
}
