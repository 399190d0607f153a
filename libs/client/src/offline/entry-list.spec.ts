import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { idOf, writeOf } from '../core/followed-list.js';
import type { AnyChange } from './change.js';
import { hashOf, listStampOf } from './conflict-rule.js';
import { EntryList } from './entry-list.js';

const film = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const position = fc.oneof(fc.constantFrom(undefined, 'first', 'last'), fc.record({ before: film }), fc.record({ after: film }));
const change = fc.record({ type: fc.constantFrom('add', 'add', 'move', 'remove'), filmId: film, position });

/** The same rules on a string of films. */
function after(films: string, { type, filmId, position: place }: AnyChange): string {
  const rest = films.replace(filmId!, '');
  if (type === 'remove' || (type === 'move' && rest === films)) return rest;
  if (place === 'first' || place === 'last') return place === 'first' ? filmId + rest : rest + filmId;
  const neighbour = Object.values(place ?? {})[0] as string | undefined;
  if (!neighbour || !rest.includes(neighbour)) return rest === films ? films + filmId : films;
  return rest.replace(neighbour, 'before' in place! ? filmId + neighbour : neighbour + filmId);
}

it('keeps its order through any number of insertions into one gap', () => {
  const list = new EntryList();
  const add = (filmId: string, position?: AnyChange['position']): void =>
    list.apply({ id: '', list: 'favorites', type: 'add', filmId, position, madeAt: '' });
  const films = Array.from({ length: 200 }, (_, at) => `f${at}`);
  for (const film of ['a', 'y', 'z']) add(film);
  for (const film of films) add(film, { before: 'z' });
  expect(list.items.map(idOf)).toEqual(['a', 'y', ...films, 'z']);
  expect(films.map((film) => idOf(list.get(film)!))).toEqual(films);
});

it('applies changes as a plain list does, and has the hash that 0.4.0 stored with its changes', async () => {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 10, maxLength: 30 }), (changes) => {
      const list = new EntryList();
      let films = '';
      for (const each of changes.map((fields, at) => ({ id: '', list: 'favorites', madeAt: `${at}`, ...fields }) as AnyChange)) {
        expect(list.shows(each)).toBe(after(films, each) === films);
        list.apply(each);
        films = after(films, each);
        expect(list.items.map(idOf).join('')).toBe(films);
      }
      expect(listStampOf(list).hash).toBe(hashOf(list.items.map((item) => idOf(item) + writeOf(item)).join('')));
    }),
  );
});
