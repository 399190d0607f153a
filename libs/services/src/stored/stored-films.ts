/**
 * The catalog in the replicated store, using the rows that @app/films defines. Each film is a JSON item, whose fields the loader
 * determines.
 */
import { defer } from 'rxjs';
import type { Item } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { ALL_FILMS, type Film, genreRow, TOP_RATED } from '@app/films';
import type { FilmsService } from '../films-service.js';
import { storedLookup, storedPage } from './stored-page.js';

export function storedFilms(listStore: Pick<ListStore, 'list' | 'get'>): FilmsService {
  return {
    lookup: (request, context) => storedLookup(listStore, ALL_FILMS, request, filmOf, context),
    page: ({ genre, ...page }, context) =>
      defer(() => storedPage(listStore, genre === undefined ? ALL_FILMS : genreRow(genre), page, filmOf, context)),
    topRated: (request, context) => storedPage(listStore, TOP_RATED, request, filmOf, context),
  };
}

/** Returns null for invalid JSON, so that the film is treated as missing and the others are still listed. */
function filmOf({ value }: Item): Film | null {
  try {
    return JSON.parse(Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString()) as Film;
  } catch {
    return null;
  }
}
