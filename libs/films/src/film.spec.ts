import { describe, expect, it } from 'vitest';
import { ID_PATTERN } from '@app/contracts';
import { readFilms } from './film-catalog.js';
import { checkFilm } from './film.js';
import { genreIdOf, genreKey, genreSlug } from './genre-ids.js';

const check = (fields: object) => checkFilm({ id: 'heat', title: 'Heat', ...fields });

describe('a film', () => {
  it('needs only an id and a title', () => {
    expect(check({ title: ' Heat ', externalIds: {}, custom: null }).film).toEqual({
      ...Object.fromEntries(Object.keys(readFilms()[0]!).map((field) => [field, null])),
      id: 'heat',
      title: 'Heat',
    });
  });

  it('of the samples is stored exactly as published', () => {
    expect(readFilms().filter((film) => JSON.stringify(checkFilm(film).film) !== JSON.stringify(film))).toEqual([]);
  });

  it('lists its main genre first, and once', () => {
    expect(check({ genres: ['Crime', 'Action'] }).film).toMatchObject({ genre: 'Crime', genres: ['Crime', 'Action'] });
    expect(check({ genre: 'Action', genres: ['Crime', 'Action'] }).film!.genres).toEqual(['Action', 'Crime']);
    expect(check({ genres: ['Crime'] }).film).not.toHaveProperty('genres');
  });

  it.each([
    ['id', { id: '..' }],
    ['title', { title: ' ' }],
    ['year', { year: 95 }],
    ['year', { year: '1995' }],
    ['genre', { genre: '//' }],
    ['posterUrl', { posterUrl: 'javascript:alert(1)' }],
    ['posterUrl', { posterUrl: 'data:image/png;base64,AAAA' }],
    ['posterUrl', { posterUrl: '//example.com/heat.jpg' }],
    ['posterUrl', { posterUrl: 'https://ann:secret@example.com/heat.jpg' }],
    ['externalIds.imdb', { externalIds: { imdb: 113_277 } }],
    ['custom', { custom: [] }],
    ['custom', { custom: JSON.parse('{"a": {"__proto__": 1}}') }],
    ['custom', { custom: { deep: JSON.parse('['.repeat(8) + ']'.repeat(8)) } }],
    ['film', { custom: { plot: 'é'.repeat(4_000) } }],
    ['film', { poster: 'misspelled' }],
  ])('is rejected for its %s (case %#)', (field, fields) => {
    expect(check(fields).problems?.map((problem) => problem.field)).toEqual([field]);
  });
});

describe('the id of a genre', () => {
  it('has no accents, while the key that favorites store is unchanged', () => {
    expect(['Comédie', 'Børn', 'Straße', 'Łotr'].map(genreSlug)).toEqual(['comedie', 'born', 'strasse', 'lotr']);
    expect(['Thriller/Suspense', 'Comédie', 'Børn'].map(genreKey)).toEqual(['thriller-suspense', 'come-die', 'b-rn']);
  });

  it('is valid, distinct and stable in any script', () => {
    const names = ['Драма', 'Комедия', 'Драма 2', 'Комедия 2', 'SF映画', 'SFアニメ', 'دراما', 'नाटक', 'Æ', 'é'.repeat(100)];
    const ids = names.map(genreSlug);
    expect(new Set(ids).size).toBe(names.length);
    for (const id of ids) expect([`genre.${id}`, genreSlug(id)]).toEqual([expect.stringMatching(ID_PATTERN), id]);
    expect([genreSlug(' ДРАМА '), genreIdOf({ genre: '//' })]).toEqual([ids[0], null]);
  });
});
