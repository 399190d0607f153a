import { expect, it } from 'vitest';
import { leafOf } from '../merkle/merkle-tree.js';
import { tokenOf } from '../ring/token.js';
import { slotOf } from '../ring/token-allocator.js';
import { namesOf } from './row-names.js';

it('the names of a row are its own, among many more rows than are kept', () => {
  for (let count = 0; count < 10_000; count++) {
    const [table, row] = [count % 2 === 0 ? 'favorites' : 'bookmarks', `user-${(count >> 1) % 3_000}`];
    const token = tokenOf(table, row);
    const { id, leaf, slot, keys, ...rest } = namesOf({ table, row });
    expect([rest, id, leaf, slot]).toEqual([{ table, row }, `${table}\0${row}`, leafOf(token), slotOf(token)]);
    expect(Buffer.from(keys.header()).toString('latin1')).toBe(`${table}\0${row}\0h`);
  }
});

it('rows with the same hash are told apart', () => {
  for (const row of ['user-99908', 'user-116702', 'user-99908'])
    expect(namesOf({ table: 'favorites', row }).token).toBe(tokenOf('favorites', row));
});

it('the names of a recent row are computed once', () => {
  namesOf({ table: 'favorites', row: 'ann' });
  const names = namesOf({ table: 'favorites', row: 'ann' });
  expect(namesOf({ table: 'favorites', row: ['a', 'nn'].join('') })).toBe(names);
  expect(namesOf(names)).toBe(names);
});
