import { Body, Controller, Delete, Get, Param, Put, Query } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import { RATINGS, marksRow } from '@app/services';
import { FilmDetails, FilmListQuery } from '../films/film-details.js';
import { UserFilmPath, UserPath } from '../http/schemas.js';
import { ListPages } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { RatingsService } from '../services/built-in-services.js';
import { Rating, RatingsPage, SetRating, viewOf } from './rating-view.js';

@Controller('v1/users/:userId/ratings')
export class RatingsController {
  constructor(
    private readonly ratings: RatingsService,
    private readonly details: FilmDetails,
    private readonly pages: ListPages,
  ) {}

  @Get()
  @Operation({
    summary: "Returns a page of the user's ratings, by default ordered by when each film was first rated",
    output: RatingsPage,
    cache: 'private',
    direct: true,
  })
  listRatings(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Query({ schema: FilmListQuery }) query: FilmListQuery,
    @Context() context: RequestContext,
  ): Observable<RatingsPage> {
    return this.pages
      .read(
        {
          row: marksRow(RATINGS, user),
          page: (request) => this.ratings.page({ user, ...request }, context),
          lookup: (films) => this.ratings.lookup({ user, films }, context),
          idOf: ({ film }) => film,
          dateOf: ({ at }) => at,
          viewOf,
        },
        query,
        context,
      )
      .pipe(this.details.ofPage(query.include, context));
  }

  @Get(':filmId')
  @Operation({ summary: 'Returns the rating of a film', output: Rating, refusals: [404], cache: 'private', direct: true })
  getRating(
    @Param({ schema: UserFilmPath }) { userId: user, filmId }: UserFilmPath,
    @Context() context: RequestContext,
  ): Observable<Rating> {
    return this.ratings
      .lookup({ user, films: [filmId] }, context)
      .pipe(foundItem('this film has no rating', { filmId }), map(viewOf));
  }

  @Put(':filmId')
  @Operation({
    summary: 'Sets or replaces the rating of a film; the last write wins',
    output: Rating,
    refusals: [409],
    direct: true,
  })
  setRating(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Body({ schema: SetRating }) { stars: value }: SetRating,
    @Context() context: RequestContext,
  ): Observable<Rating> {
    return this.ratings.set({ user, film, value }, context).pipe(map(({ mark }) => viewOf(mark)));
  }

  @Delete(':filmId')
  @Operation({ summary: 'Removes the rating of a film; succeeds if there is none', output: null, direct: true })
  removeRating(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Context() context: RequestContext,
  ): Observable<void> {
    return this.ratings.remove({ user, film }, context).pipe(map(() => {}));
  }
}
