/**
 * The services bound to one request. request-services.ts defines the interface, and request-state.ts holds the state.
 *
 * A user's lookups are batched within a request, but never across requests, because each result depends on the request's level,
 * session and principal. Concurrent requests for one user are rare anyway.
 */
import { catchError, defer, map, mergeMap, type Observable, of, tap, throwError } from 'rxjs';
import { Collapser, isUnavailable, type LastAnswers, type Served, withDeadline, withFallback } from '@app/circuit';
import { assert, type CallContext, ID_PATTERN, type RowKey, TriptychError, type ZoneId } from '@app/contracts';
import { ALL_FILMS, type Film, genreIdOf } from '@app/films';
import type { SessionToken } from '@app/list-store';
import {
  type Bookmark,
  BOOKMARKS,
  type ConsistencyOptions,
  type Favorite,
  favoritesRow,
  type LookupReply,
  marksRow,
  type PageReply,
  type PageRequest,
  type Rating,
  RATINGS,
  readInPages,
  type ServiceCall,
} from '@app/services';
import { experimentsOf, isInExperiment } from '@app/settings';
import type { Call } from '../http/request-context.js';
import { type DependencyName, lookupCollapsing } from './dependencies.js';
import type { FilmRows, LatestBookmarks, RequestServices, UserServices } from './request-services.js';
import { type Lookups, RequestState, type UserLookups } from './request-state.js';
import type { ServiceLayer } from './service-layer.js';

/** Catalog data younger than this is reused without a call. The rows service does the same (catalog-lists.ts). */
const CATALOG_AGE_MAX_MS = 60_000;

export const servicesFor = (layer: ServiceLayer, call: Call): BoundServices =>
  new BoundServices(layer, new RequestState(call, layer.ports), call.context);

export class BoundServices implements RequestServices {
  readonly zone: ZoneId;

  constructor(
    private readonly layer: ServiceLayer,
    private readonly state: RequestState,
    readonly context: CallContext,
  ) {
    this.zone = layer.ports.zone;
  }

  get session(): SessionToken {
    return this.state.session;
  }

  by(share: number): BoundServices {
    assert(share > 0 && share <= 1, `a share of the time must be in (0, 1], not ${share}`);
    const { startMs, call } = this.state;
    const deadlineMs = startMs + share * (call.context.deadlineMs - startMs);
    return new BoundServices(this.layer, this.state, { ...this.context, deadlineMs });
  }

  film(film: string): Observable<Served<Film | null>> {
    const { films, lastFilms } = this.layer;
    if (!ID_PATTERN.test(film)) return throwError(() => noId(film));
    return this.orLastAnswer(ALL_FILMS, `film/${film}`, film, lastFilms, () => films.load(film, this.state.call.context));
  }

  films(films: readonly string[]): Observable<readonly Served<Film | null>[]> {
    const { films: lookups, lastFilms } = this.layer;
    return defer(() => {
      this.state.requireRead(ALL_FILMS);
      // The batch is shared with other requests, and an invalid id would fail them too.
      const invalid = films.find((film) => !ID_PATTERN.test(film));
      if (invalid !== undefined) throw noId(invalid);
      // Films missing from the catalog are looked up again: they may have been added.
      const known = films.map((film) => lastFilms.recent(film, CATALOG_AGE_MAX_MS)?.value ?? null);
      const asked = films.filter((_, at) => known[at] === null);
      return lookups.loadAll(asked, this.context).pipe(
        tap((found) => found.forEach((film, at) => lastFilms.remember(asked[at]!, film))),
        map((found) => found.map(fresh)),
        catchError((cause: unknown) => {
          if (!isUnavailable(cause)) throw cause;
          return of(asked.map((film) => ({ value: lastFilms.last(film)?.value ?? null, degraded: true, cause }) as const));
        }),
        map((answers) => {
          const others = answers.values();
          return known.map((film) => (film === null ? others.next().value! : fresh(film)));
        }),
      );
    });
  }

