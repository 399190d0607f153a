/** The built-in services, backed by the store. */
import { catchError } from 'rxjs';
import type { ZoneId } from '@app/contracts';
import { genreKeyOf } from '@app/films';
import type { ListStore } from '@app/list-store';
import {
  catalogOf,
  type Favorite,
  FAVORITES_LOOKED_AT,
  favoritesDeclaration,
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
} from '@app/films/services';
import type { PageReply } from '@app/services';
import type { Clock } from '@app/time';
import type { ServiceLayer } from './service-layer.js';

/**
 * @param genreOf replaces the catalog as the source of a new favorite's genre
 * @param layer returns the gateway's layer, whose catalog follows a hosted films service if there is one. Home rows and the genres of
 *   favorites then come from that service too.
 */
export function storedServices(
  listStore: ListStore,
  zone: ZoneId,
  clock: Clock,
  genreOf?: GenreOf,
  layer?: () => ServiceLayer,
): Services {
  const films = storedFilms(listStore, clock);
  const stored = catalogOf(films, clock);
  /** Memory is checked first, so that most adds need no extra call to the store. */
  const genreInCatalog = knownGenresFirst((film) => {
    const known = layer?.().catalog.source.latest?.film(film);
    return known ? genreKeyOf(known) : undefined;
  }, genreLookup(films, clock).genreOf);
  const favorites = storedFavorites(listStore, { zone, genreOf: genreOf ?? genreInCatalog });
  // A hosted service may support only lookups. The rows then come from the store's catalog.
  const followed = () => (layer === undefined || layer().catalog.isUnreadable ? stored : layer().catalog.source);
  /** The rows depend on both ends of the favorites. A request that is reading that many of them saves the rows service its read. */
  const sharedPage: FavoritesService['page'] = (request, context) => {
    const registry = layer?.().registry;
    const isHosted = registry !== undefined && registry.unprotected(favoritesDeclaration) !== favorites;
    if (isHosted) return registry.client(favoritesDeclaration).page(request, context);
    const own$ = favorites.page(request, context);
    if (request.fromEnd || registry === undefined) return own$;
    const bothEnds = { user: request.user, limit: 2 * FAVORITES_LOOKED_AT };
    return registry.sharedRead<PageReply<Favorite>>('favorites', 'page', bothEnds, context)?.pipe(catchError(() => own$)) ?? own$;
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
