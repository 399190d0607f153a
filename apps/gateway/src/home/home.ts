/**
 * The home page: rows of films, with all the data that each cell shows. It is built in three levels:
 *
 *     level 1   the list of rows        one call
 *     level 2   the films of each row   one call per row, in parallel
 *     level 3   film, bookmark, rating  one call to each of the four services if the rows arrive together;
 *               and favorite status     a cell does not wait for other rows
 *
 * Each level's deadline is counted from the start of the request. A fast level leaves more time for the next one, and a slow
 * level cannot use up the time of the others. Parts that do not arrive in time are marked as degraded.
 */
import { catchError, forkJoin, map, type MonoTypeOperatorFunction, type Observable, of, switchMap } from 'rxjs';
import { z } from 'zod';
import type { Served } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import type { Film } from '@app/films';
import type { Bookmark, FilmRow, Rating } from '@app/services';
import { defineEndpoint } from '@app/film-platform/endpoints/endpoint';
import { Id } from '@app/nest/http/schemas';
import { eachOrMissing, orMissing } from '@app/nest/services/or-missing';
import type { RequestServices } from '@app/film-platform/services/request-services';
import { DegradedParts } from './degraded.js';
import { type CellPart, type HomeCell, HomePage, type HomeRow } from './home-view.js';

/** The deadline of each level, as a fraction of the page's time. The remainder is for building and sending the page. */
const LEVEL_ENDS = { rows: 0.25, films: 0.45, cells: 0.8 } as const;

export const home = defineEndpoint({
  method: 'GET',
  path: 'v1/users/:userId/home',
  tag: 'pages',
  summary: 'Returns rows of films, each film with its bookmark, rating and favorite status',
  description:
    'A valid request gets status 200 even if services fail: parts that are not available in time are marked and listed in `degraded`, ' +
    'and the rest is returned.',
  inputs: {
    path: z.strictObject({ userId: Id }),
    query: z.strictObject({
      rows: z.coerce.number().int().min(1).max(12).default(6).describe('Maximum number of rows.'),
      columns: z.coerce.number().int().min(1).max(50).default(25).describe('Maximum number of films in a row.'),
    }),
  },
  output: HomePage,
  deadlineMs: 300,
  respond: (services, { path: { userId }, query: { rows, columns } }) =>
    services
      .by(LEVEL_ENDS.rows)
      .user(userId)
      .rows(rows)
      .pipe(
        orMissing(null),
        switchMap((listed) =>
          forkJoinAll(listed.value?.rows ?? [], (row) => gridRow(services, userId, row, columns)).pipe(
            map((grid) => pageOf(listed, grid)),
          ),
        ),
      ),
});

interface GridRow {
  readonly row: FilmRow;
  readonly films: Served<readonly string[] | null>;
  readonly cells: readonly GridCell[];
}

interface GridCell {
  readonly filmId: string;
  readonly film: Served<Film | null>;
  readonly bookmark: Served<Bookmark | null>;
  readonly rating: Served<Rating | null>;
  readonly isFavorite: Served<boolean | null>;
}

function gridRow(services: RequestServices, userId: string, row: FilmRow, columns: number): Observable<GridRow> {
  return services
    .by(LEVEL_ENDS.films)
    .user(userId)
    .rowFilms(row.id, columns)
    .pipe(
      emptyIfRowIsGone,
      orMissing(null),
      switchMap((films) => {
        return gridCells(services.by(LEVEL_ENDS.cells), userId, films.value ?? []).pipe(map((cells) => ({ row, films, cells })));
      }),
    );
}

/** Looks up a whole row at once. 600 single lookups would cost about ten times as much. */
function gridCells(services: RequestServices, userId: string, films: readonly string[]): Observable<readonly GridCell[]> {
  const user = services.user(userId);
  return forkJoin({
    film: services.films(films).pipe(eachOrMissing(films.length, null)),
    bookmark: user.bookmarksOf(films).pipe(eachOrMissing(films.length, null)),
    rating: user.ratingsOf(films).pipe(eachOrMissing(films.length, null)),
    isFavorite: user.areFavorites(films).pipe(eachOrMissing(films.length, null)),
  }).pipe(
    map(({ film, bookmark, rating, isFavorite }) =>
      films.map((filmId, at) => ({
        filmId,
        film: film[at]!,
        bookmark: bookmark[at]!,
        rating: rating[at]!,
        isFavorite: isFavorite[at]!,
      })),
    ),
  );
}

function pageOf(listed: Served<{ readonly missing: readonly string[] } | null>, grid: readonly GridRow[]): HomePage {
  const degraded = new DegradedParts();
  degraded.note('rows', listed);
  for (const name of listed.value?.missing ?? []) degraded.add('rows', null, false, name);
  // Empty rows are omitted, unless they are empty because of a failure.
  const worthShowing = grid.filter(({ films, cells }) => films.degraded || cells.length > 0);
  return { rows: worthShowing.map((row) => rowOf(row, degraded)), degraded: degraded.all() };
}

function rowOf({ row: { id, title }, films, cells }: GridRow, degraded: DegradedParts): HomeRow {
  degraded.note('row', films, id);
  return { id, title, degraded: films.degraded, cells: cells.map((cell) => cellOf(cell, id, degraded)) };
}

const CELL_PARTS: readonly CellPart[] = ['film', 'bookmark', 'rating', 'isFavorite'];

function cellOf(parts: GridCell, row: string, degraded: DegradedParts): HomeCell {
  const { filmId, film, bookmark, rating, isFavorite } = parts;
  const isDegraded = film.degraded || bookmark.degraded || rating.degraded || isFavorite.degraded;
  const names = isDegraded ? CELL_PARTS.filter((name) => parts[name].degraded) : [];
  for (const name of names) degraded.note(name, parts[name], `${row}/${filmId}`);
  return {
    filmId,
    film: film.value,
    bookmark: bookmark.value && { secondsWatched: bookmark.value.secondsWatched, at: bookmark.value.at },
    rating: rating.value && { stars: rating.value.stars, at: rating.value.at },
    isFavorite: isFavorite.value,
    degraded: names,
  };
}

const emptyIfRowIsGone: MonoTypeOperatorFunction<Served<readonly string[]>> = catchError((error: unknown) => {
  if (error instanceof TriptychError && error.code === 'ITEM_NOT_FOUND') return of({ value: [], degraded: false } as const);
  throw error;
});

function forkJoinAll<T, R>(items: readonly T[], ask: (item: T) => Observable<R>): Observable<readonly R[]> {
  return items.length === 0 ? of([]) : forkJoin(items.map(ask));
}
