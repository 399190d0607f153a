/**
 * The services bound to one request, as request-services.ts defines them. The protected clients handle batching, sharing and
 * sessions. This file reads whole lists, and falls back to the last successful results of the catalog and the rows.
 */
import { catchError, defer, EMPTY, map, type Observable, of, tap, throwError } from 'rxjs';
import { isUnavailable, type LastAnswers, type Served, withDeadline, withFallback } from '@app/circuit';
import { ID_PATTERN, InvariantViolation, type RowKey, TriptychError, type ZoneId } from '@app/contracts';
import { ALL_FILMS, type Film, type FilmCollection, genreIdOf } from '@app/films';
import type { SessionToken } from '@app/list-store';
import {
  type Bookmark,
  BOOKMARKS,
  bookmarksDeclaration,
  type Client,
  type ClientCall,
  type ConsistencyOptions,
  type Favorite,
  favoritesDeclaration,
  favoritesRow,
  filmsDeclaration,
  type LookupReply,
  marksRow,
  type PageReply,
  type PageRequest,
  type Rating,
  RATINGS,
  ratingsDeclaration,
  readInPages,
  rowsDeclaration,
  type ServiceDeclaration,
} from '@app/services';
import { experimentsOf, isInExperiment } from '@app/settings';
import { RequestContext } from '@app/nest/request/request-context';
import { RequestScope } from '@app/nest/request/request-scope';
import type { Log } from '@app/nest/tokens';
import { CATALOG_AGE_MAX_MS } from '../catalog/catalog-reader.js';
import type { BoundClient, FilmRows, LatestBookmarks, RequestServices, UserServices } from './request-services.js';
import type { ServiceLayer } from './service-layer.js';

const AT_ONE: ConsistencyOptions = { level: 'ONE' };

/**
 * Binds the services to a request. In a direct request they get a separate scope, so that their calls are protected and do not
 * change the response headers.
 */
export function servicesFor(layer: ServiceLayer, context: RequestContext): BoundServices {
  const { scope, startMs } = context;
  if (!scope.isDirect) return new BoundServices(layer, context, context);
  const { levels, settings, isAbandoned } = scope.terms;
  const aside = new RequestContext(context, new RequestScope({ levels, settings, isAbandoned, session: scope.session }), startMs);
  return new BoundServices(layer, aside, aside);
}

export class BoundServices implements RequestServices {
  readonly zone: ZoneId;

  /** @param whole the context with the deadline of the whole request */
  constructor(
    readonly layer: ServiceLayer,
    readonly context: RequestContext,
    private readonly whole: RequestContext,
  ) {
    this.zone = layer.ports.zone;
  }

  /** The session, including what this request has seen. */
  get session(): SessionToken {
    return this.context.scope.session;
  }

  get log(): Log {
    const { log } = this.layer.ports;
    const { traceId } = this.context;
    const at = (level: keyof Log) => (fields: object, message: string) => log[level]({ ...fields, traceId }, message);
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  }

  by(share: number): BoundServices {
    return new BoundServices(this.layer, this.context.by(share), this.whole);
  }

  of<D extends ServiceDeclaration<unknown>>(declaration: D): BoundClient<Client<D>> {
    const calls = Object.entries(this.layer.registry.client(declaration) as Record<string, ClientCall<unknown, unknown>>);
    const bound = calls.map(([name, call]) => [name, (request: unknown) => call(request, this.context)]);
    return Object.fromEntries(bound) as BoundClient<Client<D>>;
  }

  film(film: string): Observable<Served<Film | null>> {
    const { registry, lastFilms } = this.layer;
    if (!ID_PATTERN.test(film)) return throwError(() => noId(film));
    return defer(() => {
      this.layer.requireAccess('read', ALL_FILMS, this.context);
      return this.lookUpOne(registry.client(filmsDeclaration).lookup, AT_ONE, film).pipe(
        lastFilms.remembering(film),
        withFallback(() => {
          const last = this.lastFilm(film);
          return last === null ? EMPTY : of(last.value);
        }),
      );
    });
  }

