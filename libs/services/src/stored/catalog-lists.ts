/**
 * Caches the catalog lists that the rows use: top rated, and one per genre. Every home page needs a dozen of them, but they are
 * the same for all users and change only when a catalog is loaded. Each list is cached for a minute, as film ids and directors.
 * Failures are not cached, nor are empty lists, which mean that the catalog has not been loaded yet.
 */
import { defer, map, type Observable, of, tap } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { type Film, GENRES, TOP_RATED_MAX } from '@app/films';
import type { Clock } from '@app/time';
import type { FilmsService } from '../films-service.js';
import { readInPages } from '../read-in-pages.js';

export type ListedFilm = Pick<Film, 'id' | 'director'>;

export const LIST_TTL_MS = 60_000;
const TOP_RATED_LIST = '*';

export class CatalogLists {
  readonly #kept = new Map<string, { readonly films: readonly ListedFilm[]; readonly untilMs: number }>();

  constructor(
    private readonly films: Pick<FilmsService, 'page' | 'topRated'>,
    private readonly clock: Clock,
  ) {}

  /** Cold; unsubscribing cancels the read. Errors: those of the films service. */
  topRated(context: CallContext): Observable<readonly ListedFilm[]> {
    return this.#list(TOP_RATED_LIST, () => readInPages(TOP_RATED_MAX, (page) => this.films.topRated(page, context)));
  }

  ofGenre(genre: string, context: CallContext): Observable<readonly ListedFilm[]> {
    return this.#list(genre, () => readInPages(Infinity, (page) => this.films.page({ genre, ...page }, context)));
  }

  #list(name: string, read: () => Observable<readonly Film[]>): Observable<readonly ListedFilm[]> {
    return defer(() => {
      const kept = this.#kept.get(name);
      if (kept !== undefined && this.clock.monotonicMs() < kept.untilMs) return of(kept.films);
      return read().pipe(
        map((films) => films.map(({ id, director }) => ({ id, director }))),
        tap((films) => films.length > 0 && this.#keep(name, films)),
      );
    });
  }

  /** The cache holds at most one list per known genre plus the top-rated list, however many genres the catalog has. */
  #keep(name: string, films: readonly ListedFilm[]): void {
    this.#kept.delete(name);
    this.#kept.set(name, { films, untilMs: this.clock.monotonicMs() + LIST_TTL_MS });
    if (this.#kept.size > GENRES.length + 1) this.#kept.delete(this.#kept.keys().next().value!);
  }
}
