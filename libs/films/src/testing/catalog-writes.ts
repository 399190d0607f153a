/** Films for tests, and the writes that put them into a store's catalog. */
import type { WriteRequest } from '@app/list-store';
import { ALL_FILMS, FILM_STAMPS, newStamp } from '../catalog-rows.js';
import type { Film } from '../film.js';

/** Creates a film. The default is a drama with a high rating and many votes. */
export function aFilm(id: string, known: Partial<Film> = {}): Film {
  return {
    id,
    title: id,
    year: 1995,
    genre: 'Drama',
    director: null,
    runtimeMinutes: 100,
    mpaaRating: null,
    distributor: null,
    imdbRating: 8,
    imdbVotes: 50_000,
    rottenTomatoes: null,
    ...known,
  };
}

/**
 * Returns writes that must be applied in sequence. They use the legacy row, which keeps the films in write order without a read,
 * and holds up to 10,000 of them. Unlike `editCatalog`, they accept invalid films.
 */
export function catalogWrites(films: readonly Film[]): WriteRequest[] {
  if (films.length === 0) return [];
  const items = films.map((film) => ({ ...ALL_FILMS, item: film.id, value: Buffer.from(JSON.stringify(film)) }));
  return [...items, { ...FILM_STAMPS, ...newStamp(ALL_FILMS) }].map(({ value, ...key }) => ({
    ...key,
    operation: { kind: 'add', value },
  }));
}
