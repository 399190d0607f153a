/**
 * Keeps the gateway's copy of the catalog and its search index current, whether the films service is built in or hosted.
 * Titles are indexed in short slices, so that requests are not delayed.
 */
import { concatMap, defer, EMPTY, expand, ignoreElements, last, map, type Observable, of, ReplaySubject, take, tap } from 'rxjs';
import { inCallerContext } from '@app/caller-context';
import { pause, withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import { type FilmCollection, type FollowedCatalog, genreKey, genreSlug, type KnownGenre } from '../index.js';
import type { Clock } from '@app/time';
import { FilmIndex } from './film-index.js';
import { genreMeant } from './genre-names.js';

/** Catalog data is used without a call, and without being flagged as degraded, until it is this old. */
export const CATALOG_AGE_MAX_MS = 60_000;
/** The work in one slice. Indexing or removing a title costs as much as comparing about 50 unchanged films. */
const SLICE = { cost: 25_000, costOfTitle: 50, pauseMs: 1 };
/** An error message lists at most this many genres. */
const GENRES_NAMED_MAX = 30;

export class CatalogReader {
  readonly index = new FilmIndex();
  readonly #read$ = new ReplaySubject<FilmCollection>(1);
  readonly #indexed$ = new ReplaySubject<FilmIndex>(1);
  #indexedVersion: string | null = null;
  #checkedAtMs = -Infinity;
  #hasFailed = false;

  constructor(
    readonly source: FollowedCatalog,
    private readonly clock: Clock,
  ) {}

  /** Follows the catalog until unsubscribed, and never completes or fails. Subscribe once, when the process starts. */
  readonly following$: Observable<never> = defer(() => this.source.follow(() => this.#check())).pipe(
    concatMap(() => {
      const films = this.source.latest!;
      return films.version === this.#indexedVersion ? EMPTY : this.#index(films);
    }),
    ignoreElements(),
  );

  /** @internal The time since the last successful check, or Infinity. */
  get ageMs(): number {
    return this.clock.monotonicMs() - this.#checkedAtMs;
  }

  /** The catalog, or null if no check has succeeded for CATALOG_AGE_MAX_MS. */
  get fresh(): FilmCollection | null {
    return this.ageMs < CATALOG_AGE_MAX_MS ? this.source.latest : null;
  }

  /** Whether every attempt to read the catalog so far has failed. */
  get isUnreadable(): boolean {
    return this.#hasFailed && this.source.latest === null;
  }

  /**
   * Resolves `text` to a genre id. Unknown names are accepted if the catalog has not been read yet or has no genres.
   * @throws REQUEST_INVALID for an unknown genre; the message lists the largest known ones
   */
  genreIdOf(text: string): string {
    return this.#genreOf(text)?.id ?? genreSlug(text);
  }

  /**
   * Resolves `text` to the key that favorites store. Spellings that differ in accents share an id, but not a key.
   * @throws like `genreIdOf`
   */
  genreKeyOf(text: string): string {
    const meant = this.#genreOf(text);
    if (meant === null) return genreKey(text);
    const isOtherSpelling = text !== meant.id && text !== meant.name && this.source.latest?.hasGenreNamed(text);
    return genreKey(isOtherSpelling ? text : meant.name);
  }

  #genreOf(text: string): KnownGenre | null {
    const genres = (this.#checkedAtMs > -Infinity && this.source.latest?.genres()) || [];
    const meant = genreMeant(text, genres);
    if (meant !== null || genres.length === 0) return meant;
    const names = genres.slice(0, GENRES_NAMED_MAX).map(({ name }) => name);
    if (genres.length > names.length) names.push(`and ${genres.length - names.length} more in /v1/genres`);
    throw new TriptychError('REQUEST_INVALID', `genre: unknown; known: ${names.join(', ')}`);
  }

  /** Emits the catalog once it has been read. Errors: DEADLINE_EXCEEDED. */
  films({ deadlineMs }: CallContext): Observable<FilmCollection> {
    return this.#read$.pipe(inCallerContext, take(1), withDeadline(this.clock, deadlineMs));
  }

  /** Emits the index once the whole catalog has been read and indexed. Errors: DEADLINE_EXCEEDED. */
  whenRead(deadlineMs: number): Observable<FilmIndex> {
    return this.#indexed$.pipe(inCallerContext, take(1), withDeadline(this.clock, deadlineMs));
  }

  #check(): Observable<void> {
    return this.source.refresh().pipe(
      tap({ error: () => (this.#hasFailed = true) }),
      map((films) => {
        this.#checkedAtMs = this.clock.monotonicMs();
        this.#read$.next(films);
      }),
    );
  }

  #index(films: FilmCollection): Observable<void> {
    const { version } = films;
    this.clock.activity?.note();
    const costs = this.#updateIndex(films);
    const slice = (): boolean => {
      for (let spent = 0; spent < SLICE.cost;) {
        const step = costs.next();
        if (step.done) return true;
        spent += step.value;
      }
      return false;
    };
    return defer(() => of(slice())).pipe(
      expand((isDone) => (isDone ? EMPTY : pause(this.clock, SLICE.pauseMs).pipe(map(slice)))),
      last(),
      map(() => {
        // If the catalog changed meanwhile, it may later return to `version`, which the index would then not match.
        this.#indexedVersion = films.version === version ? version : null;
        this.#indexed$.next(this.index);
      }),
    );
  }

  /** Yields the cost of each step. */
  *#updateIndex(films: FilmCollection): Generator<number, void> {
    const entries = films.entries();
    for (const id of this.index.ids()) {
      const isGone = films.entry(id) === undefined;
      if (isGone) this.index.remove(id);
      yield isGone ? SLICE.costOfTitle : 1;
    }
    for (const [order, { film }] of entries.entries()) yield this.index.put(film, order) ? SLICE.costOfTitle : 1;
  }
}