  topRated(limit: number): Observable<Served<readonly Film[]>> {
    const { films } = this.layer.ports.services;
    return this.filmList(`top-rated/${limit}`, limit, (page) => films.topRated({ ...page, level: 'ONE' }, this.context));
  }

  filmsOfGenre(genre: string, limit = Infinity): Observable<Served<readonly Film[]>> {
    const { films } = this.layer.ports.services;
    return defer(() => {
      // Cached by id, so that all spellings share an entry.
      const id = genreIdOf({ genre });
      if (id === null) return of(fresh([]));
      return this.filmList(`genre.${id}/${limit}`, limit, (page) => films.page({ genre, ...page, level: 'ONE' }, this.context));
    });
  }

  user(user: string): BoundUserServices {
    return new BoundUserServices(user, this, this.layer, this.state);
  }

  /**
   * Makes at most one call per key in a request, and shares the result. This instance's deadline applies even if the call was
   * started with a later deadline.
   */
  shared<T>(key: string, call: () => Observable<T>): Observable<T> {
    return this.state.cache.get(key, call).pipe(withDeadline(this.layer.ports.clock, this.context.deadlineMs));
  }

  /**
   * Like `shared`, but if the call fails, falls back to the last result that any request received.
   * @param isComplete tests whether a result is complete. An incomplete result is cached only if there is no earlier result.
   */
  orLastAnswer<T>(
    row: RowKey,
    cacheKey: string,
    key: string,
    last: LastAnswers<string, T>,
    call: () => Observable<T>,
    isComplete: (answer: T) => boolean = () => true,
  ): Observable<Served<T>> {
    return defer(() => {
      this.state.requireRead(row);
      return this.shared(cacheKey, call).pipe(
        tap((answer) => (isComplete(answer) || last.last(key) === null) && last.remember(key, answer)),
        withFallback(() => last.recall(key)),
      );
    });
  }

  private filmList(
    key: string,
    limit: number,
    page: (request: PageRequest) => Observable<PageReply<Film>>,
  ): Observable<Served<readonly Film[]>> {
    const { layer, context } = this;
    const films = (): Observable<readonly Film[]> =>
      readInPages(limit, (request) => layer.protected$('films', () => page(request), context));
    return defer(() => {
      this.state.requireRead(ALL_FILMS);
      const recent = layer.lastFilmLists.recent(key, CATALOG_AGE_MAX_MS);
      // Do not reuse an empty list, which means that the catalog had not been loaded yet.
      return recent !== null && recent.value.length > 0
        ? of(fresh(recent.value))
        : this.orLastAnswer(ALL_FILMS, key, key, layer.lastFilmLists, films);
    });
  }
}

class BoundUserServices implements UserServices {
  readonly #favorites: RowKey;
  readonly #bookmarks: RowKey;
  readonly #ratings: RowKey;

  constructor(
    private readonly user: string,
    private readonly services: BoundServices,
    private readonly layer: ServiceLayer,
    private readonly state: RequestState,
  ) {
    this.#favorites = favoritesRow(user);
    this.#bookmarks = marksRow(BOOKMARKS, user);
    this.#ratings = marksRow(RATINGS, user);
  }

  isInExperiment(name: string): boolean {
    return isInExperiment(this.state.call.settings.experiments, name, this.user);
  }