  films(films: readonly string[]): Observable<readonly Served<Film | null>[]> {
    const { registry, lastFilms, catalog } = this.layer;
    return defer(() => {
      this.layer.requireAccess('read', ALL_FILMS, this.context);
      // Films missing from the catalog are looked up again: they may have been added.
      const inMemory = catalog.fresh;
      const known = films.map((film) =>
        inMemory ? inMemory.film(film) : (lastFilms.recent(film, CATALOG_AGE_MAX_MS)?.value ?? null),
      );
      const asked = films.filter((_, at) => known[at] === null);
      if (asked.length === 0) return of(known.map(fresh));
      const invalid = asked.find((film) => !ID_PATTERN.test(film));
      if (invalid !== undefined) throw noId(invalid);
      return this.lookUp(registry.client(filmsDeclaration).lookup, AT_ONE, asked).pipe(
        tap((found) => found.forEach((film, at) => lastFilms.remember(asked[at]!, film))),
        map((found) => found.map(fresh)),
        catchError((cause: unknown) => {
          if (!isUnavailable(cause)) throw cause;
          return of(asked.map((film) => ({ value: this.lastFilm(film)?.value ?? null, degraded: true, cause }) as const));
        }),
        map((answers) => {
          const others = answers.values();
          return known.map((film) => (film === null ? others.next().value! : fresh(film)));
        }),
      );
    });
  }

  topRated(limit: number): Observable<Served<readonly Film[]>> {
    const { topRated } = this.layer.registry.client(filmsDeclaration);
    return this.filmList(
      `top-rated/${limit}`,
      limit,
      (catalog) => catalog.topRated(),
      (page) => this.call(topRated, { ...page, level: 'ONE' }),
    );
  }

  filmsOfGenre(genre: string, limit = Infinity): Observable<Served<readonly Film[]>> {
    const films = this.layer.registry.client(filmsDeclaration);
    return defer(() => {
      // Cached by id, so that all spellings share an entry.
      const id = genreIdOf({ genre });
      if (id === null) return of(fresh([]));
      return this.filmList(
        `genre.${id}/${limit}`,
        limit,
        (catalog) => catalog.films(id),
        (page) => this.call(films.page, { genre, ...page, level: 'ONE' }),
      );
    });
  }

  user(user: string): BoundUserServices {
    return new BoundUserServices(user, this);
  }

  /** Calls a built-in service. A bug in the service becomes INTERNAL, so that it only degrades its part of a page. */
  call<Request, Reply>(method: ClientCall<Request, Reply>, request: NoInfer<Request>, context = this.context): Observable<Reply> {
    return method(request, context).pipe(
      catchError((cause: unknown) => {
        const isExplained = cause instanceof TriptychError && cause.code !== 'SERVICE_REPLY_INVALID';
        if (isExplained || cause instanceof InvariantViolation) throw cause;
        throw new TriptychError('INTERNAL', 'internal error', {}, { cause });
      }),
    );
  }

  lookUp<Fields, T>(
    method: ClientCall<Fields & { readonly films: readonly string[] }, LookupReply<T>>,
    fields: Fields,
    films: readonly string[],
    context = this.context,
  ): Observable<readonly (T | null)[]> {
    return films.length === 0 ? of([]) : this.call(method, { ...fields, films }, context).pipe(map(({ found }) => found));
  }

  /** Looks up one film. The call gets the whole request's deadline, because a part of the page with more time may share it. */
  lookUpOne<Fields, T>(
    method: ClientCall<Fields & { readonly films: readonly string[] }, LookupReply<T>>,
    fields: Fields,
    film: string,
  ): Observable<T | null> {
    return this.lookUp(method, fields, [film], this.whole).pipe(
      map(([found]) => found as T | null),
      withDeadline(this.layer.ports.clock, this.context.deadlineMs),
    );
  }

