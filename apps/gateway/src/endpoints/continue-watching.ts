/**
 * Lists the films that a user has started but not finished, most recent first. The request fails if the bookmarks are
 * unavailable. If the catalog is unavailable, running times are unknown, so no film counts as finished.
 *
 * The most recent bookmarks are usually enough. The full list is read only if too many of them are finished or were set by an
 * older release.
 */
import { map, type Observable, of, switchMap } from 'rxjs';
import { z } from 'zod';
import type { Served } from '@app/circuit';
import type { Film as CatalogFilm } from '@app/films';
import type { Bookmark } from '@app/films/services';
import { LOOKUP_MAX } from '@app/services';
import { Id } from '@app/nest/http/schemas';
import { latestFirst } from '../endpoint-api/bound-services.js';
import { eachOrMissing, orMissing } from '@app/nest/services/or-missing';
import type { RequestServices } from '../endpoint-api/request-services.js';
import { defineEndpoint } from '../endpoint-api/endpoint.js';
import { Film } from '../films/film-view.js';

const LATEST_MAX = 100;
/** Maximum number of bookmarks in a full read. Ten pages fit within the deadline. */
const BOOKMARKS_MAX = 5_000;
/** A film counts as finished after this fraction of its running time, when only the credits remain. */
const FINISHED_SHARE = 0.95;

const StartedFilm = z
  .strictObject({
    filmId: Id,
    film: Film.nullable().describe('Null if the film is not in the catalog, or the catalog is not available.'),
    secondsWatched: z.int(),
    at: z.string().describe('When the user last watched the film.'),
  })
  .meta({ id: 'BegunFilm' });

const Degraded = z
  .boolean()
  .describe(
    'True if the catalog was not available, in which case films may be missing, stale or already finished. Also true if the user has too many ' +
      'bookmarks to search all of them in time.',
  );

const ContinueWatching = z
  .strictObject({ items: z.array(StartedFilm), degraded: Degraded })
  .meta({ id: 'ContinueWatching', description: 'The films that a user has started but not finished, most recent first.' });
type ContinueWatching = z.output<typeof ContinueWatching>;

export const continueWatching = defineEndpoint({
  method: 'GET',
  path: 'v1/users/:userId/continue-watching',
  tag: 'pages',
  summary: 'Returns films that the user has started but not finished, latest first',
  inputs: {
    path: z.strictObject({ userId: Id }),
    query: z.strictObject({
      limit: z.coerce.number().int().min(1).max(50).default(10).describe('Maximum number of films to return.'),
    }),
  },
  output: ContinueWatching,
  deadlineMs: 300,
  respond: (services, { path: { userId }, query: { limit } }) =>
    services
      .by(0.6)
      .user(userId)
      .latestBookmarks(LATEST_MAX)
      .pipe(
        switchMap(({ value: { bookmarks, hasEarlier } }) =>
          startedFilms(services.by(hasEarlier ? 0.7 : 0.93), bookmarks, limit).pipe(
            switchMap((found) =>
              hasEarlier && found.items.length < limit ? amongAll(services, userId, limit, bookmarks, found) : of(found),
            ),
          ),
        ),
      ),
});

/**
 * @param latest the bookmarks that have already been read
 * @param found the result for `latest`, which is used if the remaining bookmarks do not arrive in time
 */
function amongAll(
  services: RequestServices,
  userId: string,
  limit: number,
  latest: readonly Bookmark[],
  found: ContinueWatching,
): Observable<ContinueWatching> {
  const known = new Set(latest.map(({ film }) => film));
  return services
    .by(0.85)
    .user(userId)
    .bookmarks(BOOKMARKS_MAX)
    .pipe(
      orMissing(null),
      switchMap(({ value }) => {
        if (value === null) return of({ ...found, degraded: true });
        const all = [...latest, ...value.filter(({ film }) => !known.has(film))].toSorted(latestFirst);
        return startedFilms(services.by(0.93), all, limit).pipe(
          map(({ items, degraded }) => ({ items, degraded: degraded || value.length === BOOKMARKS_MAX })),
        );
      }),
    );
}

/** @param latest bookmarks, most recent first */
function startedFilms(services: RequestServices, latest: readonly Bookmark[], limit: number): Observable<ContinueWatching> {
  // Look up as many films as one call allows, because it is not yet known which ones are finished.
  const bookmarks = latest.filter(({ secondsWatched }) => secondsWatched > 0).slice(0, LOOKUP_MAX);
  return services.films(bookmarks.map(({ film }) => film)).pipe(
    eachOrMissing(bookmarks.length, null),
    map((found) => bookmarks.map((bookmark, at) => ({ bookmark, film: found[at]! }))),
    map((joined) => joined.filter(({ bookmark, film }) => !isFinished(bookmark, film)).slice(0, limit)),
    map((started) => ({
      items: started.map(({ bookmark: { film: filmId, secondsWatched, at }, film }) => ({
        filmId,
        film: film.value,
        secondsWatched,
        at,
      })),
      degraded: started.some(({ film }) => film.degraded),
    })),
    switchMap((found) => {
      const last = bookmarks[LOOKUP_MAX - 1];
      if (last === undefined || found.items.length === limit) return of(found);
      return startedFilms(services, latest.slice(latest.indexOf(last) + 1), limit - found.items.length).pipe(
        map(({ items, degraded }) => ({ items: [...found.items, ...items], degraded: found.degraded || degraded })),
      );
    }),
  );
}

function isFinished({ secondsWatched }: Bookmark, { value }: Served<CatalogFilm | null>): boolean {
  const minutes = value?.runtimeMinutes ?? Infinity;
  return secondsWatched >= FINISHED_SHARE * minutes * 60;
}
