import { Get, Param, Query } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import { ProtocolController } from '@app/nest/http/protocol-controller';
import { CONSISTENCY_HEADER, SESSION_TOKEN_HEADER } from '@app/nest/openapi/documented-headers';
import { Context } from '@app/nest/request/context.decorator';
import { foundItem } from '@app/nest/request/found-item';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { FavoritesService, FilmsService } from '../services/built-in-services.js';
import { CatalogService } from './catalog.service.js';
import { FavoritesCount, Film, FilmPath, FilmsPage, FilmsQuery } from './film-view.js';

@ProtocolController('v1/films')
export class FilmsController {
  constructor(
    private readonly catalog: CatalogService,
    private readonly films: FilmsService,
    private readonly favorites: FavoritesService,
  ) {}

  @Get()
  @Operation({
    summary: 'Returns a page of the catalog, optionally filtered by genre, ids or title',
    description: 'With `ids` or `search`, changes to the catalog may take a few seconds to appear, regardless of `Consistency`.',
    output: FilmsPage,
    cache: 'shared',
    direct: true,
  })
  listFilms(@Query({ schema: FilmsQuery }) query: FilmsQuery, @Context() context: RequestContext): Observable<FilmsPage> {
    return this.catalog.list(query, context);
  }

  @Get(':filmId')
  @Operation({ summary: 'Returns a film', output: Film, refusals: [404], cache: 'shared', direct: true })
  getFilm(@Param({ schema: FilmPath }) { filmId }: FilmPath, @Context() context: RequestContext): Observable<Film> {
    return this.films.lookup({ films: [filmId] }, context).pipe(foundItem('the catalog has no such film', { filmId }));
  }

  @Get(':filmId/favorites-count')
  @Operation({
    summary: 'Returns how many lists contain a film; eventually consistent',
    output: FavoritesCount,
    cache: 'private',
    headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER].map((header) => ({
      ...header,
      description: 'Validated, but has no effect on a count.',
    })),
    success: {},
    direct: true,
  })
  countFavorites(
    @Param({ schema: FilmPath }) { filmId }: FilmPath,
    @Context() context: RequestContext,
  ): Observable<FavoritesCount> {
    return this.favorites
      .count({ film: filmId }, context)
      .pipe(
        map(({ count, coverage, missing }) => ({
          filmId,
          count,
          eventual: true,
          coverage,
          missing: missing.map(({ nodes, slots }) => ({ nodes: [...nodes], slots })),
        })),
      );
  }
}
