/**
 * `include=film` adds the catalog data to each item of a list, so that a client can render a screen with one request. The films
 * of a page are looked up in one call. If the catalog fails, the list is still returned, marked as `degraded`.
 */
import { Injectable, Module } from '@nestjs/common';
import { identity, map, type MonoTypeOperatorFunction, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import { TriptychError } from '@app/contracts';
import { ALL_FILMS } from '@app/films';
import type { ItemDetails } from '@app/nest/lists/list-routes';
import { ItemListQuery } from '@app/nest/paging/list-query';
import type { RowPage } from '@app/nest/request/pages';
import type { RequestContext } from '@app/nest/request/request-context';
import { servicesFor } from '../endpoint-api/bound-services.js';
import { eachOrMissing } from '@app/nest/services/or-missing';
import { ServiceLayer } from '../services/service-layer.js';
import { Film } from './film-view.js';

export const Include = z.literal('film', 'must be "film"').optional().describe('`film` adds the data of each film.');

const FilmSort = z
  .enum(['position', 'added', 'title'])
  .optional()
  .describe(
    '`position` (the default) is the order of the list, and `added` is the date of the entry. `title` ignores case and accents, ' +
      'compares numbers by value, and puts films that are not in the catalog after all others.',
  );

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

/** @internal What the routes of favorites, bookmarks and ratings take from the catalog. */
@Injectable()
export class FilmItems implements ItemDetails {
  readonly of: ItemDetails['of'];

  constructor(
    details: FilmDetails,
    private readonly layer: ServiceLayer,
  ) {
    this.of = (views: readonly WithFilm[], context) => details.of(views, context);
  }

  filterOf({ device, genre }: FilmListQuery & { readonly device?: string; readonly genre?: string }): object | undefined {
    return (device ?? genre) === undefined ? undefined : { device, genre: genre && this.layer.catalog.genreKeyOf(genre) };
  }

  /** Uses the gateway's copy of the catalog, and fails if it is incomplete or outdated, because the order could be wrong. */
  titles(context: RequestContext): Observable<(film: string) => string | null> {
    const { catalog } = this.layer;
    this.layer.protection.requireAccess('read', ALL_FILMS, context);
    if (catalog.isUnreadable) throw noTitles();
    return catalog.films(context).pipe(
      map(() => {
        const films = catalog.fresh;
        if (films === null) throw noTitles();
        return (id) => {
          const film = films.entry(id)?.film;
          // A custom films service may omit the title.
          return film === undefined ? null : String(film.title ?? '');
        };
      }),
    );
  }
}

const noTitles = (): TriptychError =>
  new TriptychError('SERVICE_UNREACHABLE', 'cannot sort by title, because this gateway cannot read the catalog', {
    service: 'films',
  });

/** Provides `FilmDetails`, with which a controller adds catalog data to its items for `include=film`. */
@Module({ providers: [FilmDetails, FilmItems], exports: [FilmDetails, FilmItems] })
export class FilmDetailsModule {}
