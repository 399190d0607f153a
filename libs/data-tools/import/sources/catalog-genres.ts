/**
 * Looks up film genres in the target store's catalog. A favorite is stored with its genre, so that lists can be filtered by
 * genre.
 */
import type { CallContext } from '@app/contracts';
import { genreKeyOf, StoredCatalog } from '@app/films';
import type { ListStore } from '@app/list-store';
import { map, type Observable } from 'rxjs';

export type KnownGenre = (film: string) => string | null;

/**
 * Returns a cold Observable that emits one lookup function, or fails with the errors of `ListStore.list`. Each new subscription
 * reloads the genres, which also refreshes the functions emitted earlier. A film keeps its genre after it is removed from the
 * catalog.
 */
export function catalogGenres(store: Pick<ListStore, 'list' | 'get'>, context: () => CallContext): Observable<KnownGenre> {
  const catalog = new StoredCatalog(store, { context });
  const genres = new Map<string, string | null>();
  return catalog.refresh().pipe(
    map((films) => {
      for (const { id, film } of films.entries()) genres.set(id, genreKeyOf(film));
      return (film) => genres.get(film) ?? null;
    }),
  );
}
