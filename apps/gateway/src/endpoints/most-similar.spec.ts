import { expect, it } from 'vitest';
import { type Film, readFilms } from '@app/films';
import { mostSimilar } from './most-similar.js';

it('ranks films like a sort of the whole genre', () => {
  const dramas = readFilms()
    .filter(({ genre }) => genre === 'Drama')
    .map((film, at) => (at % 9 === 0 ? { ...film, year: null } : film));
  for (const [at, like] of dramas.filter((_, index) => index % 8 === 0).entries()) {
    const isOthers = ({ director }: Film): number => Number(director === null || director !== like.director);
    const apart = ({ year }: Film): number => (year === null || like.year === null ? 1e6 : Math.abs(year - like.year));
    const sorted = dramas.filter((film) => film !== like).sort((a, b) => isOthers(a) - isOthers(b) || apart(a) - apart(b));
    const limit = 1 + (at % 50);
    expect(mostSimilar(like, dramas, limit).map(({ id }) => id)).toEqual(sorted.slice(0, limit).map(({ id }) => id));
  }
});
