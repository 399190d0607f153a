import { BookmarksService, FavoritesService, RatingsService, RowsService } from '../services/built-in-services.js';
import { StoredLists } from '../services/stored-lists.js';
import type { ServiceLayer } from '../services/service-layer.js';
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