  /**
   * If the call fails, falls back to the last result that any request received.
   * @param isComplete tests whether a result is complete. An incomplete result is cached only if there is no earlier result.
   */
  orLastAnswer<T>(
    row: RowKey,
    key: string,
    last: LastAnswers<string, T>,
    call$: Observable<T>,
    isComplete: (answer: T) => boolean = () => true,
  ): Observable<Served<T>> {
    return defer(() => {
      this.layer.requireAccess('read', row, this.context);
      return call$.pipe(
        tap((answer) => (isComplete(answer) || last.last(key) === null) && last.remember(key, answer)),
        withFallback(() => last.recall(key)),
      );
    });
  }

  /** Returns the fallback for a film. The catalog in memory comes first, because it is checked every second. */
  private lastFilm(film: string): { readonly value: Film | null } | null {
    const value = this.layer.catalog.source.latest?.film(film);
    return value ? { value } : this.layer.lastFilms.last(film);
  }

  private filmList(
    key: string,
    limit: number,
    inMemory: (catalog: FilmCollection) => readonly Film[],
    page: (request: PageRequest) => Observable<PageReply<Film>>,
  ): Observable<Served<readonly Film[]>> {
    const { layer, context } = this;
    return defer(() => {
      layer.requireAccess('read', ALL_FILMS, context);
      const { fresh: catalog } = layer.catalog;
      if (catalog !== null) {
        const all = inMemory(catalog);
        const films = all.length > limit ? all.slice(0, limit) : all;
        layer.lastFilmLists.remember(key, films);
        return of(fresh(films));
      }
      const recent = layer.lastFilmLists.recent(key, CATALOG_AGE_MAX_MS);
      // Do not reuse an empty list, which means that the catalog had not been loaded yet.
      return recent !== null && recent.value.length > 0
        ? of(fresh(recent.value))
        : this.orLastAnswer(ALL_FILMS, key, layer.lastFilmLists, readInPages(limit, page));
    });
  }
}

class BoundUserServices implements UserServices {
  readonly #favorites: Client<typeof favoritesDeclaration>;
  readonly #bookmarks: Client<typeof bookmarksDeclaration>;
  readonly #ratings: Client<typeof ratingsDeclaration>;

  constructor(
    private readonly user: string,
    private readonly services: BoundServices,
  ) {
    const { registry } = services.layer;
    this.#favorites = registry.client(favoritesDeclaration);
    this.#bookmarks = registry.client(bookmarksDeclaration);
    this.#ratings = registry.client(ratingsDeclaration);
  }

  isInExperiment(name: string): boolean {
    return isInExperiment(this.services.context.scope.terms.settings.experiments, name, this.user);
  }

