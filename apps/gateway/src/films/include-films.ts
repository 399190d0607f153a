/**
 * `include=film` adds the catalog data to each item of a list, so that a client can render a screen with one request. The films
 * of a page are looked up in one call. If the catalog fails, the list is still returned, marked as `degraded`.
 */
import { map, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import { type Call, contextOf } from '../http/request-context.js';
import type { RowPage } from '../http/row-page.js';
import { servicesFor } from '../services/bound-services.js';
import { eachOrMissing } from '../services/or-missing.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { Film } from './film-view.js';

export const Include = z.literal('film', 'must be "film"').optional().describe('`film` adds the data of each film.');

export const IncludedFilm = Film.nullable()
  .optional()
  .describe('Only with `include=film`. Null if the film is not in the catalog, or the catalog is not available.');

export const FilmsDegraded = z
  .boolean()
  .optional()
  .describe('Only with `include=film`. True if the catalog was not available, in which case films may be missing or stale.');

export interface WithFilm {
  readonly filmId: string;
  readonly film?: Film | null | undefined;
}

/** Looks up the film of each item. Cold. Errors: ACCESS_DENIED. */
export function includeFilms<T extends WithFilm>(
  items: readonly T[],
  layer: ServiceLayer,
  call: Call,
): Observable<{ readonly items: T[]; readonly degraded: boolean }> {
  return servicesFor(layer, contextOf(call, layer.ports.clock.monotonicMs()))
    .films(items.map(({ filmId }) => filmId))
    .pipe(
      eachOrMissing(items.length, null),
      map((films) => ({
        items: items.map((item, at) => ({ ...item, film: films[at]!.value })),
        degraded: films.some(({ degraded }) => degraded),
      })),
    );
}

export function includeFilmsOfPage<T extends WithFilm>(
  page$: Observable<RowPage<T>>,
  layer: ServiceLayer,
  call: Call,
): Observable<RowPage<T>> {
  return page$.pipe(
    switchMap(({ items, nextCursor }) => includeFilms(items, layer, call).pipe(map((included) => ({ ...included, nextCursor })))),
  );
}
