/**
 * Reads films from the gateway's copy of the catalog, and calls the films service for what that copy lacks. If the service is
 * unavailable, the fallback is its last reply within the past hour. `RequestServices` describes the methods.
 */
import { catchError, defer, map, type Observable, of } from 'rxjs';
import { isUnavailable, LastAnswers, type Served, withDeadline } from '@app/circuit';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import { ALL_FILMS, type Film, type FilmCollection, genreIdOf } from '@app/films';
import { CATALOG_AGE_MAX_MS, type CatalogReader, filmsDeclaration } from '@app/films/services';
import { type Client, type PageReply, type PageRequest, readInPages } from '@app/services';
import type { RequestContext } from '@app/nest/request/request-context';
import type { ProtectedServices } from '@app/nest/services/protected-services';
import { fresh, mapReply, orEarlier } from '@app/nest/services/served';

const AGE_MAX_MS = 3_600_000;

export class CatalogFilms {
  readonly #client: Client<typeof filmsDeclaration>;
  readonly #lastFilms: LastAnswers<string, Film | null>;
  readonly #lastLists: LastAnswers<string, readonly Film[]>;

  constructor(
    private readonly services: ProtectedServices,
    private readonly catalog: CatalogReader,
  ) {
    const { registry, ports } = services;
    this.#client = registry.client(filmsDeclaration);
    this.#lastFilms = new LastAnswers({ entriesMax: 10_000, bytesMax: 16 * 2 ** 20, ageMaxMs: AGE_MAX_MS }, ports.clock);
    this.#lastLists = new LastAnswers({ entriesMax: 100, bytesMax: 8 * 2 ** 20, ageMaxMs: AGE_MAX_MS }, ports.clock);
  }

  /** The call gets the whole request's deadline, because a part of the page with more time may share it. */
  film(film: string, context: RequestContext): Observable<Served<Film | null>> {
    return this.#ifAllowed(context, () =>
      this.#lookUp([film], context.by(1)).pipe(
        map(([found]) => found!),
        withDeadline(this.services.ports.clock, context.deadlineMs),
        orEarlier(() => this.#lastFilm(film)),
      ),
    );
  }

  films(films: readonly string[], context: RequestContext): Observable<readonly Served<Film | null>[]> {
    return this.#ifAllowed(context, () => {
      const inMemory = this.catalog.fresh;
      const known: Served<Film | null>[] = [];
      const unknown: string[] = [];
      for (const film of films) {
        const value = inMemory ? inMemory.film(film) : (this.#lastFilms.recent(film, CATALOG_AGE_MAX_MS)?.value ?? null);
        known.push({ value, degraded: false });
        // The film may have been added since the catalog was read.
        if (value === null) unknown.push(film);
      }
      if (unknown.length === 0) return of(known);
      return this.#lookUp(unknown, context).pipe(
        catchError((cause: unknown) => {
          if (!isUnavailable(cause)) throw cause;
          return of(unknown.map((film) => ({ value: this.#lastFilm(film)?.value ?? null, degraded: true, cause }) as const));
        }),
        map((found) => {
          const others = found.values();
          return known.map((film) => (film.value === null ? others.next().value! : film));
        }),
      );
    });
  }

  topRated(limit: number, context: RequestContext): Observable<Served<readonly Film[]>> {
    return this.#ifAllowed(context, () =>
      this.#list(
        'top-rated',
        limit,
        (catalog) => catalog.topRated(),
        (page) => this.#client.topRated({ ...page, level: 'ONE' }, context),
      ),
    );
  }

  filmsOfGenre(genre: string, limit: number, context: RequestContext): Observable<Served<readonly Film[]>> {
    return this.#ifAllowed(context, () => {
      // Cached by id, so that all spellings share an entry.
      const id = genreIdOf({ genre });
      if (id === null) return of(fresh([]));
      return this.#list(
        `genre.${id}`,
        limit,
        (catalog) => catalog.films(id),
        (page) => this.#client.page({ genre, ...page, level: 'ONE' }, context),
      );
    });
  }

  #ifAllowed<T>(context: RequestContext, read: () => Observable<T>): Observable<T> {
    return defer(() => {
      this.services.requireAccess('read', ALL_FILMS, context);
      return read();
    });
  }

  /** @throws REQUEST_INVALID */
  #lookUp(films: readonly string[], context: RequestContext): Observable<readonly Served<Film | null>[]> {
    for (const film of films)
      if (!ID_PATTERN.test(film)) throw new TriptychError('REQUEST_INVALID', `${JSON.stringify(film)} is not a valid film id`);
    return this.#client
      .lookup({ level: 'ONE', films }, context)
      .pipe(mapReply(({ found }) => found.map((film, at) => remembered(this.#lastFilms, films[at]!, film))));
  }

  /** The catalog in memory comes first, because it is checked every second. */
  #lastFilm(film: string): { readonly value: Film | null } | null {
    const value = this.catalog.source.latest?.film(film);
    return value ? { value } : this.#lastFilms.last(film);
  }

  #list(
    name: string,
    limit: number,
    inMemory: (catalog: FilmCollection) => readonly Film[],
    page: (request: PageRequest) => Observable<PageReply<Film>>,
  ): Observable<Served<readonly Film[]>> {
    const listIn = (catalog: FilmCollection): readonly Film[] => {
      const all = inMemory(catalog);
      return all.length > limit ? all.slice(0, limit) : all;
    };
    // The catalog is its own fallback. Remembering its lists would weigh a large genre again for every request.
    const catalog = this.catalog.fresh;
    if (catalog !== null) return of(fresh(listIn(catalog)));
    const key = `${name}/${limit}`;
    const recent = this.#lastLists.recent(key, CATALOG_AGE_MAX_MS);
    // Do not reuse an empty list, which means that the catalog had not been loaded yet.
    if (recent !== null && recent.value.length > 0) return of(fresh(recent.value));
    return readInPages(limit, page).pipe(
      mapReply((films) => remembered(this.#lastLists, key, films)),
      orEarlier(() => {
        const { ageMs, source } = this.catalog;
        if (ageMs > AGE_MAX_MS || source.latest === null) return this.#lastLists.last(key);
        return this.#lastLists.recent(key, ageMs) ?? { value: listIn(source.latest) };
      }),
    );
  }
}

function remembered<T>(last: LastAnswers<string, T>, key: string, value: T): Served<T> {
  last.remember(key, value);
  return fresh(value);
}
