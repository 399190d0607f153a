import { expect, it } from 'vitest';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { rowKeysOf } from './list-copies.js';

it.each([
  ['ann:basket', 'bob:basket'],
  ['ann:cart', 'bob:cart'],
  ['ann@cart', 'bob@cart'],
  ['ann:other', undefined],
])('finds the rows of a list that may have been renamed, if the filled row is %s', async (filled, expected) => {
  const admin = async (_: unknown, { path }: { path: string }) => ({
    context: path === `rows/user-maps/${encodeURIComponent(filled)}` ? [{}] : [],
    items:
      path === 'rows/catalog/list-declarations'
        ? [{ item: 'user-maps.other.user.other' }, { item: 'user-maps.cart.user.basket' }]
        : [],
  });
  const list = { name: 'basket', kind: 'map', body: '' } as const;
  const keyOf = await rowKeysOf({ admin } as unknown as ClusterConnection, [{} as ProcessRecord], list, 'ann');
  expect(keyOf?.('bob')).toEqual(expected && { table: 'user-maps', row: expected });
});
