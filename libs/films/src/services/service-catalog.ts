/**
 * The catalog of any films service, in memory. A refresh asks for one film, and reads all pages again if the reply's `version` has
 * changed. Without `version`, `seen` is compared instead. If the service returns neither, only reading all pages can reveal a change.
 */
import { crc32 } from 'node:zlib';
import { catchError, concatMap, defer, EMPTY, expand, from, map, type Observable, of, reduce, take, tap } from 'rxjs';
import { withDeadline } from '@app/circuit';
import { type CallContext, serviceContext } from '@app/contracts';
import {
  CATALOG_FILMS_MAX,
  CATALOG_PAGE_FILMS,
  type CatalogEntry,
  type Film,
  FilmCollection,
  FollowedCatalog,
  TOP_RATED_MAX,
} from '../index.js';
import type { SessionMemory } from '@app/list-store';
import type { Clock } from '@app/time';
import type { FilmsPage, FilmsService } from './films-service.js';
import { type PageRequest, readInPages } from '@app/services';
import { storedCatalogOf } from './stored-films.js';

const PAGE_TIMEOUT_MS = 2_000;
const LEVELS = { level: 'QUORUM', fallback: 'ONE' } as const;
/** The pause between complete reads of a service without a version. It grows with the catalog, to limit the service's load. */
const REREAD = { perPageMs: 1_000, minMs: 2_000, maxMs: 50_000 };
/** While a full catalog is being replaced, it has both the old and the new films. */
const FILMS_MAX = 2 * CATALOG_FILMS_MAX;

type Source = Pick<FilmsService, 'page' | 'topRated'>;
type Memory = Pick<SessionMemory, 'isSameState'>;

/** Returns the catalog of a films service. The built-in service shares the copy that it already has. */
export function catalogOf(films: Source, clock: Clock, memory?: Memory): FollowedCatalog {
  return storedCatalogOf(films) ?? new ServiceCatalog(films, clock, memory);
}

class ServiceCatalog extends FollowedCatalog {
  /** The reply that preceded the last complete read. */
  #readAt: Pick<FilmsPage, 'version' | 'seen'> | null = null;
  #rereadAtMs = -Infinity;

  constructor(
    private readonly films: Source,
    clock: Clock,
    private readonly memory?: Memory,
  ) {
    super(clock);
  }

  protected readChanges(): Observable<FilmCollection> {
    return this.#call((context) => this.films.page({ ...LEVELS, limit: 1 }, context)).pipe(
      concatMap((reply) => {
        const { latest } = this;
        if (latest !== null && this.#isUnchanged(reply)) return of(latest);
        return this.#readAll().pipe(
          tap(({ size }) => {
            const pauseMs = (size / CATALOG_PAGE_FILMS) * REREAD.perPageMs;
            this.#rereadAtMs = this.clock.monotonicMs() + Math.min(REREAD.maxMs, Math.max(REREAD.minMs, pauseMs));
            this.#readAt = reply;
          }),
        );
      }),
    );
  }

  #isUnchanged({ version, seen }: FilmsPage): boolean {
    const before = this.#readAt!;
    if (version !== undefined) return version === before.version;
    if (!seen?.length || !before.seen?.length) return this.clock.monotonicMs() < this.#rereadAtMs;
    return Buffer.compare(seen, before.seen) === 0 || this.memory?.isSameState?.(seen, before.seen) === true;
  }

  #readAll(): Observable<FilmCollection> {
    const page = (request: Pick<PageRequest, 'after'>): Observable<FilmsPage> =>
      this.#call((context) => this.films.page({ ...LEVELS, limit: CATALOG_PAGE_FILMS, ...request }, context));
    return readInPages(TOP_RATED_MAX, (request) =>
      this.#call((context) => this.films.topRated({ ...LEVELS, ...request }, context)),
    ).pipe(
      // Search must not depend on the service's ranking. Without one, the films are ranked by their ratings.
      catchError(() => of([])),
      concatMap((ranking) => {
        const films = new FilmCollection(ranking.length > 0 ? ranking : undefined);
        let count = 0;
        return page({}).pipe(
          expand(({ next, items }) => (next === null || count + items.length > FILMS_MAX ? EMPTY : page({ after: next }))),
          map(({ items }) => items.filter((film) => typeof film?.id === 'string').map((film) => this.#entryOf(film, count++))),
          tap((entries) => films.update(new Map(entries.map((entry) => [entry.id, entry])))),
          reduce(() => films, films),
        );
      }),
    );
  }

  /** Reuses the object of an unchanged film, so that the old and the new catalog share most of their memory. */
  #entryOf(film: Film, order: number): CatalogEntry {
    const json = JSON.stringify(film);
    const checksum = crc32(json, order);
    const known = this.latest?.entry(film.id);
    return known?.checksum === checksum ? known : { id: film.id, film, order, checksum, bytes: json.length };
  }

  /** An implementation may return a promise, and may ignore its deadline. */
  #call<T>(call: (context: CallContext) => Observable<T>): Observable<T> {
    return defer(() => {
      const deadlineMs = this.clock.monotonicMs() + PAGE_TIMEOUT_MS;
      return from(call(serviceContext('catalog-reader', deadlineMs))).pipe(take(1), withDeadline(this.clock, deadlineMs));
    });
  }
}
