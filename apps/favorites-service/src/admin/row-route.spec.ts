import type { AdminRoute } from '@app/admin-api';
import type { HeldRow, RowKey } from '@app/contracts';
import { expect, it } from 'vitest';
import { TOKEN_CALLER } from '@app/admin-api';
import { errorWith } from '../../../../libs/contracts/src/testing/error-with.js';
import { rowRoutes } from './row-route.js';

const EMPTY: HeldRow = { digest: '', vote: true, damaged: false, itemCount: 0, context: [], void: [], items: [] };

it('shows a row, accepts a damaged one, and refuses unknown tables and malformed names', async () => {
  const asked: RowKey[] = [];
  const [route, accept] = rowRoutes({
    heldRow: (key) => {
      asked.push(key);
      return EMPTY;
    },
    acceptRow: (key, settle) => settle(key.row === 'ann' ? undefined : new Error('not damaged')),
  }) as [AdminRoute, AdminRoute];
  expect([route.method, route.path]).toEqual(['GET', 'rows/:table/:row']);
  expect(route.handle(undefined, { table: 'favorites', row: 'ann' }, TOKEN_CALLER)).toBe(EMPTY);
  expect(asked).toEqual([{ table: 'favorites', row: 'ann' }]);
  expect(() => route.handle(undefined, { table: 'nowhere', row: 'ann' }, TOKEN_CALLER)).toThrow(
    errorWith('REQUEST_INVALID', 'unknown-table'),
  );
  expect(() => route.handle(undefined, { table: 'favorites', row: 'a/b' }, TOKEN_CALLER)).toThrow(
    errorWith('REQUEST_INVALID', 'invalid-row-name'),
  );
  for (const [table, row] of [
    ['favorites', 'ann:hidden'],
    ['user-sets', 'ann:Hidden'],
    ['user-sets', 'a/b:hidden'],
  ] as const)
    expect(() => route.handle(undefined, { table, row }, TOKEN_CALLER)).toThrow(errorWith('REQUEST_INVALID', 'invalid-row-name'));
  expect(asked).toHaveLength(1);
  expect(route.handle(undefined, { table: 'user-sets', row: `${'u'.repeat(128)}:hidden` }, TOKEN_CALLER)).toBe(EMPTY);
  expect([accept.method, accept.path]).toEqual(['POST', 'rows/:table/:row/accept']);
  await expect(accept.handle(undefined, { table: 'favorites', row: 'ann' }, TOKEN_CALLER)).resolves.toBe(EMPTY);
  await expect(accept.handle(undefined, { table: 'favorites', row: 'bob' }, TOKEN_CALLER)).rejects.toThrow('not damaged');
});
