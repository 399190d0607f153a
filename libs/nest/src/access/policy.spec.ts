import { expect, it } from 'vitest';
import { ownLists } from './policy.js';

it.each([
  ['user-sets', 'ann:hidden', true],
  ['user-maps', 'ann:notes', true],
  ['user-sets', 'anna:hidden', false],
  ['user-sets', 'bob:ann', false],
  ['user-sets', 'ann:bob:hidden', false],
  ['user-maps', 'ann', false],
  ['favorites', 'ann:hidden', false],
])('a device of ann may write to %s/%s: %s', (table, row, isAllowed) => {
  expect(ownLists.mayAccess({ kind: 'device', name: 'ann' }, 'write', table, row)).toBe(isAllowed);
});
