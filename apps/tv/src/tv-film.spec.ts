import { expect, it } from 'vitest';
import { factsOf, filmFromId, lengthOf } from './tv-film.js';

it('reads title and year from an id until the catalog has answered', () => {
  const read = (id: string) => [filmFromId(id).title, filmFromId(id).year];
  expect(read('the-silence-of-the-lambs-1991')).toEqual(['The Silence of the Lambs', 1991]);
  expect(read('2001-a-space-odyssey-1968')).toEqual(['2001 a Space Odyssey', 1968]);
  expect([read('film:42'), read('1984'), read('-')]).toEqual([
    ['Film:42', null],
    ['1984', null],
    ['-', null],
  ]);
});

it('says what is known', () => {
  expect(factsOf({ ...filmFromId('heat-1995'), runtimeMinutes: 170, director: 'Michael Mann' })).toBe(
    '1995 · 2 h 50 min · Michael Mann',
  );
  expect([lengthOf(0), lengthOf(59), lengthOf(60), lengthOf(61)]).toEqual(['0 min', '59 min', '1 h', '1 h 1 min']);
});
