import type { Item } from '@app/contracts';
import type { StoredItem } from './partitions.js';

/** Indexes items by name, and drops their internal stamps. */
export const itemsByName = (items: readonly StoredItem[]): ReadonlyMap<string, Item> =>
  new Map(items.map(({ item, position, value, writtenAtMs }) => [item, { item, position, value, writtenAtMs }]));