  /** Passes the user's experiments to hosted services, which decide what to show. */
  #experiments(): { readonly experiments?: readonly string[] } {
    const experiments = experimentsOf(this.services.context.scope.terms.settings.experiments, this.user);
    return experiments.length === 0 ? {} : { experiments };
  }

  isFavorite(film: string): Observable<Served<boolean>> {
    return this.services.lookUpOne(this.#favorites.lookup, { user: this.user }, film).pipe(map((found) => fresh(found !== null)));
  }

  bookmark(film: string): Observable<Served<Bookmark | null>> {
    return this.services.lookUpOne(this.#bookmarks.lookup, { user: this.user }, film).pipe(map(fresh));
  }

  rating(film: string): Observable<Served<Rating | null>> {
    return this.services.lookUpOne(this.#ratings.lookup, { user: this.user }, film).pipe(map(fresh));
  }

  areFavorites(films: readonly string[]): Observable<readonly Served<boolean>[]> {
    return this.services
      .lookUp(this.#favorites.lookup, { user: this.user }, films)
      .pipe(map((found) => found.map((favorite) => fresh(favorite !== null))));
  }

  bookmarksOf(films: readonly string[]): Observable<readonly Served<Bookmark | null>[]> {
    return this.services.lookUp(this.#bookmarks.lookup, { user: this.user }, films).pipe(map((found) => found.map(fresh)));
  }

  ratingsOf(films: readonly string[]): Observable<readonly Served<Rating | null>[]> {
    return this.services.lookUp(this.#ratings.lookup, { user: this.user }, films).pipe(map((found) => found.map(fresh)));
  }

  favorites(limit: number): Observable<Served<readonly Favorite[]>> {
    return this.list(this.#favorites.page, favoritesRow(this.user), limit);
  }

  bookmarks(limit: number): Observable<Served<readonly Bookmark[]>> {
    return this.list(this.#bookmarks.page, marksRow(BOOKMARKS, this.user), limit);
  }

  latestBookmarks(limit: number): Observable<Served<LatestBookmarks>> {
    return this.services.call(this.#bookmarks.page, { user: this.user, limit, fromEnd: true }).pipe(
      map(({ items, next, hasEarlier }) => {
        // A service that ignores `fromEnd` returns the first page. That page has the latest bookmarks only if it is the whole
        // list.
        const isWhole = next === null && !hasEarlier;
        const isInOrder = isWhole || hasEarlier !== undefined;
        return fresh({ bookmarks: isInOrder ? items.toSorted(latestFirst) : [], hasEarlier: !isWhole });
      }),
    );
  }

  ratings(limit: number): Observable<Served<readonly Rating[]>> {
    return this.list(this.#ratings.page, marksRow(RATINGS, this.user), limit);
  }

  rows(limit: number): Observable<Served<FilmRows>> {
    const { user, services } = this;
    const { registry, lastRows } = services.layer;
    const rows$ = services.call(registry.client(rowsDeclaration).rows, { user, limit, ...this.#experiments() });
    return services.orLastAnswer(
      favoritesRow(user),
      `${user}/rows/${limit}`,
      lastRows,
      rows$,
      ({ missing }) => missing.length === 0,
    );
  }

  rowFilms(row: string, limit: number): Observable<Served<readonly string[]>> {
    const { user, services } = this;
    const { registry, lastRowFilms } = services.layer;
    const films$ = services
      .call(registry.client(rowsDeclaration).films, { user, row, limit, ...this.#experiments() })
      .pipe(map(({ films }) => films.filter((film) => ID_PATTERN.test(film))));
    return services.orLastAnswer(favoritesRow(user), `${user}/row/${row}/${limit}`, lastRowFilms, films$);
  }

  private list<T>(
    page: ClientCall<PageRequest & { readonly user: string }, PageReply<T>>,
    row: RowKey,
    limit: number,
  ): Observable<Served<readonly T[]>> {
    const { services, user } = this;
    const read = (request: PageRequest): Observable<PageReply<T>> => {
      const levels = request.after && levelsOfLaterPage(services.context.scope.consistencyOf('read', row));
      return services.call(page, { user, ...request, ...levels });
    };
    return readInPages(limit, read).pipe(map(fresh));
  }
}

/**
 * Only the first page can be linearizable. Later pages are read at QUORUM, and the session ensures that they are at least as
 * recent as the first.
 */
function levelsOfLaterPage({ level, fallback }: ConsistencyOptions): ConsistencyOptions {
  const orQuorum = (asked: ConsistencyOptions['level']): ConsistencyOptions['level'] =>
    asked === 'LINEARIZABLE' ? 'QUORUM' : asked;
  return { level: orQuorum(level), fallback: orQuorum(fallback) };
}

export const latestFirst = (a: Bookmark, b: Bookmark): number => (a.at > b.at ? -1 : a.at < b.at ? 1 : 0);

const noId = (film: string): TriptychError =>
  new TriptychError('REQUEST_INVALID', `${JSON.stringify(film)} is not a valid film id`);

const fresh = <T>(value: T): Served<T> => ({ value, degraded: false });
