import { Body, Controller, Delete, Get, Param, Patch, Put, Query } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import { favoritesRow } from '@app/services';
import { CatalogReader } from '../catalog/catalog-reader.js';
import { FilmDetails } from '../films/film-details.js';
import { UserFilmPath, UserPath } from '../http/schemas.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import { Pages } from '../request/pages.js';
import type { RequestContext } from '../request/request-context.js';
import { FavoritesService } from '../services/built-in-services.js';
import { AddBody, Favorite, FavoritesPage, ListQuery, MoveBody, viewOf } from './favorite-view.js';

@Controller('v1/users/:userId/favorites')
export class FavoritesController {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly catalog: CatalogReader,
    private readonly details: FilmDetails,
    private readonly pages: Pages,
  ) {}

  @Get()
  @Operation({
    summary: 'Returns a page of the list, optionally filtered by device or genre',
    description:
      'With a filter, each page searches at most 2,000 films of the list. It may therefore hold fewer films than `limit`, or ' +
      'none, and still have a `nextCursor`. The filter uses the genre that a film had when it was added.',
    output: FavoritesPage,
    direct: true,
  })
  listFavorites(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Query({ schema: ListQuery }) query: ListQuery,
    @Context() context: RequestContext,
  ): Observable<FavoritesPage> {
    const { device, include } = query;
    const genre = query.genre === undefined ? undefined : this.catalog.genreIdOf(query.genre);
    return this.pages
      .read(
        favoritesRow(user),
        query,
        context,
        (limit, after) => this.favorites.page({ user, limit, after, device, genre }, context),
        viewOf,
      )
      .pipe(this.details.ofPage(include, context));
  }

  @Put(':filmId')
  @Operation({
    summary: 'Adds a film; a film already in the list keeps its position unless a position is given',
    output: Favorite,
    refusals: [409],
    direct: true,
  })
  addFavorite(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Body({ schema: AddBody }) { position, device }: AddBody,
    @Context() context: RequestContext,
  ): Observable<Favorite> {
    return this.favorites
      .add({ user, film, position: position ?? undefined, device: device ?? undefined }, context)
      .pipe(map(({ favorite }) => viewOf(favorite)));
  }

  @Delete(':filmId')
  @Operation({ summary: 'Removes a film; succeeds if it is not in the list', output: null, direct: true })
  removeFavorite(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Context() context: RequestContext,
  ): Observable<void> {
    return this.favorites.remove({ user, film }, context).pipe(map(() => {}));
  }

  @Patch(':filmId')
  @Operation({ summary: 'Moves a film within the list', output: Favorite, refusals: [404, 409], direct: true })
  moveFavorite(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Body({ schema: MoveBody }) { position }: MoveBody,
    @Context() context: RequestContext,
  ): Observable<Favorite> {
    return this.favorites.move({ user, film, position }, context).pipe(map(({ favorite }) => viewOf(favorite)));
  }
}
