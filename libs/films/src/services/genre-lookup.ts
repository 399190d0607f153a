/**
 * Looks up the genre of a film when it is added to a list. A favorite stores its genre as an attribute, so that lists can be
 * filtered without the catalog (attributes.ts in the store).
 *
 * Genres are cached, so most adds need no call. For an unknown film, one replica is queried with a short timeout. If that fails,
 * the favorite is permanently stored without a genre, because a catalog outage must not fail or delay an add.
 */
import {
  catchError,
  concatMap,
  defer,
  expand,
  filter,
  forkJoin,
  ignoreElements,
  isObservable,
  map,
  type Observable,
  of,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, serviceContext } from '@app/contracts';
import { type Film, genreKeyOf } from '../index.js';
import { BoundedCache, type Clock, heapBytesOf } from '@app/time';
import { chunksOf } from '@app/list-store';
import type { FilmsService } from './films-service.js';
import { LOOKUP_MAX, readInPages } from '@app/services';

/** Returns a slug such as `romantic-comedy`, or null if there is no known genre. Cached results are synchronous. */
export interface GenreOf {
  (film: string, context: CallContext): string | null | Observable<string | null>;
  /** Looks up many films together, and emits their genres in the same order. */
  readonly all?: (films: readonly string[], context: CallContext) => Observable<readonly (string | null)[]>;
}

/** Emits the genres of the films, in the same order. */
export function genresOf(
  genreOf: GenreOf,
  films: readonly string[],
  context: CallContext,
): Observable<readonly (string | null)[]> {
  return defer(() => {
    if (films.length === 0) return of([]);
    if (genreOf.all !== undefined) return genreOf.all(films, context);
    const genres = films.map((film) => genreOf(film, context));
    return forkJoin(genres.map((genre) => (isObservable(genre) ? genre : of(genre))));
  });
}

/** Returns a GenreOf that asks `others` only for the films for which `known` returns undefined. */
export function knownGenresFirst(known: (film: string) => string | null | undefined, others: GenreOf): GenreOf {
  const one: GenreOf = (film, context) => {
    const genre = known(film);
    return genre === undefined ? others(film, context) : genre;
  };
  const all: GenreOf['all'] = (films, context) => {
    const genres = films.map((film) => known(film));
    const unknown = films.filter((_, at) => genres[at] === undefined);
    return genresOf(others, unknown, context).pipe(
      map((found) => {
        const rest = found.values();
        return genres.map((genre) => (genre === undefined ? (rest.next().value as string | null) : genre));
      }),
    );
  };
  return Object.assign(one, { all });
}

export interface GenreLookup {
  readonly genreOf: GenreOf;
  /**
   * Preloads the genres of up to 20,000 films. Subscribe once, at startup. It repeats until a read succeeds and the catalog has
   * stopped growing, and then completes. It never fails, and unsubscribing stops it.
   */
  readonly learning$: Observable<never>;
}

const FILMS_MAX = 20_000;
const KNOWN = { maxBytes: 12 * 2 ** 20, maxEntries: FILMS_MAX };
/** How long a failed match is cached. It expires because the film may still be added to the catalog. */
const UNKNOWN_FILM_TTL_MS = 60_000;
const LOOKUP_TIMEOUT_MS = 200;
const PAGE_TIMEOUT_MS = 2_000;
const REREAD_INTERVAL_MS = 10_000;

export function genreLookup(films: Pick<FilmsService, 'lookup' | 'page'>, clock: Clock): GenreLookup {
  const known = new BoundedCache<string, { readonly genre: string | null; readonly untilMs: number }>(KNOWN);
  const remember = (film: string, inCatalog: Film | null): string | null => {
    const genre = inCatalog && genreKeyOf(inCatalog);
    const found = { genre, untilMs: inCatalog === null ? clock.monotonicMs() + UNKNOWN_FILM_TTL_MS : Infinity };
    known.set(film, found, heapBytesOf(found));
    return genre;
  };
  const lookUp = (asked: readonly string[], context: CallContext): Observable<(string | null)[]> => {
    const nowMs = clock.monotonicMs();
    const brief = { ...context, deadlineMs: nowMs + Math.min((context.deadlineMs - nowMs) / 2, LOOKUP_TIMEOUT_MS) };
    const lookups = chunksOf(asked, LOOKUP_MAX).map((some) =>
      films.lookup({ films: some, level: 'ONE' }, brief).pipe(
        map(({ found }) => some.map((film, at) => remember(film, found[at] ?? null))),
        catchError(() => of(some.map(() => null))),
      ),
    );
    return forkJoin(lookups).pipe(map((genres) => genres.flat()));
  };
  const cached = (film: string): string | null | undefined => {
    const found = known.get(film);
    return found !== undefined && clock.monotonicMs() < found.untilMs ? found.genre : undefined;
  };
  const lookUpOne: GenreOf = (film, context) => lookUp([film], context).pipe(map(([genre = null]) => genre));
  const genreOf = knownGenresFirst(cached, Object.assign(lookUpOne, { all: lookUp }));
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
