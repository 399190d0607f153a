import { BookmarksService, FavoritesService, RatingsService, RowsService } from '@app/film-platform/services/built-in-services';
import { StoredLists } from '@app/film-platform/services/stored-lists';
import type { ServiceLayer } from '@app/film-platform/services/service-layer';
import { HomeController } from '../home/home.controller.js';

/** Creates the home page's controller without Nest. It treats the layer's services as replacements, and so does not read ahead. */
export function homeOver({ registry, films, knownRows }: ServiceLayer): HomeController {
  return new HomeController(
    registry.client(RowsService.declaration),
    films,
    registry.client(FavoritesService.declaration),
    registry.client(BookmarksService.declaration),
    registry.client(RatingsService.declaration),
    new StoredLists(() => undefined),
    knownRows,
  );
}
