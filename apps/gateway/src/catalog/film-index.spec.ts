import { type Film, readFilms } from '@app/films';
import { beforeAll, describe, expect, it } from 'vitest';
import { FilmIndex } from './film-index.js';

const index = new FilmIndex();
beforeAll(() => {
  index.beginReading();
  for (const film of readFilms()) index.put(film);
});

const aFilm = (id: string, title: string, more: Partial<Film> = {}): Film => ({ ...readFilms()[0]!, id, title, ...more });

describe('a search by title', () => {
  it.each([
    ['a wrong or missing letter', 'incepton', 'inception-2010'],
    ['several', 'shawshenk redemtion', 'the-shawshank-redemption-1994'],
    ['swapped letters', 'the matirx', 'the-matrix-1999'],
    ['swapped letters in a short word', 'aline 1979', 'alien-1979'],
    ['capitals', 'PULP FICTION', 'pulp-fiction-1994'],
    ['accents left out', 'leon', 'leon-1994'],
    ['accents put in', 'Léon', 'leon-1994'],
    ['an article left out', 'shining', 'the-shining-1980'],
    ['an article too many', 'the inception', 'inception-2010'],
    ['another order', 'redemption shawshank', 'the-shawshank-redemption-1994'],
    ['digits for a word', 'oceans 11', 'oceans-eleven-2001'],
    ['a word for digits', 'two thousand twelve 2012', '2012-2009'],
    ['digits for a Roman number', 'godfather 2', 'the-godfather-part-ii-1974'],
    ['a title of digits', '2001 space odyssey', '2001-a-space-odyssey-1968'],
    ['the year', 'the godfather 1972', 'the-godfather-1972'],
    ['the beginning', 'termina', 'the-terminator-1984'],
    ['no hyphen', 'spiderman', 'spider-man-2002'],
    ['no space', 'starwars new hope', 'star-wars-ep-iv-a-new-hope-1977'],
    ['no periods', 'swat', 's-w-a-t-2003'],
    ['a word too many', 'the shining movie', 'the-shining-1980'],
    ['punctuation', '  "wall-e"?! ', 'wall-e-2008'],
  ])('forgives %s: %s', (_, typed, id) => {
    expect(index.search(typed, 5)).toContain(id);
  });

  it('returns the best match first, and at most as many as wanted', () => {
    expect(index.search('star trek 2009', 10)[0]).toBe('star-trek-2009');
    expect(index.search('inception', 10)[0]).toBe('inception-2010');
    expect([index.search('love', 3).length, index.search('love', 500).length > 20]).toEqual([3, true]);
  });

  it('returns nothing for what is no title', () => {
    for (const typed of ['', '?!', 'zzzzqqxx', '日本']) expect([typed, index.search(typed, 5)]).toEqual([typed, []]);
  });

  it('finds only films of a genre if one is given', () => {
    expect(index.search('alien', 50, 'horror')).toContain('alien-1979');
    expect(index.search('alien', 50, 'western')).toEqual([]);
  });

  it('works in other scripts', () => {
    const foreign = new FilmIndex();
    foreign.put(aFilm('a', 'Сталкер'));
    foreign.put(aFilm('b', '七人の侍'));
    expect([foreign.search('сталкр', 5), foreign.search('七人', 5)]).toEqual([['a'], ['b']]);
  });
});

it('follows changes of titles, genres and films', () => {
  const changing = new FilmIndex();
  const read = (...films: Film[]): boolean => {
    changing.beginReading();
    const changes = films.map((film) => changing.put(film));
    return changing.endReading() || changes.includes(true);
  };
  const [heat, ran] = [aFilm('heat', 'Heat', { genre: 'Action' }), aFilm('ran', 'Ran', { genre: 'Drama' })];
  expect([read(heat, ran), read(heat, ran)]).toEqual([true, false]);
  expect(changing.genres()).toEqual([
    { id: 'action', name: 'Action', count: 1 },
    { id: 'drama', name: 'Drama', count: 1 },
  ]);
  expect(read({ ...heat, title: 'Cold', genre: 'Drama' })).toBe(true);
  expect([changing.search('heat', 5), changing.search('ran', 5), changing.search('cold', 5), changing.size]).toEqual([
    [],
    [],
    ['heat'],
    1,
  ]);
  expect(changing.genres()).toEqual([{ id: 'drama', name: 'Drama', count: 1 }]);
});

it('takes films as others have put them into the catalog', () => {
  const odds = new FilmIndex();
  for (const odd of [
    { id: 'a', title: '1917' },
    { id: 'b', title: 1917, genre: 'Драма' },
    { id: 'c', title: 'C', genre: 'Comedy' },
    { id: 'no id', title: '1917' },
  ])
    odds.put(odd as unknown as Film);
  expect([odds.search('1917', 5).sort(), odds.size, odds.genres()]).toEqual([
    ['a', 'b'],
    3,
    [{ id: 'comedy', name: 'Comedy', count: 1 }],
  ]);
  expect([odds.search('1917', 5, 'comedy'), odds.genreOf('a'), odds.genreOf('b')]).toEqual([[], null, null]);
});

describe('the genre of a film', () => {
  it('is its id, null without one, and undefined for a film that is not known', () => {
    const some = new FilmIndex();
    some.put(aFilm('a', 'A', { genre: 'Romantic Comedy' }));
    some.put(aFilm('b', 'B', { genre: null }));
    expect(['a', 'b', 'c'].map((film) => some.genreOf(film))).toEqual(['romantic-comedy', null, undefined]);
  });
});
