/** Films for tests, and the writes that load them into a store as the catalog's loader does. */
import type { WriteRequest } from '@app/list-store';
import { catalogRows, type Film } from '@app/films';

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

/** Returns writes that must be applied in sequence, because rows preserve the write order. */
export function catalogWrites(films: readonly Film[]): WriteRequest[] {
  return catalogRows(films).flatMap(({ row, films: itsFilms }) =>
    itsFilms.map(
      (film) => ({ ...row, item: film.id, operation: { kind: 'add', value: Buffer.from(JSON.stringify(film)) } }) as const,
    ),
  );
}