  /** Passes the user's experiments to hosted services, which decide what to show. */
  #experiments(): { readonly experiments?: readonly string[] } {
    const experiments = experimentsOf(this.state.call.settings.experiments, this.user);
    return experiments.length === 0 ? {} : { experiments };
  }

  isFavorite(film: string): Observable<Served<boolean>> {
    return this.lookup(this.#favorites, film, ({ favorites }) => favorites).pipe(map((favorite) => fresh(favorite !== null)));
  }

  bookmark(film: string): Observable<Served<Bookmark | null>> {
    return this.lookup(this.#bookmarks, film, ({ bookmarks }) => bookmarks).pipe(map(fresh));
  }

  rating(film: string): Observable<Served<Rating | null>> {
    return this.lookup(this.#ratings, film, ({ ratings }) => ratings).pipe(map(fresh));
  }

  areFavorites(films: readonly string[]): Observable<readonly Served<boolean>[]> {
    return this.lookupAll(this.#favorites, films, ({ favorites }) => favorites).pipe(
      map((found) => found.map((favorite) => fresh(favorite !== null))),
    );
  }

  bookmarksOf(films: readonly string[]): Observable<readonly Served<Bookmark | null>[]> {
    return this.lookupAll(this.#bookmarks, films, ({ bookmarks }) => bookmarks).pipe(map((found) => found.map(fresh)));
  }

  ratingsOf(films: readonly string[]): Observable<readonly Served<Rating | null>[]> {
    return this.lookupAll(this.#ratings, films, ({ ratings }) => ratings).pipe(map((found) => found.map(fresh)));
  }

  favorites(limit: number): Observable<Served<readonly Favorite[]>> {
    return this.list('favorites', this.#favorites, limit, (request, context) =>
      this.layer.ports.services.favorites.page(request, context),
    );
  }

  bookmarks(limit: number): Observable<Served<readonly Bookmark[]>> {
    return this.list('bookmarks', this.#bookmarks, limit, (request, context) =>
      this.layer.ports.services.bookmarks.page(request, context),
    );
  }

  latestBookmarks(limit: number): Observable<Served<LatestBookmarks>> {
    const { user, state, services, layer } = this;
    const row = this.#bookmarks;
    const page = () =>
      layer.ports.services.bookmarks.page({ user, limit, fromEnd: true, ...state.consistencyOf(row) }, services.context);
    return defer(() => {
      state.requireRead(row);
      const call = () => layer.protected$('bookmarks', page, services.context, state.levelsOf(row)).pipe(state.recordSeen(row));
      return services.shared(`${row.table}/${user}/latest/${limit}`, call).pipe(
        map(({ items, next, hasEarlier }) => {
          // A service that ignores `fromEnd` returns the first page. That page has the latest bookmarks only if it is the whole
          // list.
          const isWhole = next === null && !hasEarlier;
          const isInOrder = isWhole || hasEarlier !== undefined;
          return fresh({ bookmarks: isInOrder ? items.toSorted(latestFirst) : [], hasEarlier: !isWhole });
        }),
      );
    });
  }

  ratings(limit: number): Observable<Served<readonly Rating[]>> {
    return this.list('ratings', this.#ratings, limit, (request, context) =>
      this.layer.ports.services.ratings.page(request, context),
    );
  }

  /** The rows of the home page are derived from the user's favorites, so reading them requires access to the favorites. */
  rows(limit: number): Observable<Served<FilmRows>> {
    const { user, services, layer } = this;
    const key = `${user}/rows/${limit}`;
    // Copy both fields now, which throws if either is not a list. An error here counts as a bug in the service, whereas a later
    // error would fail the whole page.
    const call = () =>
      layer.ports.services.rows
        .rows({ user, limit, ...this.#experiments() }, services.context)
        .pipe(map(({ rows, missing }) => ({ rows: [...rows], missing: [...missing] })));
    return services.orLastAnswer(
      this.#favorites,
      key,
      key,
      layer.lastRows,
      () => layer.protected$('rows', call, services.context),
      ({ missing }) => missing.length === 0,
    );
  }

  rowFilms(row: string, limit: number): Observable<Served<readonly string[]>> {
    const { user, services, layer } = this;
    const key = `${user}/row/${row}/${limit}`;
    const call = () =>
      layer.ports.services.rows
        .films({ user, row, limit, ...this.#experiments() }, services.context)
        .pipe(map(({ films }) => films.filter((film) => ID_PATTERN.test(film))));
    return services.orLastAnswer(this.#favorites, key, key, layer.lastRowFilms, () =>
      layer.protected$('rows', call, services.context),
    );
  }

  private lookup<T>(row: RowKey, film: string, of: (lookups: UserLookups) => Lookups<T>): Observable<T | null> {
    const { state, services, user } = this;
    return defer(() => {
      state.requireRead(row);
      const lookups = of(state.lookupsOf(user, () => this.makeLookups()));
      return services.shared(`${row.table}/${user}/${film}`, () => lookups.load(film, state.call.context));
    });
  }

  private lookupAll<T>(
    row: RowKey,
    films: readonly string[],
    of: (lookups: UserLookups) => Lookups<T>,
  ): Observable<readonly (T | null)[]> {
    const { state, services, user } = this;
    return defer(() => {
      state.requireRead(row);
      return of(state.lookupsOf(user, () => this.makeLookups())).loadAll(films, services.context);
    });
  }

  private makeLookups(): UserLookups {
    const { favorites, bookmarks, ratings } = this.layer.ports.services;
    return {
      favorites: this.collapsed('favorites', this.#favorites, (request, context) => favorites.lookup(request, context)),
      bookmarks: this.collapsed('bookmarks', this.#bookmarks, (request, context) => bookmarks.lookup(request, context)),
      ratings: this.collapsed('ratings', this.#ratings, (request, context) => ratings.lookup(request, context)),
    };
  }

  private collapsed<T>(
    name: DependencyName,
    row: RowKey,
    lookup: ServiceCall<ConsistencyOptions & { readonly user: string; readonly films: readonly string[] }, LookupReply<T>>,
  ): Lookups<T> {
    const { state, layer, user } = this;
    return new Collapser(lookupCollapsing, layer.ports.clock, (films, context) => {
      const call = () => lookup({ user, films, ...state.consistencyOf(row) }, context);
      return layer.protected$(name, call, context, state.levelsOf(row)).pipe(
        state.recordSeen(row),
        mergeMap(({ found }) => found.map((value, at) => ({ key: films[at]!, value }))),
      );
    });
  }

  private list<T>(
    name: DependencyName,
    row: RowKey,
    limit: number,
    page: ServiceCall<PageRequest & { readonly user: string }, PageReply<T>>,
  ): Observable<Served<readonly T[]>> {
    const { state, services, layer, user } = this;
    const read = (request: PageRequest): Observable<PageReply<T>> => {
      const call = () => page({ user, ...request, ...consistencyOfPage(state.consistencyOf(row), request) }, services.context);
      return layer.protected$(name, call, services.context, state.levelsOf(row)).pipe(state.recordSeen(row));
    };
    return defer(() => {
      state.requireRead(row);
      return services.shared(`${row.table}/${user}/list/${limit}`, () => readInPages(limit, read)).pipe(map(fresh));
    });
  }
}

/**
 * Only the first page can be linearizable. Later pages are read at QUORUM, and the session ensures that they are at least as
 * recent as the first.
 */
function consistencyOfPage({ level, fallback, seen }: ConsistencyOptions, { after }: PageRequest): ConsistencyOptions {
  const orQuorum = (asked: ConsistencyOptions['level']): ConsistencyOptions['level'] =>
    after !== undefined && asked === 'LINEARIZABLE' ? 'QUORUM' : asked;
  return { level: orQuorum(level), fallback: orQuorum(fallback), seen };
}

export const latestFirst = (a: Bookmark, b: Bookmark): number => (a.at > b.at ? -1 : a.at < b.at ? 1 : 0);

const noId = (film: string): TriptychError =>
  new TriptychError('REQUEST_INVALID', `${JSON.stringify(film)} is not a valid film id`);

const fresh = <T>(value: T): Served<T> => ({ value, degraded: false });
