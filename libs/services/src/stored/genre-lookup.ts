/**
 * Looks up the genre of a film when it is added to a list. A favorite stores its genre as an attribute, so that lists can be
 * filtered without the catalog (attributes.ts in the store).
 *
 * Genres are cached, so most adds need no call. For an unknown film, one replica is queried with a short timeout. If that fails,
 * the favorite is permanently stored without a genre, because a catalog outage must not fail or delay an add.
 */
import { catchError, concatMap, defer, expand, filter, ignoreElements, map, type Observable, of } from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, serviceContext } from '@app/contracts';
import { type Film, genreIdOf } from '@app/films';
import type { Clock } from '@app/time';
import type { FilmsService } from '../films-service.js';
import { readInPages } from '../read-in-pages.js';

/** Returns a slug such as `romantic-comedy`, or null if there is no known genre. Cached results are synchronous. */
export type GenreOf = (film: string, context: CallContext) => string | null | Observable<string | null>;

export interface GenreLookup {
  readonly genreOf: GenreOf;
  /**
   * Preloads the genres of up to 20,000 films. Subscribe once, at startup. It repeats until a read succeeds and the catalog has
   * stopped growing, and then completes. It never fails, and unsubscribing stops it.
   */
  readonly learning$: Observable<never>;
}

const FILMS_MAX = 20_000;
/** How long a failed match is cached. It expires because the film may still be added to the catalog. */
const UNKNOWN_FILM_TTL_MS = 60_000;
const LOOKUP_TIMEOUT_MS = 200;
const PAGE_TIMEOUT_MS = 2_000;
const REREAD_INTERVAL_MS = 10_000;

export function genreLookup(films: Pick<FilmsService, 'lookup' | 'page'>, clock: Clock): GenreLookup {
  const known = new Map<string, { readonly genre: string | null; readonly untilMs: number }>();
  const remember = (film: string, inCatalog: Film | null): string | null => {
    const genre = inCatalog && genreIdOf(inCatalog);
    known.delete(film);
    known.set(film, { genre, untilMs: inCatalog === null ? clock.monotonicMs() + UNKNOWN_FILM_TTL_MS : Infinity });
    if (known.size > FILMS_MAX) known.delete(known.keys().next().value!);
    return genre;
  };
  const genreOf: GenreOf = (film, context) => {
    const nowMs = clock.monotonicMs();
    const found = known.get(film);
    if (found !== undefined && nowMs < found.untilMs) return found.genre;
    const brief = { ...context, deadlineMs: nowMs + Math.min((context.deadlineMs - nowMs) / 2, LOOKUP_TIMEOUT_MS) };
    return films.lookup({ films: [film], level: 'ONE' }, brief).pipe(
      map(({ found: [inCatalog = null] }) => remember(film, inCatalog)),
      catchError(() => of(null)),
    );
  };
  /** Emits the number of films found. */
  const read$ = defer(() =>
    readInPages(FILMS_MAX, (page) =>
      films
        .page({ ...page, level: 'ONE' }, serviceContext('genre-lookup', clock.monotonicMs() + PAGE_TIMEOUT_MS))
        .pipe(map((reply) => ({ ...reply, items: reply.items.map((film) => remember(film.id, film)) }))),
    ),
  ).pipe(
    map(({ length }) => length),
    catchError(() => of(0)),
  );
  const learning$ = read$.pipe(
    expand((before) =>
      pause(clock, REREAD_INTERVAL_MS).pipe(
        concatMap(() => read$),
        filter((now) => now === 0 || now > before),
      ),
    ),
    ignoreElements(),
  );
  return { genreOf, learning$ };
}
