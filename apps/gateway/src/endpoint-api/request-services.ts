/**
 * The services that an endpoint uses. They are bound to one request, and pass on its deadline, trace id, level and session
 * automatically. Every method returns a cold Observable that emits one value. Identical calls within a request are shared, and
 * lookups made within 2 ms of each other are batched.
 *
 * Results are wrapped in `Served`. Its `degraded` flag is true if the service was unavailable and a cached result was used
 * instead. Only shared data and suggestions fall back in this way. A user's favorites, bookmarks and ratings are never stale,
 * because stale data would appear to undo the user's last action.
 */
import type { Observable } from 'rxjs';
import type { Served } from '@app/circuit';
import type { CallContext, ZoneId } from '@app/contracts';
import type { Film } from '@app/films';
import type { Bookmark, Favorite, FilmRow, Rating } from '@app/films/services';
import type { Client, ClientCall, ServiceDeclaration } from '@app/services';
import type { Log } from '@app/nest/tokens';

/** A protected client whose methods take no context. */
export type BoundClient<C> = {
  readonly [M in keyof C]: C[M] extends ClientCall<infer Request, infer Reply> ? (request: Request) => Observable<Reply> : never;
};

/**
 * Unless a cached result is available, every method can fail with the service's read errors (INTERNAL for a bug in the service),
 * CIRCUIT_OPEN, CIRCUIT_SATURATED, CIRCUIT_TIMEOUT, DEADLINE_EXCEEDED or ACCESS_DENIED. `orMissing` turns server errors into a
 * missing part of the page.
 */
export interface RequestServices {
  /** Deadline, trace id, priority and principal of the request, for other calls made on its behalf. */
  readonly context: CallContext;
  readonly zone: ZoneId;
  /** Writes to the gateway's log, and adds the request's trace id to each line. */
  readonly log: Log;

  /**
   * Returns the same services with an earlier deadline, so that a slow first stage of calls cannot use up the time of the second
   * stage. Concurrent reads of the same list share one call even if their deadlines differ.
   * @param share a fraction of the request's time, counted from its start, in (0, 1]
   */
  by(share: number): RequestServices;

  /**
   * Returns the client of a declared service, bound to this request. Writes to the built-in services get the request's session
   * and retry tokens: `services.of(favoritesDeclaration).add({ user, film })`.
   * @throws InvariantViolation if no service has the declaration's name
   */
  of<D extends ServiceDeclaration<unknown>>(declaration: D): BoundClient<Client<D>>;

  /** Emits null if the film is not in the catalog. */
  film(film: string): Observable<Served<Film | null>>;
  /**
   * Looks up many films in one call, preserving their order. This is much cheaper than single lookups. If the call fails, each
   * film is degraded, and is either a cached value or null.
   */
  films(films: readonly string[]): Observable<readonly Served<Film | null>[]>;
  /** Lists the highest-rated films, at most 300. */
  topRated(limit: number): Observable<Served<readonly Film[]>>;
  /**
   * Lists the films of a genre in catalog order. The array is shared between requests until one of its films changes.
   * @param genre case-insensitive
   * @param limit unlimited by default
   */
  filmsOfGenre(genre: string, limit?: number): Observable<Served<readonly Film[]>>;

  user(user: string): UserServices;
}

/** Reads one user's favorites, bookmarks, ratings and home page rows within a request. The errors are those of `RequestServices`. */
export interface UserServices {
  /**
   * Returns whether the user is enrolled in the experiment that the setting `experiment.NAME` defines, or false if there is no
   * such experiment. The result is the same on every gateway and for the whole request. Enrolled users stay enrolled when the
   * experiment's share grows.
   */
  isInExperiment(name: string): boolean;

  isFavorite(film: string): Observable<Served<boolean>>;
  /** Emits null if the film has no bookmark. */
  bookmark(film: string): Observable<Served<Bookmark | null>>;
  /** Emits null if the film has no rating. */
  rating(film: string): Observable<Served<Rating | null>>;
  /** Looks up many films in one call, preserving their order. This is much cheaper than single lookups. */
  areFavorites(films: readonly string[]): Observable<readonly Served<boolean>[]>;
  bookmarksOf(films: readonly string[]): Observable<readonly Served<Bookmark | null>[]>;
  ratingsOf(films: readonly string[]): Observable<readonly Served<Rating | null>[]>;

  /** Lists the first `limit` favorites, reading 500 per call. */
  favorites(limit: number): Observable<Served<readonly Favorite[]>>;
  /** Lists the first `limit` bookmarks in the order in which they were last set, reading 500 per call. */
  bookmarks(limit: number): Observable<Served<readonly Bookmark[]>>;
  /** Reads the most recent bookmarks in one call. */
  latestBookmarks(limit: number): Observable<Served<LatestBookmarks>>;
  ratings(limit: number): Observable<Served<readonly Rating[]>>;

  /** @param limit 1 to 50 */
  rows(limit: number): Observable<Served<FilmRows>>;
  /**
   * Lists the film ids of a row. Errors: ITEM_NOT_FOUND if the row does not exist.
   * @param limit 1 to 100
   */
  rowFilms(row: string, limit: number): Observable<Served<readonly string[]>>;
}

export interface LatestBookmarks {
  /**
   * Most recent first. There may be fewer than `limit` if some bookmarks were set by an older release, which stored them in a
   * different order.
   */
  readonly bookmarks: readonly Bookmark[];
  /** Whether the user has more bookmarks. */
  readonly hasEarlier: boolean;
}

export interface FilmRows {
  readonly rows: readonly FilmRow[];
  readonly missing: readonly string[];
}
