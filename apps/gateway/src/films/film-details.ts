/**
 * `include=film` adds the catalog data to each item of a list, so that a client can render a screen with one request. The films
 * of a page are looked up in one call. If the catalog fails, the list is still returned, marked as `degraded`.
 */
import { Injectable, Module } from '@nestjs/common';
import { identity, map, type MonoTypeOperatorFunction, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import { FilmSort, ItemListQuery } from '../paging/list-query.js';
import type { RowPage } from '../request/pages.js';
import type { RequestContext } from '../request/request-context.js';
import { servicesFor } from '../services/bound-services.js';
import { eachOrMissing } from '../services/or-missing.js';
import { ServiceLayer } from '../services/service-layer.js';
import { Film } from './film-view.js';

export const Include = z.literal('film', 'must be "film"').optional().describe('`film` adds the data of each film.');

export const FilmListQuery = ItemListQuery.extend({ sort: FilmSort, include: Include });
export type FilmListQuery = z.output<typeof FilmListQuery>;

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

@Injectable()
export class FilmDetails {
  constructor(private readonly layer: ServiceLayer) {}

  /** Looks up the film of each item. Cold. Errors: ACCESS_DENIED. */
  of<T extends WithFilm>(
    items: readonly T[],
    context: RequestContext,
  ): Observable<{ readonly items: T[]; readonly degraded: boolean }> {
    return servicesFor(this.layer, context)
      .films(items.map(({ filmId }) => filmId))
      .pipe(
        eachOrMissing(items.length, null),
        map((films) => ({
          items: items.map((item, at) => ({ ...item, film: films[at]!.value })),
          degraded: films.some(({ degraded }) => degraded),
        })),
      );
  }

  /** Adds the films to a page if the client asked for them. */
  ofPage<P extends RowPage<WithFilm>>(include: 'film' | undefined, context: RequestContext): MonoTypeOperatorFunction<P> {
    if (include === undefined) return identity;
    return switchMap((page) => this.of(page.items, context).pipe(map((included) => ({ ...page, ...included }))));
  }

  /** Adds the film and `degraded` to a single item if the client asked for them. */
  ofItem<T extends WithFilm>(include: 'film' | undefined, context: RequestContext): MonoTypeOperatorFunction<T> {
    if (include === undefined) return identity;
    return switchMap((item) => this.of([item], context).pipe(map(({ items, degraded }) => ({ ...items[0]!, degraded }))));
  }
}

/** Provides `FilmDetails`, with which a controller adds catalog data to its items for `include=film`. */
@Module({ providers: [FilmDetails], exports: [FilmDetails] })
export class FilmDetailsModule {}
