import { Body, Controller, Delete, Get, Param, Put, Query } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import { BOOKMARKS, marksRow } from '@app/services';
import { FilmDetails, FilmListQuery } from '../films/film-details.js';
import { UserFilmPath, UserPath } from '../http/schemas.js';
import { ListPages } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { BookmarksService } from '../services/built-in-services.js';
import { Bookmark, BookmarksPage, SetBookmark, viewOf } from './bookmark-view.js';

@Controller('v1/users/:userId/bookmarks')
export class BookmarksController {
  constructor(
    private readonly bookmarks: BookmarksService,
    private readonly details: FilmDetails,
    private readonly pages: ListPages,
  ) {}

  @Get()
  @Operation({
    summary: "Returns a page of the user's bookmarks, by default ordered by when each was last set",
    output: BookmarksPage,
    cache: 'private',
    direct: true,
  })
  listBookmarks(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Query({ schema: FilmListQuery }) query: FilmListQuery,
    @Context() context: RequestContext,
  ): Observable<BookmarksPage> {
    return this.pages
      .read(
        {
          row: marksRow(BOOKMARKS, user),
          page: (request) => this.bookmarks.page({ user, ...request }, context),
          lookup: (films) => this.bookmarks.lookup({ user, films }, context),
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
  @Operation({ summary: 'Returns the bookmark of a film', output: Bookmark, refusals: [404], cache: 'private', direct: true })
  getBookmark(
    @Param({ schema: UserFilmPath }) { userId: user, filmId }: UserFilmPath,
    @Context() context: RequestContext,
  ): Observable<Bookmark> {
    return this.bookmarks
      .lookup({ user, films: [filmId] }, context)
      .pipe(foundItem('this film has no bookmark', { filmId }), map(viewOf));
  }

  @Put(':filmId')
  @Operation({
    summary: 'Sets or replaces the bookmark of a film; the last write wins',
    output: Bookmark,
    refusals: [409],
    direct: true,
  })
  setBookmark(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Body({ schema: SetBookmark }) { secondsWatched: value }: SetBookmark,
    @Context() context: RequestContext,
  ): Observable<Bookmark> {
    return this.bookmarks.set({ user, film, value }, context).pipe(map(({ mark }) => viewOf(mark)));
  }

  @Delete(':filmId')
  @Operation({ summary: 'Removes the bookmark of a film; succeeds if there is none', output: null, direct: true })
  removeBookmark(
    @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
    @Context() context: RequestContext,
  ): Observable<void> {
    return this.bookmarks.remove({ user, film }, context).pipe(map(() => {}));
  }
}
