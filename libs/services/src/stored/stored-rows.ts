/**
 * Computes the rows of the home page from the catalog and the user's favorites. Nothing is stored, and the same favorites always
 * produce the same rows.
 *
 * The order is: top rated, "because you added ..." for the most recently added films, and then the genres, largest first. If the
 * favorites are unavailable, only their rows are missing. They get half of the caller's remaining time, so that a reply without
 * them still arrives in time.
 */
import { catchError, concatMap, defer, map, type Observable, of } from 'rxjs';
import { isUnavailable, withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import { type Film, genreIdOf, GENRES } from '@app/films';
import type { Clock } from '@app/time';
import type { Favorite, FavoritesService } from '../favorites-service.js';
import type { FilmsService } from '../films-service.js';
import type { FilmRow, RowsService } from '../rows-service.js';
import { CatalogLists, type ListedFilm } from './catalog-lists.js';

export interface StoredRowsOptions {
  readonly films: FilmsService;
  readonly favorites: Pick<FavoritesService, 'page'>;
  readonly clock: Clock;
}

export const BECAUSE_ROWS_MAX = 3;
/** Number of favorites at each end of the list that are searched for the most recently added films. */
export const FAVORITES_LOOKED_AT = 100;

const ROWS_MAX = 50;
const FILMS_MAX = 100;
const FAVORITES_TIME_SHARE = 0.5;

const TOP_RATED_ROW: FilmRow = { id: 'top-rated', title: 'Top rated' };
const GENRE_ROWS: readonly FilmRow[] = GENRES.map(({ slug, title }) => ({ id: `genre.${slug}`, title }));
/** The id prefix of rows that depend on favorites. `missing` has the bare prefix if the favorites are unavailable. */
const BECAUSE = 'because';

interface Because {
  readonly rows: readonly FilmRow[];
  readonly missing: readonly string[];
}

/** Adds REQUEST_INVALID to the errors of the films service, if a limit is out of range. */
export function storedRows({ films, favorites, clock }: StoredRowsOptions): RowsService {
  const lists = new CatalogLists(films, clock);

  /** Reads both ends of a list, which is where new films usually are. */
  const endsOfList = (user: string, context: CallContext): Observable<readonly Favorite[]> =>
    favorites.page({ user, limit: FAVORITES_LOOKED_AT }, context).pipe(
      concatMap(({ items: first, next }) => {
        if (next === null) return of(first);
        return favorites
          .page({ user, limit: FAVORITES_LOOKED_AT, fromEnd: true }, context)
          .pipe(map(({ items: last }) => [...first, ...last.filter(({ film }) => !first.some((other) => other.film === film))]));
      }),
    );

  /** Emits no rows if the favorites or their films do not arrive within their share of the time. */
  const becauseRows = (user: string, context: CallContext): Observable<Because> =>
    defer(() => {
      const nowMs = clock.monotonicMs();
      const deadlineMs = nowMs + (context.deadlineMs - nowMs) * FAVORITES_TIME_SHARE;
      const brief = { ...context, deadlineMs };
      return endsOfList(user, brief).pipe(
        concatMap((items) => {
          const last = items
            .toSorted(latestFirst)
            .slice(0, BECAUSE_ROWS_MAX)
            .map(({ film }) => film);
          if (last.length === 0) return of({ rows: [], missing: [] });
          return films.lookup({ films: last }, brief).pipe(
            map(({ found }) => ({ rows: found.filter(hasGenre).map(becauseRow), missing: [] })),
            missingIfUnavailable(last.map((film) => `${BECAUSE}.${film}`)),
          );
        }),
        withDeadline(clock, deadlineMs),
        missingIfUnavailable([BECAUSE]),
      );
    });

  /** Lists other films of the same genre, starting with those by the same director. */
  const becauseOf = (film: string, context: CallContext): Observable<readonly ListedFilm[]> =>
    films.lookup({ films: [film] }, context).pipe(
      concatMap(({ found: [like] }) => {
        if (!like) throw noSuchRow(`${BECAUSE}.${film}`);
        const genre = genreIdOf(like);
        if (genre === null) return of([]);
        return lists.ofGenre(genre, context).pipe(
          map((ofGenre) => {
            const others = ofGenre.filter(({ id }) => id !== film);
            const hasSameDirector = ({ director }: ListedFilm): boolean => director !== null && director === like.director;
            return [...others.filter(hasSameDirector), ...others.filter((other) => !hasSameDirector(other))];
          }),
        );
      }),
    );

  const filmsOf = (row: string, context: CallContext): Observable<readonly ListedFilm[]> => {
    if (row === TOP_RATED_ROW.id) return lists.topRated(context);
    const kind = row.split('.', 1)[0]!;
    const name = row.slice(kind.length + 1);
    if (kind === BECAUSE && name !== '') return becauseOf(name, context);
    if (kind !== 'genre' || !GENRES.some(({ slug }) => slug === name)) throw noSuchRow(row);
    return lists.ofGenre(name, context);
  };

  return {
    rows: ({ user, limit }, context) =>
      defer(() => {
        checkLimit(limit, ROWS_MAX);
        return becauseRows(user, context).pipe(
          map(({ rows, missing }) => ({ rows: [TOP_RATED_ROW, ...rows, ...GENRE_ROWS].slice(0, limit), missing })),
        );
      }).pipe(withDeadline(clock, context.deadlineMs)),
    films: ({ row, limit }, context) =>
      defer(() => {
        checkLimit(limit, FILMS_MAX);
        return filmsOf(row, context).pipe(map((listed) => ({ films: listed.slice(0, limit).map(({ id }) => id) })));
      }).pipe(withDeadline(clock, context.deadlineMs)),
  };
}

const becauseRow = ({ id, title }: Film): FilmRow => ({ id: `${BECAUSE}.${id}`, title: `Because you added ${title}` });

const hasGenre = (film: Film | null): film is Film => film !== null && genreIdOf(film) !== null;

function latestFirst(a: { addedAt: string; film: string }, b: { addedAt: string; film: string }): number {
  if (a.addedAt !== b.addedAt) return a.addedAt > b.addedAt ? -1 : 1;
  return a.film < b.film ? -1 : 1;
}

/** Reports the rows as missing if a service is unavailable. Other errors are rethrown, so that bugs are not hidden. */
const missingIfUnavailable = (missing: readonly string[]) =>
  catchError<Because, Observable<Because>>((error: unknown) => {
    if (!isUnavailable(error)) throw error;
    return of({ rows: [], missing });
  });

function checkLimit(limit: number, max: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= max) return;
  throw new TriptychError('REQUEST_INVALID', `limit must be from 1 to ${max}, not ${limit}`, { max });
}

const noSuchRow = (row: string): TriptychError => new TriptychError('ITEM_NOT_FOUND', 'no such row', { row });
