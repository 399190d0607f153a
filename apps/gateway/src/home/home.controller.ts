/**
 * The home page: rows of films, with all the data that each cell shows. Five services supply it, and each call of an injected client
 * passes through that service's circuit breaker, whose policy is in built-in-declarations.ts.
 *
 *     part                  circuit     timeout   fallback
 *     the rows              rows         70 ms    the user's last rows, or none
 *     the films of a row    rows         70 ms    the row's last films, or none
 *     film                  films       120 ms    the last known film, or null
 *     isFavorite            favorites   120 ms    null, because an earlier value would appear to undo the user's last action
 *     bookmark              bookmarks   120 ms    null
 *     rating                ratings     120 ms    null
 *
 * The user's three lists are read while the rows are being chosen, so a page normally waits for the store only once.
 */
import { Controller, Get, Param, Query } from '@nestjs/common';
import { catchError, connect, defaultIfEmpty, forkJoin, map, type Observable, of, switchMap } from 'rxjs';
import type { Served } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { FAVORITES_LOOKED_AT, type RowFilmsRequest } from '@app/services';
import { CatalogFilms } from '@app/film-platform/catalog/catalog-films';
import { BookmarksService, FavoritesService, RatingsService, RowsService } from '@app/film-platform/services/built-in-services';
import { ReadAhead } from '@app/film-platform/services/read-ahead';
import { KnownRows, viewerOf } from '@app/film-platform/services/known-rows';
import { Context } from '@app/nest/request/context.decorator';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { eachOrMissing, orMissing } from '@app/nest/services/or-missing';
import { fresh, served } from '@app/nest/services/served';
import { type Grid, gridOf, pageOf } from './home-page.js';
import { HomePage, HomePath, HomeQuery } from './home-view.js';

/**
 * The deadline of each stage, as a fraction of the page's time from its start. A fast stage leaves more time for the next one, and a
 * slow stage cannot use up the time of the others. The remainder is for building and sending the page.
 */
const STAGE_ENDS = { rows: 0.25, films: 0.45, cells: 0.8 } as const;
/** How much of each list is read ahead. The rows service shares the read of the favorites, of which it needs both ends. */
const READ_AHEAD = { favorites: 2 * FAVORITES_LOOKED_AT, marks: 50 } as const;

@Controller('v1/users/:userId/home')
export class HomeController {
  constructor(
    private readonly rows: RowsService,
    private readonly catalog: CatalogFilms,
    private readonly favorites: FavoritesService,
    private readonly bookmarks: BookmarksService,
    private readonly ratings: RatingsService,
    private readonly ahead: ReadAhead,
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
    @Query({ schema: HomeQuery }) size: HomeQuery,
  ): Observable<HomePage> {
    const cells = context.by(STAGE_ENDS.cells);
    const favorites = { user, limit: READ_AHEAD.favorites };
    const marks = { user, limit: READ_AHEAD.marks };
    return this.grid(user, size, context).pipe(
      // `connect` starts the calls below together with the grid, which they share.
      connect((grid$) => {
        const films$ = grid$.pipe(map(({ films }) => films));
        return forkJoin({
          grid: grid$,
          films: films$.pipe(switchMap((films) => this.catalog.films(films, cells).pipe(eachOrMissing(films.length, null)))),
          favorites: this.ahead.lookUp(this.favorites, favorites, films$, cells).pipe(served, orMissing(null)),
          bookmarks: this.ahead.lookUp(this.bookmarks, marks, films$, cells).pipe(served, orMissing(null)),
          ratings: this.ahead.lookUp(this.ratings, marks, films$, cells).pipe(served, orMissing(null)),
        });
      }),
      map(pageOf),
    );
  }

  /** Lists the user's rows, and then the films of each. Unless they are in memory, that takes one call per row, in parallel. */
  private grid(user: string, { rows, columns }: HomeQuery, context: RequestContext): Observable<Grid> {
    const viewer = viewerOf(user, context);
    const request = { ...viewer, limit: rows };
    return this.rows.rows(request, context.by(STAGE_ENDS.rows)).pipe(
      this.known.orLastRows(request, context),
      orMissing(null),
      switchMap((listed) => {
        const inMemory = this.known.filmsOf(listed, columns);
        if (inMemory !== null) return of(gridOf(listed, inMemory));
        const calls = (listed.value?.rows ?? []).map(({ id }) =>
          this.filmsOfRow({ ...viewer, row: id, limit: columns }, context),
        );
        return forkJoin(calls).pipe(
          defaultIfEmpty([]),
          map((filmsOfRows) => gridOf(listed, filmsOfRows)),
        );
      }),
    );
  }

  private filmsOfRow(request: RowFilmsRequest, context: RequestContext): Observable<Served<readonly string[] | null>> {
    return this.rows
      .films(request, context.by(STAGE_ENDS.films))
      .pipe(this.known.orLastFilms(request, context), catchError(emptyIfRowIsGone), orMissing(null));
  }
}

function emptyIfRowIsGone(error: unknown): Observable<Served<readonly string[]>> {
  if (error instanceof TriptychError && error.code === 'ITEM_NOT_FOUND') return of(fresh([]));
  throw error;
}
