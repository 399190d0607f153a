/**
 * The home page: rows of films, with all the data that each cell shows. Five services supply it, in three stages: the rows, the films
 * of each row, and the cells. Each call on this page passes through its service's circuit breaker, and is followed here by
 * its fallback. The user's lists are read during the first stage, so a page normally waits for the store only once.
 */
import { Controller, Get, Param, Query } from '@nestjs/common';
import { catchError, defaultIfEmpty, defer, finalize, forkJoin, map, type Observable, of, switchMap } from 'rxjs';
import type { Served } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import type { Bookmark, Favorite, FilmRow, Rating, RowsRequest } from '@app/films/services';
import { CatalogFilms } from '../services/catalog-films.js';
import { BookmarksService, FavoritesService, RatingsService, RowsService } from '../services/built-in-services.js';
import { KnownRows, type RowOfFilms, viewerOf } from '../services/known-rows.js';
import type { FilmRows } from '../endpoint-api/request-services.js';
import type { BuiltInPolicies } from '../services/service-layer.js';
import { type FilmList, StoredLists } from '../services/stored-lists.js';
import { Context } from '@app/nest/request/context.decorator';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { eachOrMissing, orMissing } from '@app/nest/services/or-missing';
import { fresh, served } from '@app/nest/services/served';
import { filmsIn, pageOf, type Section } from './home-page.js';
import { HomePage, HomePath, HomeQuery } from './home-view.js';
import { ListReader } from './list-reader.js';

/**
 * The deadline of each stage, as a fraction of the page's time from its start. A fast stage leaves more time for the next one, and a
 * slow stage cannot use up the time of the others. The remainder is for building and sending the page.
 */
const STAGE_ENDS = { rows: 0.25, films: 0.45, cells: 0.8 } as const;

/**
 * The circuit breaker of each service, which the gateway's other pages share. A circuit opens if half of its recent calls fail or are
 * slow. A call must time out before its stage ends, or the failure would not count. Hedging is left to the store's client.
 */
export const CIRCUITS: BuiltInPolicies = {
  rows: { timeoutMs: 70, slowMs: 60, hedge: false },
  films: { timeoutMs: 120, slowMs: 100, hedge: false },
  favorites: { timeoutMs: 120, slowMs: 100, hedge: false },
  bookmarks: { timeoutMs: 120, slowMs: 100, hedge: false },
  ratings: { timeoutMs: 120, slowMs: 100, hedge: false },
};

/** How much of each list is read ahead. The rows service shares a read of 200 favorites. */
const READ_AHEAD = { favorites: 200, bookmarks: 50, ratings: 50 } as const;

type UserLists = Readonly<{ favorites: ListReader<Favorite>; bookmarks: ListReader<Bookmark>; ratings: ListReader<Rating> }>;

@Controller('v1/users/:userId/home')
export class HomeController {
  constructor(
    private readonly rows: RowsService,
    private readonly catalog: CatalogFilms,
    private readonly favorites: FavoritesService,
    private readonly bookmarks: BookmarksService,
    private readonly ratings: RatingsService,
    private readonly stored: StoredLists,
    private readonly known: KnownRows,
  ) {}

  @Get()
  @Operation({
    tag: 'pages',
    summary: 'Returns rows of films, each film with its bookmark, rating and favorite status',
    description:
      'A valid request gets status 200 even if services fail: parts that are not available in time are marked and listed in `degraded`, ' +
      'and the rest is returned.',
    output: HomePage,
    deadlineMs: 300,
  })
  getHome(
    @Context() context: RequestContext,
    @Param({ schema: HomePath }) { userId: user }: HomePath,
    @Query({ schema: HomeQuery }) { rows, columns }: HomeQuery,
  ): Observable<HomePage> {
    const viewer = viewerOf(user, context);
    return defer(() => {
      const lists: UserLists = {
        favorites: this.reader(this.favorites, user, READ_AHEAD.favorites, context),
        bookmarks: this.reader(this.bookmarks, user, READ_AHEAD.bookmarks, context),
        ratings: this.reader(this.ratings, user, READ_AHEAD.ratings, context),
      };
      return this.listRows({ ...viewer, limit: rows }, context).pipe(
        switchMap((listed) => {
          // The rows that are in memory form one section. Otherwise each row is a section, so that a slow row delays no other.
          const inMemory = this.known.withFilms(listed, columns);
          const sections = inMemory
            ? [this.cells(inMemory, lists, context)]
            : (listed.value?.rows ?? []).map((row) =>
                this.listFilms(row, { ...viewer, limit: columns }, context).pipe(
                  switchMap((films) => this.cells([{ row, films }], lists, context)),
                ),
              );
          return forkJoin(sections).pipe(
            defaultIfEmpty([]),
            map((filled) => pageOf(listed, filled)),
          );
        }),
        finalize(() => Object.values(lists).forEach((list) => list.cancel())),
      );
    });
  }

  /** Falls back to the user's last rows, and then to an empty page. */
  private listRows(request: RowsRequest, context: RequestContext): Observable<Served<FilmRows | null>> {
    return this.rows.rows(request, context.by(STAGE_ENDS.rows)).pipe(this.known.orLastRows(request, context), orMissing(null));
  }

  /** Falls back to the row's last films, and then to an empty row. */
  private listFilms({ id }: FilmRow, ofUser: RowsRequest, context: RequestContext): Observable<RowOfFilms['films']> {
    const request = { ...ofUser, row: id };
    return this.rows
      .films(request, context.by(STAGE_ENDS.films))
      .pipe(this.known.orLastFilms(request, context), catchError(emptyIfRowIsGone), orMissing(null));
  }

  /**
   * Makes one call per service for all cells of these rows. The catalog falls back to the last known films. The user's lists fall back
   * to null, because an earlier value would appear to undo the user's last action.
   */
  private cells(rows: readonly RowOfFilms[], lists: UserLists, context: RequestContext): Observable<Section> {
    const films = filmsIn(rows);
    return forkJoin({
      rows: of(rows),
      films: this.catalog.films(films, context.by(STAGE_ENDS.cells)).pipe(eachOrMissing(films.length, null)),
      favorites: lists.favorites.lookUp(films).pipe(served, orMissing(null)),
      bookmarks: lists.bookmarks.lookUp(films).pipe(served, orMissing(null)),
      ratings: lists.ratings.lookUp(films).pipe(served, orMissing(null)),
    });
  }

  private reader<Entry extends { readonly film: string }>(
    list: FilmList<Entry>,
    user: string,
    limit: number,
    context: RequestContext,
  ): ListReader<Entry> {
    const reader = new ListReader(list, user, context.by(STAGE_ENDS.cells));
    if (this.stored.isQuickToRead(list, user, context)) reader.readAhead(limit);
    return reader;
  }
}

function emptyIfRowIsGone(error: unknown): Observable<Served<readonly string[]>> {
  if (error instanceof TriptychError && error.code === 'ITEM_NOT_FOUND') return of(fresh([]));
  throw error;
}
