import { Inject, Injectable } from '@nestjs/common';
import { defer, map, type Observable, switchMap } from 'rxjs';
import type { AccessPolicy } from '@app/contracts';
import { ALL_FILMS, genreRow } from '@app/films';
import { requireAccess } from '../access/policy.js';
import { CatalogReader } from '../catalog/catalog-reader.js';
import { Pages } from '../request/pages.js';
import type { RequestContext } from '../request/request-context.js';
import { servicesFor } from '../services/bound-services.js';
import { FilmsService } from '../services/built-in-services.js';
import { ServiceLayer } from '../services/service-layer.js';
import { ACCESS_POLICY } from '../tokens.js';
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
    if (search !== undefined)
      return this.catalog
        .whenRead(context.deadlineMs)
        .pipe(switchMap((index) => this.#byIds(index.search(search, page.limit, genre), context)));
    return this.pages.read(
      genre === undefined ? ALL_FILMS : genreRow(genre),
      page,
      context,
      (limit, after) => this.films.page({ ...(genre !== undefined && { genre }), limit, after }, context),
      (film) => film,
    );
  }

  /** Reads the search index, and therefore makes no store call. */
  genres(context: RequestContext): Observable<Genres> {
    return defer(() => {
      requireAccess(this.accessPolicy, 'read', ALL_FILMS, context);
      return this.catalog.whenRead(context.deadlineMs).pipe(map((index) => ({ items: [...index.genres()] })));
    });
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
          return { items: found.flatMap(({ value }) => value ?? []), nextCursor: null };
        }),
      );
  }
}
