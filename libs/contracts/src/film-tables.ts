/** The tables of the films product (see TableSchema in libs/store). Processes compare a hash of them in the handshake. */
export const FILM_TABLES = [
  { name: 'favorites', siblings: 'earliest', maxItemsPerRow: 10_000, attributes: true, counted: true },
  {
    name: 'catalog',
    siblings: 'latest',
    maxItemsPerRow: 10_000,
    regionalRows: ['settings', 'gateways', 'gateway-keys', 'store'],
  },
  { name: 'bookmarks', siblings: 'latest', maxItemsPerRow: 10_000 },
  { name: 'ratings', siblings: 'latest', maxItemsPerRow: 10_000 },
  // These two tables hold all declared lists (user-rows.ts).
  { name: 'user-sets', siblings: 'earliest', maxItemsPerRow: 10_000, addedLater: true, activatedByUse: true },
  { name: 'user-maps', siblings: 'latest', maxItemsPerRow: 10_000, addedLater: true, activatedByUse: true, updatable: true },
] as const;

/** The only table without rows of users. It holds the catalog, the settings and the gateways' own rows. */
export const SHARED_TABLE = 'catalog';
