/**
 * Films that a user has started but not finished, latest first. It needs the bookmarks, so if they fail the request fails. Without the
 * catalog the running times are unknown, so no film counts as finished.
 *
 * The latest bookmarks are usually enough. All are read only if too many of these are finished, or were set with an older release.
 */
import { map, type Observable, of, switchMap } from 'rxjs';
import { z } from 'zod';
import type { Served } from '@app/circuit';
import type { Film as CatalogFilm } from '@app/films';
import { type Bookmark, LOOKUP_MAX } from '@app/services';
import { Film } from '../films/film-view.js';
import { Id } from '../http/schemas.js';
import { latestFirst } from '../services/bound-services.js';
import { eachOrMissing, orMissing } from '../services/or-missing.js';
import type { RequestServices } from '../services/request-services.js';
import { defineEndpoint } from './endpoint.js';

const LATEST_MAX = 100;
/** How many bookmarks are read if all are needed. Ten pages fit into the deadline. */
const BOOKMARKS_MAX = 5_000;
/** From this share of the running time on, a film counts as finished: only the credits are left. */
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
    'True if the catalog was not available, so that films may be missing, out of date or already finished, or if the user has too many ' +
      'bookmarks to search all of them in time.',
  );

const ContinueWatching = z.strictObject({ items: z.array(StartedFilm), degraded: Degraded }).meta({ id: 'ContinueWatching' });
type ContinueWatching = z.output<typeof ContinueWatching>;

export const continueWatching = defineEndpoint({
  method: 'GET',
  path: 'v1/users/:userId/continue-watching',
  tag: 'pages',
  summary: 'Returns films that the user has started but not finished, latest first',
  inputs: {
    path: z.strictObject({ userId: Id }),
    query: z.strictObject({ limit: z.coerce.number().int().min(1).max(50).default(10) }),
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

/** @param latest bookmarks known already   @param found among these, in case that the others do not arrive in time */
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

/** @param latest bookmarks, the latest first */
function startedFilms(services: RequestServices, latest: readonly Bookmark[], limit: number): Observable<ContinueWatching> {
  // One call looks up this many films. Which of them are finished is not known yet.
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
