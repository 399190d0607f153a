/** The built-in services, backed by the store. The rows service reads the catalog at ONE, because the catalog rarely changes. */
import type { ZoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import {
  type ConsistencyOptions,
  type FilmsService,
  type GenreOf,
  type Services,
  storedBookmarks,
  storedFavorites,
  storedFilms,
  storedRatings,
  storedRows,
} from '@app/services';
import type { Clock } from '@app/time';

export function storedServices(listStore: ListStore, zone: ZoneId, clock: Clock, genreOf: GenreOf): Services {
  const films = storedFilms(listStore);
  const favorites = storedFavorites(listStore, { zone, genreOf });
  return {
    films,
    favorites,
    bookmarks: storedBookmarks(listStore),
    ratings: storedRatings(listStore),
    rows: storedRows({ films: readAtOne(films), favorites, clock }),
  };
}

function readAtOne(films: FilmsService): FilmsService {
  return {
    lookup: (request, context) => films.lookup(orAtOne(request), context),
    page: (request, context) => films.page(orAtOne(request), context),
    topRated: (request, context) => films.topRated(orAtOne(request), context),
  };
}

const orAtOne = <R extends ConsistencyOptions>(request: R): R => ({ ...request, level: request.level ?? 'ONE' });
