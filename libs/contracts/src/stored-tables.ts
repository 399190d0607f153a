/**
 * The tables of every cluster. Their names and definitions are part of the stored format: data directories and backups contain
 * them, and processes compare a hash of them in the handshake. A process therefore knows all of them, whichever lists it serves.
 */

/** The only table without rows of users. It holds the settings, the records of erasures and the other system rows. */
export const SYSTEM_TABLE = 'catalog';

/** The lists that have a table of their own. No declared list may use these names. */
export const BUILT_IN_LIST_TABLES = ['favorites', 'bookmarks', 'ratings'] as const;

/** The table of each kind of declared list. */
export const DECLARED_LIST_TABLES = { set: 'user-sets', map: 'user-maps' } as const;

export const USER_TABLES = [...BUILT_IN_LIST_TABLES, DECLARED_LIST_TABLES.set, DECLARED_LIST_TABLES.map] as const;

export type UserTable = (typeof USER_TABLES)[number];

/** See TableSchema in libs/store. */
export const STORED_TABLES = [
  { name: 'favorites', siblings: 'earliest', maxItemsPerRow: 10_000, attributes: true, counted: true },
  {
    name: SYSTEM_TABLE,
    siblings: 'latest',
    maxItemsPerRow: 10_000,
    regionalRows: ['settings', 'gateways', 'gateway-keys', 'store'],
  },
  { name: 'bookmarks', siblings: 'latest', maxItemsPerRow: 10_000 },
  { name: 'ratings', siblings: 'latest', maxItemsPerRow: 10_000 },
  { name: 'user-sets', siblings: 'earliest', maxItemsPerRow: 10_000, addedLater: true, activatedByUse: true },
  { name: 'user-maps', siblings: 'latest', maxItemsPerRow: 10_000, addedLater: true, activatedByUse: true, updatable: true },
] as const;
