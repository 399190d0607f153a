/** The entries that queued changes create, which the user sees at once on top of what the server returned. */
import { idOf, type Listed } from '../core/followed-list.js';
import { shapeOf } from '../list-shape.js';
import { type AnyChange, isPartial } from './change.js';

/** An acknowledged change carries the entry that the server created. */
export type ShownChange = AnyChange & { readonly entry?: Listed | undefined };

export const entryOf = (change: AnyChange, device?: string): Listed =>
  shapeOf(change.list).entry(idOf(change), change.upsert ? change.fields : change.value, change.madeAt, device);

/** Returns each item's latest queued entry in one list, or null if it is removed. */
export function queuedEntries(list: string, changes: readonly AnyChange[]): Map<string, Listed | null> {
  const writes = changes.filter((change) => change.list === list && !isPartial(change));
  return new Map(writes.map((change) => [idOf(change), change.type === 'remove' ? null : entryOf(change)]));
}
