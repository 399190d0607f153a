/** The built-in services, backed by the store. */
import type { ZoneId } from '@app/contracts';
import { genreKeyOf } from '@app/films';
import type { ListStore } from '@app/list-store';
import {
  catalogOf,
  favoritesRow,
  type FavoritesService,
  genreLookup,
  type GenreOf,
  knownGenresFirst,
  type Services,
  storedBookmarks,
  storedFavorites,
  storedFilms,
  storedRatings,
  storedRows,
} from '@app/services';
import type { Clock } from '@app/time';
import type { CatalogReader } from '../catalog/catalog-reader.js';
import { pageReadAhead } from './read-ahead.js';

/**
 * @param genreOf replaces the catalog as the source of a new favorite's genre
 * @param reader returns the gateway's reader, which follows a hosted films service if there is one. Home rows and the genres of
 *   favorites then come from that service too.
 */
export function storedServices(
  listStore: ListStore,
  zone: ZoneId,
  clock: Clock,
  genreOf?: GenreOf,
  reader?: () => CatalogReader,
): Services {
  const films = storedFilms(listStore, clock);
  const stored = catalogOf(films, clock);
  /** Memory is checked first, so that most adds need no extra call to the store. */
  const genreInCatalog = knownGenresFirst((film) => {
    const known = reader?.().source.latest?.film(film);
    return known ? genreKeyOf(known) : undefined;
  }, genreLookup(films, clock).genreOf);
  const favorites = storedFavorites(listStore, { zone, genreOf: genreOf ?? genreInCatalog });
  // A hosted service may support only lookups. The rows then come from the store's catalog.
  const followed = () => (reader === undefined || reader().isUnreadable ? stored : reader().source);
  const sharedPage: FavoritesService['page'] = (request, context) => {
    const own$ = favorites.page(request, context);
    return request.fromEnd ? own$ : pageReadAhead(favoritesRow(request.user), context, own$);
  };
  return {
    films,
    favorites,
    bookmarks: storedBookmarks(listStore),
    ratings: storedRatings(listStore),
    rows: storedRows({
      films,
      favorites: { page: sharedPage },
      clock,
      catalog: { current: (context) => followed().current(context) },
    }),
  };
}
