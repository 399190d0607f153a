/**
 * Keeps the film index in sync with the catalog. The catalog is read in small pages with pauses, so that requests are not
 * delayed. After that, the reader periodically checks for changes with one small read, and reloads the whole catalog if it has
 * changed.
 */
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  ignoreElements,
  last,
  map,
  type Observable,
  of,
  ReplaySubject,
  take,
  tap,
} from 'rxjs';
import { pause, withDeadline } from '@app/circuit';
import { serviceContext, TriptychError } from '@app/contracts';
import { type Film, genreSlug } from '@app/films';
import type { SessionMemory } from '@app/list-store';
import type { FilmsService, PageReply, PageRequest } from '@app/services';
import type { Clock } from '@app/time';
import { FilmIndex } from './film-index.js';
import { genreMeant } from './genre-names.js';

const PAGE_FILMS = 100;
const PAGE_PAUSE_MS = 5;
const PAGE_TIMEOUT_MS = 2_000;
/**
 * The check interval after a change. It is short because the catalog is probably still being loaded. The interval doubles after
 * each check that finds no change.
 */
const CHECK_MIN_MS = 1_000;
const CHECK_MAX_MS = 30_000;
/**
 * Maximum interval if the films service returns no `seen` (the version of the catalog). Every check must then read the whole
 * catalog.
 */
const REREAD_MAX_MS = 600_000;

interface Checked {
  /** The `seen` of the last catalog read, or null if that read failed. */
  readonly seen: Uint8Array | null;
  readonly nextCheckMs: number;
}

export class CatalogReader {
  readonly #read$ = new ReplaySubject<FilmIndex>(1);
  #isRead = false;

  constructor(
    private readonly films: Pick<FilmsService, 'page'>,
    private readonly clock: Clock,
    private readonly memory?: Pick<SessionMemory, 'isSameState'>,
    readonly index: FilmIndex = new FilmIndex(),
  ) {}

  /** Keeps the index in sync until unsubscribed, and never completes or fails. Subscribe once, when the process starts. */
  readonly following$: Observable<never> = defer(() => this.#check({ seen: null, nextCheckMs: CHECK_MIN_MS })).pipe(
    expand((before) => pause(this.clock, before.nextCheckMs).pipe(concatMap(() => this.#check(before)))),
    ignoreElements(),
  );

  /**
   * Resolves `text` to a genre id. Unknown names are accepted if the catalog has not been read yet or has no genres.
   * @throws REQUEST_INVALID for an unknown genre; the message lists the known ones
   */
  genreIdOf(text: string): string {
    const genres = this.index.genres();
    const meant = genreMeant(text, genres);
    if (meant !== null) return meant.id;
    if (!this.#isRead || genres.length === 0) return genreSlug(text);
    throw new TriptychError('REQUEST_INVALID', `genre: unknown; known: ${genres.map(({ name }) => name).join(', ')}`);
  }

  /** Emits the index once the catalog has been read. Errors: DEADLINE_EXCEEDED. */
  whenRead(deadlineMs: number): Observable<FilmIndex> {
    return this.#read$.pipe(take(1), withDeadline(this.clock, deadlineMs));
  }

  #check({ seen: before, nextCheckMs }: Checked): Observable<Checked> {
    return this.#page({ limit: 1 }).pipe(
      concatMap(({ seen }) => {
        const isTold = seen.length > 0;
        const isSame =
          isTold && before !== null && (Buffer.compare(seen, before) === 0 || this.memory?.isSameState?.(seen, before) === true);
        return (isSame ? of(false) : this.#readAll()).pipe(
          map((hasChanged) => ({
            seen,
            nextCheckMs:
              hasChanged || this.index.size === 0
                ? CHECK_MIN_MS
                : Math.min(2 * nextCheckMs, isTold ? CHECK_MAX_MS : REREAD_MAX_MS),
          })),
        );
      }),
      catchError(() => of({ seen: null, nextCheckMs: CHECK_MIN_MS })),
    );
  }

  /** Emits whether anything has changed. */
  #readAll(): Observable<boolean> {
    return defer(() => {
      let hasChanged = false;
      this.index.beginReading();
      return this.#page({ limit: PAGE_FILMS }).pipe(
        expand(({ next }) =>
          next === null
            ? EMPTY
            : pause(this.clock, PAGE_PAUSE_MS).pipe(concatMap(() => this.#page({ limit: PAGE_FILMS, after: next }))),
        ),
        tap(({ items }) => {
          for (const film of items) hasChanged = this.index.put(film) || hasChanged;
        }),
        last(),
        map(() => this.index.endReading() || hasChanged),
        tap(() => {
          this.#isRead = true;
          this.#read$.next(this.index);
        }),
      );
    });
  }

  #page(request: PageRequest): Observable<PageReply<Film>> {
    return defer(() =>
      this.films.page(
        { level: 'QUORUM', fallback: 'ONE', ...request },
        serviceContext('catalog-reader', this.clock.monotonicMs() + PAGE_TIMEOUT_MS),
      ),
    );
  }
}
