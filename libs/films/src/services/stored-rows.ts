/**
 * Computes the rows of the home page from the catalog and the user's favorites. Nothing is stored, and the same favorites always
 * produce the same rows.
 *
 * The order is: top rated, "because you added ..." for the most recently added films, and then the genres, largest first. If the
 * favorites or the catalog are unavailable, only their rows are missing. They get half of the caller's remaining time, so that
 * a reply without them still arrives in time.
 */
import { catchError, concatMap, defer, forkJoin, map, type Observable, of } from 'rxjs';
import { deferMap, isUnavailable, withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import { type CatalogEntry, type Film, type FilmCollection, type FollowedCatalog } from '../index.js';
import type { Clock } from '@app/time';
import type { Favorite, FavoritesService } from './favorites-service.js';
import type { FilmsService } from './films-service.js';
import type { FilmRow, RowsService } from './rows-service.js';
import { catalogOf } from './service-catalog.js';

export interface StoredRowsOptions {
  readonly films: FilmsService;
  readonly favorites: Pick<FavoritesService, 'page'>;
  readonly clock: Clock;
  /** The films in memory. Default: the catalog of `films`. */
  readonly catalog?: Pick<FollowedCatalog, 'current'> | undefined;
}

export const BECAUSE_ROWS_MAX = 3;
/** Number of favorites at each end of the list that are searched for the most recently added films. */
export const FAVORITES_LOOKED_AT = 100;

const ROWS_MAX = 50;
const FILMS_MAX = 100;
const TIME_SHARE = 0.5;

const TOP_RATED_ROW: FilmRow = { id: 'top-rated', title: 'Top rated' };
const ALL_FILMS_ROW: FilmRow = { id: 'all', title: 'All films' };
/** The id prefix of the genres' rows. `missing` has the bare prefix if the catalog is unavailable. */
const GENRE = 'genre';
/** The id prefix of rows that depend on favorites. `missing` has the bare prefix if the favorites are unavailable. */
const BECAUSE = 'because';

/** Adds REQUEST_INVALID to the errors of the films service, if a limit is out of range. */
export function storedRows({ films, favorites, clock, catalog = catalogOf(films, clock) }: StoredRowsOptions): RowsService {
  /** Reads both ends of a list, which is where new films usually are. */
  const endsOfList = (user: string, context: CallContext): Observable<readonly Favorite[]> =>
    favorites.page({ user, limit: FAVORITES_LOOKED_AT }, context).pipe(
      concatMap(({ items, next }) => {
        if (next === null) return of(items);
        // A page that is shared with other readers may be longer.
        const first = items.slice(0, FAVORITES_LOOKED_AT);
        const inFirst = new Set(first.map(({ film }) => film));
        return favorites
          .page({ user, limit: FAVORITES_LOOKED_AT, fromEnd: true }, context)
          .pipe(map(({ items: last }) => [...first, ...last.filter(({ film }) => !inFirst.has(film))]));
      }),
    );

  return {
    rows: ({ user, limit }, context) =>
      defer(() => {
        checkLimit(limit, ROWS_MAX);
        const nowMs = clock.monotonicMs();
        const brief = { ...context, deadlineMs: nowMs + (context.deadlineMs - nowMs) * TIME_SHARE };
        const orNull = <T>(call$: Observable<T>): Observable<T | null> =>
          call$.pipe(withDeadline(clock, brief.deadlineMs), nullIfUnavailable());
        return forkJoin([orNull(endsOfList(user, brief)), orNull(catalog.current(brief))]).pipe(
          map(([ends, known]) => {
            const latest = ends && latestFilms(ends);
            const missing = latest === null ? [BECAUSE] : [];
            if (known === null)
              return {
                rows: [TOP_RATED_ROW],
                missing: [...missing, ...(latest ?? []).map((film) => `${BECAUSE}.${film}`), GENRE],
              };
            const because = (latest ?? [])
              .map((film) => known.film(film))
              .filter((film): film is Film => film !== null && known.hasMainGenre(film));
            return { rows: [TOP_RATED_ROW, ...because.map(becauseRow), ...genreRows(known, limit)].slice(0, limit), missing };
          }),
        );
      }).pipe(withDeadline(clock, context.deadlineMs)),
    films: ({ row, limit }, context) =>
      deferMap(
        () => {
          checkLimit(limit, FILMS_MAX);
          return catalog.current(context);
        },
        (known) => {
          const ids = filmsOfRow(row, limit, known);
          if (ids === null) throw new TriptychError('ITEM_NOT_FOUND', 'no such row', { row });
          return { films: ids };
        },
      ).pipe(withDeadline(clock, context.deadlineMs)),
  };
}

/** A catalog without genres gets a row of all films instead, so that the page is not empty. */
function genreRows(catalog: FilmCollection, limit: number): FilmRow[] {
  const genres = catalog.genres().slice(0, limit);
  if (genres.length === 0 && catalog.size > 0) return [ALL_FILMS_ROW];
  return genres.map(({ id, name }) => ({ id: [GENRE, id].join('.'), title: name }));
}

/** Returns the first `limit` film ids of a built-in row, or null if there is no such row. */
export function filmsOfRow(row: string, limit: number, catalog: FilmCollection): string[] | null {
  return filmsOf(row, limit, catalog)?.map(({ id }) => id) ?? null;
}

function filmsOf(row: string, limit: number, catalog: FilmCollection): readonly Pick<Film, 'id'>[] | null {
  if (row === TOP_RATED_ROW.id) return catalog.topRated().slice(0, limit);
  if (row === ALL_FILMS_ROW.id) return catalog.entries().slice(0, limit);
  const kind = row.split('.', 1)[0]!;
  const name = row.slice(kind.length + 1);
  if (kind === GENRE && catalog.entries(name).length > 0) return catalog.entries(name).slice(0, limit);
  const like = kind === BECAUSE ? catalog.film(name) : null;
  return like && becauseOf(like, limit, catalog);
}

/** Lists other films of the same main genre, starting with those by the same director. */
function becauseOf(like: Film, limit: number, catalog: FilmCollection): readonly CatalogEntry[] {
  const [genre] = catalog.genreIdsOf(like);
  if (genre === undefined) return [];
  const sameDirector = like.director ? catalog.directedBy(like.director) : [];
  const found = new Set<CatalogEntry>();
  for (const candidates of [sameDirector, catalog.entries(genre)])
    for (const entry of candidates) {
      if (found.size === limit) break;
      if (entry.id !== like.id && (candidates !== sameDirector || catalog.genreIdsOf(entry.film).includes(genre)))
        found.add(entry);
    }
  return [...found];
}

/** `join` keeps the whole page on the fast path of `JSON.stringify` (written-at.ts). */
const becauseRow = ({ id, title }: Film): FilmRow => ({
  id: [BECAUSE, id].join('.'),
  title: ['Because you added', title].join(' '),
});

/** Returns the most recently added films, newest first. It starts at the end of the list, so that most films need one comparison. */
function latestFilms(favorites: readonly Favorite[]): string[] {
  const latest: Favorite[] = [];
  for (const favorite of favorites.toReversed()) {
    let at = latest.length;
    while (at > 0 && isLater(favorite, latest[at - 1]!)) at--;
    if (at === BECAUSE_ROWS_MAX) continue;
    latest.splice(at, 0, favorite);
    if (latest.length > BECAUSE_ROWS_MAX) latest.pop();
  }
  return latest.map(({ film }) => film);
}

const isLater = (a: Favorite, b: Favorite): boolean => (a.addedAt === b.addedAt ? a.film < b.film : a.addedAt > b.addedAt);

/** Other errors are rethrown, so that bugs are not hidden. */
const nullIfUnavailable = <T>() =>
  catchError<T, Observable<null>>((error: unknown) => {
    if (!isUnavailable(error)) throw error;
    return of(null);
  });

function checkLimit(limit: number, max: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= max) return;
  throw new TriptychError('REQUEST_INVALID', `limit must be from 1 to ${max}, not ${limit}`, { max });
}
