import { type Film, readFilms } from '../index.js';
import { SeededRandom } from '@app/time';
import { beforeAll, describe, expect, it } from 'vitest';
import { FilmIndex } from './film-index.js';

const index = new FilmIndex();
beforeAll(() => {
  for (const film of readFilms()) index.put(film);
});

const [SOME_FILM] = readFilms();
const aFilm = (id: string, title: string, more: Partial<Film> = {}): Film => ({ ...SOME_FILM!, id, title, ...more });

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
    expect(index.search('alien', 50, ({ genre }) => genre === 'Horror')).toContain('alien-1979');
    expect(index.search('alien', 50, ({ genre }) => genre === 'Western')).toEqual([]);
  });

  it('works in other scripts', () => {
    const foreign = new FilmIndex();
    foreign.put(aFilm('a', 'Сталкер'));
    foreign.put(aFilm('b', '七人の侍'));
    expect([foreign.search('сталкр', 5), foreign.search('七人', 5)]).toEqual([['a'], ['b']]);
  });

  describe('in a script without spaces', () => {
    const titles = {
      kiki: '魔女の宅急便',
      ponyo: '崖の上のポニョ',
      ultraman: 'シン・ウルトラマン',
      wolf: '战狼',
      wolf2: '战狼2',
      lantern: '大红灯笼高高挂',
      mak: 'พี่มากพระโขนง',
      stone: 'แฮร์รี่พอตเตอร์กับศิลาอาถรรพ์',
      goblet: 'แฮร์รี่พอตเตอร์กับถ้วยอัคนี',
    };
    const unspaced = new FilmIndex();
    for (const [id, title] of Object.entries(titles)) unspaced.put(aFilm(id, title));

    it.each([
      ['ポニョ', 'ponyo'],
      ['ぽにょ', 'ponyo'],
      ['ﾎﾟﾆｮ', 'ponyo'],
      ['宅急便', 'kiki'],
      ['魔女 宅急便', 'kiki'],
      ['魔女の宅配便', 'kiki'],
      ['シンウルトラマン', 'ultraman'],
      ['灯笼', 'lantern'],
      ['狼', 'wolf wolf2'],
      ['战狼 2', 'wolf2'],
      ['พระโขนง', 'mak'],
      [titles.goblet, 'goblet'],
    ])('finds %s at any position', (typed, ids) => expect(unspaced.search(typed, 5).join(' ')).toBe(ids));
  });

  it('finds a film by its original title, until that title changes', () => {
    const own = new FilmIndex();
    own.put(aFilm('run', 'Run Lola Run', { custom: { 'Original Title': 'Lola rennt', shelf: 'Oben' } }));
    own.put(aFilm('ikiru', 'To Live', { custom: { original_title: '生きる', originalName: 7 } }));
    expect(['rennt', 'run', 'oben', '生きる'].map((typed) => own.search(typed, 5))).toEqual([['run'], ['run'], [], ['ikiru']]);
    own.put(aFilm('run', 'Run Lola Run', { custom: { originalTitle: 'Cours' } }));
    expect(['rennt', 'cours'].map((typed) => own.search(typed, 5))).toEqual([[], ['run']]);
  });
});

