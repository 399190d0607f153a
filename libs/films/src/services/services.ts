/** The services that endpoints are composed of. The application decides for each one whether it is stored, remote or in memory. */
import type { BookmarksService, RatingsService } from './film-marks.js';
import type { FavoritesService } from './favorites-service.js';
import type { FilmsService } from './films-service.js';
import type { RowsService } from './rows-service.js';

export interface Services {
  readonly favorites: FavoritesService;
  readonly films: FilmsService;
  readonly bookmarks: BookmarksService;
  readonly ratings: RatingsService;
  readonly rows: RowsService;
}
