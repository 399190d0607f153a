import { Body, Controller, Delete, Get, Param, Patch, Put, Query } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import { favoritesRow } from '@app/services';
import { CatalogReader } from '../catalog/catalog-reader.js';
import { FilmDetails } from '../films/film-details.js';
import { UserFilmPath, UserPath } from '../http/schemas.js';
import { ListPages } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { FavoritesService } from '../services/built-in-services.js';
import { AddBody, Favorite, FavoriteQuery, FavoritesPage, FoundFavorite, ListQuery, MoveBody, viewOf } from './favorite-view.js';

@Controller('v1/users/:userId/favorites')
export class FavoritesController {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly catalog: CatalogReader,
    private readonly details: FilmDetails,
    private readonly pages: ListPages,
  ) {}

  @Get()
  @Operation({
    summary: 'Returns a page of the list, optionally sorted, or filtered by ids, device or genre',
    description:
      'A filter, `sort=added` and `sort=title` read the whole list for each page. The `genre` filter uses the genre that a film ' +
      'had when it was added. A filtered `linearizable` page may be short, or empty, and still have a `nextCursor`.',
    output: FavoritesPage,
    cache: 'private',
    direct: true,
  })
  listFavorites(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Query({ schema: ListQuery }) query: ListQuery,
    @Context() context: RequestContext,
  ): Observable<FavoritesPage> {
    const { device, include } = query;
    const genre = query.genre === undefined ? undefined : this.catalog.genreKeyOf(query.genre);
    return this.pages
      .read(
        {
          row: favoritesRow(user),
          isFiltered: (device ?? genre) !== undefined,
          page: (request) => this.favorites.page({ user, device, genre, ...request }, context),
          lookup: (films) => this.favorites.lookup({ user, films }, context),
          idOf: ({ film }) => film,
          dateOf: ({ addedAt }) => addedAt,
          viewOf,
        },
        query,
        context,
      )
      .pipe(this.details.ofPage(include, context));
  }

  @Get(':filmId')
  @Operation({
    summary: 'Returns the entry of a film, or 404 if the film is not in the list',
    description: 'The path of a film with the id `events` is the event stream. Look that film up with `?ids=events`.',
    output: FoundFavorite,
    refusals: [404],
    cache: 'private',
    direct: true,
  })
  getFavorite(
    @Param({ schema: UserFilmPath }) { userId: user, filmId }: UserFilmPath,
    @Query({ schema: FavoriteQuery }) { include }: FavoriteQuery,
    @Context() context: RequestContext,
  ): Observable<FoundFavorite> {
    return this.favorites
      .lookup({ user, films: [filmId] }, context)
      .pipe(foundItem('this film is not in the list', { filmId }), map(viewOf), this.details.ofItem(include, context));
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
