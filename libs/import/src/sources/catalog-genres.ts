/**
 * The genre of each film, from the catalog of the store that lists are copied to. The services store it with a favorite, so that lists can be
 * filtered by it.
 */
import type { CallContext } from '@app/contracts';
import { genreIdOf } from '@app/films';
import type { ListStore } from '@app/list-store';
import { readInPages, storedFilms } from '@app/services';
import { defer, map, type Observable } from 'rxjs';

export type KnownGenre = (film: string) => string | null;

/**
 * Cold, one value. Errors: those of `ListStore.list`. Subscribing again adds what is new in the catalog to the same value; films that are no longer
 * there keep their genre.
 */
export function catalogGenres(store: Pick<ListStore, 'list' | 'get'>, context: () => CallContext): Observable<KnownGenre> {
  const films = storedFilms(store);
  const genres = new Map<string, string | null>();
  return defer(() => readInPages(Infinity, (page) => films.page(page, context()))).pipe(
    map((all) => {
      for (const film of all) genres.set(film.id, genreIdOf(film));
      return (film) => genres.get(film) ?? null;
    }),
  );
}
