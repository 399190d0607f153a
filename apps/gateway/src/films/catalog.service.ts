import { Inject, Injectable } from '@nestjs/common';
import { defer, forkJoin, map, type Observable, switchMap, tap } from 'rxjs';
import type { AccessPolicy } from '@app/contracts';
import { ALL_FILMS, type Film, genreRow } from '@app/films';
import type { PageEnd } from '@app/services';
import { requireAccess } from '@app/nest/access/policy';
import { CatalogReader } from '@app/films/services';
import { Pages } from '@app/nest/request/pages';
import type { RequestContext } from '@app/nest/request/request-context';
import { servicesFor } from '../endpoint-api/bound-services.js';
import { FilmsService } from '../services/built-in-services.js';
import { ServiceLayer } from '../services/service-layer.js';
import { ACCESS_POLICY } from '@app/nest/tokens';
import type { FilmsPage, FilmsQuery, Genres } from './film-view.js';

/** Lists and searches the catalog. Every method is cold, and can fail with ACCESS_DENIED and the errors of the films service. */
@Injectable()
export class CatalogService {
  constructor(
    private readonly films: FilmsService,
    private readonly catalog: CatalogReader,
    private readonly layer: ServiceLayer,
    private readonly pages: Pages,
    @Inject(ACCESS_POLICY) private readonly accessPolicy: AccessPolicy,
  ) {}

  list({ genre: named, ids, search, ...page }: FilmsQuery, context: RequestContext): Observable<FilmsPage> {
    if (ids !== undefined) return this.#byIds(ids, context);
    const genre = named === undefined ? undefined : this.catalog.genreIdOf(named);
    if (search !== undefined) return this.#search(search, page.limit, genre, context);
    const formerRow = genre === undefined ? ALL_FILMS : genreRow(genre);
    // Earlier releases would misread the current position format, so they must reject these cursors.
    const row = { ...formerRow, row: `${formerRow.row}@2` };
    return defer(() => {
      let total: number | undefined;
      const read = (limit: number, after: PageEnd | undefined) =>
        this.films
          .page({ ...(genre !== undefined && { genre }), limit, after }, context)
          .pipe(tap((reply) => (total = reply.total)));
      return this.pages
        .read(row, page, context, read, (film) => film, formerRow)
        .pipe(
          map(({ items, nextCursor }) => {
            total ??= this.catalog.fresh?.entries(genre).length;
            return { items, nextCursor, ...(total !== undefined && { total }) };
          }),
        );
    });
  }

  /** Reads the catalog in memory, and therefore makes no store call. */
  genres(context: RequestContext): Observable<Genres> {
    return defer(() => {
      requireAccess(this.accessPolicy, 'read', ALL_FILMS, context);
      context.scope.isDegraded = this.catalog.fresh === null;
      return this.catalog.films(context).pipe(map((films) => ({ items: [...films.genres()], version: films.version })));
    });
  }

  #search(text: string, limit: number, genre: string | undefined, context: RequestContext): Observable<FilmsPage> {
    return forkJoin([this.catalog.whenRead(context.deadlineMs), this.catalog.films(context)]).pipe(
      switchMap(([index, films]) => {
        const isOfGenre = genre === undefined ? undefined : (film: Film): boolean => films.genreIdsOf(film).includes(genre);
        return this.#byIds(index.search(text, limit, isOfGenre), context);
      }),
    );
  }

  /** Returns the films in the order of `ids`, omitting any that are not in the catalog. */
  #byIds(ids: readonly string[], context: RequestContext): Observable<FilmsPage> {
    return servicesFor(this.layer, context)
      .films(ids)
      .pipe(
        map((found) => {
          for (const film of found) if (film.degraded && film.value === null) throw film.cause;
          context.scope.isSessionNeeded = true;
          context.scope.isDegraded = found.some(({ degraded }) => degraded);
          const items = found.flatMap(({ value }) => value ?? []);
          return { items, nextCursor: null, total: items.length };
        }),
      );
  }
}