describe('the order of the results', () => {
  const titles = new Map(readFilms().map(({ id, title }) => [id, title]));
  const found = (typed: string, limit: number): string[] => index.search(typed, limit).map((id) => titles.get(id)!);

  it('starts with a film of the typed title, for every sample film', () => {
    expect([...titles.values()].filter((title) => found(title, 1)[0] !== title)).toEqual([]);
  });

  it.each([
    ['alien', 'Alien'],
    ['the matrix', 'The Matrix'],
    ['matrix', 'The Matrix'],
    ['ROCKY', 'Rocky'],
    ['heat', 'Heat'],
    ['spiderman', 'Spider-Man'],
    ['alien 1979', 'Alien'],
    ['E.T.', 'ET: The Extra-Terrestrial'],
  ])('starts with the whole title for %s', (typed, title) => expect(found(typed, 10)[0]).toBe(title));

  it.each<[string, (title: string, at: number, letter: string) => string]>([
    ['a wrong character', (title, at, letter) => title.slice(0, at) + letter + title.slice(at + 1)],
    ['a missing character', (title, at) => title.slice(0, at) + title.slice(at + 1)],
    ['an extra character', (title, at, letter) => title.slice(0, at) + letter + title.slice(at)],
    ['two swapped characters', (title, at) => title.slice(0, at) + title.charAt(at + 1) + title[at] + title.slice(at + 2)],
  ])('has the title among the first three, 95 times in 100, with %s anywhere', (_, mistype) => {
    const random = new SeededRandom(66);
    const missed = [...titles.values()].filter((title) => {
      const typed = mistype(title, random.below(title.length), String.fromCharCode(97 + random.below(26)));
      return !found(typed, 3).includes(title);
    });
    expect(missed.length / titles.size).toBeLessThan(0.05);
  });

  it('does not take a word of many titles for a typo in another title', () => {
    const own = new FilmIndex();
    for (const title of ['Stay', 'Star Trek', 'Star Wars']) own.put(aFilm(title.replace(' ', '-'), title));
    expect([own.search('star', 2), own.search('stat', 1)]).toEqual([['Star-Trek', 'Star-Wars'], ['Stay']]);
  });

  it('prefers the typed punctuation, and a title to an original title, however popular the other film is', () => {
    const own = new FilmIndex();
    own.put(aFilm('exclaimed', 'Mother!', { imdbVotes: 1e6 }));
    own.put(aFilm('plain', 'Mother', { imdbVotes: 1 }));
    own.put(aFilm('translated', 'Madeo', { imdbVotes: 1e6, custom: { originalTitle: 'Mother' } }));
    own.put(aFilm('longer', 'Mother and Mother', { imdbVotes: 1e9 }));
    expect(own.search('mother', 4)).toEqual(['plain', 'exclaimed', 'translated', 'longer']);
    expect(own.search('mother!', 1)).toEqual(['exclaimed']);
  });
});

it('after changes and removals, ranks like an index that was built anew', () => {
  const [changed, built] = [new FilmIndex(), new FilmIndex()];
  const films = readFilms().slice(0, 600);
  for (const film of films) changed.put({ ...film, title: `${film.title} Returns` });
  for (const { id } of films.slice(0, 200)) changed.remove(id);
  for (const [order, film] of films.slice(100).entries()) for (const each of [changed, built]) each.put(film, order);
  expect(changed.size).toBe(500);
  for (const typed of ['returns', 'the', 'love', 'dya', ...films.slice(50, 150).map(({ title }) => title)])
    expect(changed.search(typed, 10)).toEqual(built.search(typed, 10));
});

it('examines a small part of the films that match a common word, and remembers the result until a change', () => {
  const large = new FilmIndex();
  for (let at = 0; at < 5_000; at++) large.put(aFilm(`film-${at}`, 'Love', { imdbVotes: (at * 7_919) % 5_000 }));
  let examined = 0;
  expect(large.search('love', 10, () => ++examined > 0)).toHaveLength(10);
  expect(examined).toBeLessThan(200);
  const [best] = large.search('love', 10);
  expect([large.search(' Love', 10)[0], large.scored]).toEqual([best, 2 * 5_000]);
  large.remove(best!);
  expect(large.search('love', 10)).not.toContain(best);
});

it('takes films as others have put them into the catalog', () => {
  const odds = new FilmIndex();
  for (const odd of [{ id: 'a', title: '1917' }, { id: 'b', title: 1917 }, { id: 'c' }, { id: 'no id', title: '1917' }])
    odds.put(odd as unknown as Film);
  expect([odds.search('1917', 5), odds.size]).toEqual([['a', 'b'], 3]);
});
