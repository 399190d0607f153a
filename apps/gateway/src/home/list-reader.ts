/**
 * Looks up films in one list of a user, for one request. Most lists are short, and reading a short list costs less than looking up a
 * page's films in it. That read can also begin before the films are known. Only a long list then needs a lookup.
 */
import { AsyncSubject, map, type Observable, of, Subscription, switchMap } from 'rxjs';
import type { FilmList } from '../services/stored-lists.js';
import type { RequestContext } from '@app/nest/request/request-context';

export class ListReader<Entry extends { readonly film: string }> {
  /** Emits all entries by film, or null if the list has not been read whole. */
  #whole$: Observable<ReadonlyMap<string, Entry> | null> = of(null);
  #reading = Subscription.EMPTY;

  constructor(
    private readonly list: FilmList<Entry>,
    private readonly user: string,
    private readonly context: RequestContext,
  ) {}

  /**
   * Starts reading the list at once. Call `cancel` when the request ends.
   * @param limit the length of the longest list that needs no lookup, from 1 to 500
   */
  readAhead(limit: number): void {
    const whole$ = (this.#whole$ = new AsyncSubject<ReadonlyMap<string, Entry> | null>());
    this.#reading = this.list
      .page({ user: this.user, limit }, this.context)
      .pipe(map(({ items, next }) => (next === null ? byFilm(items) : null)))
      .subscribe(whole$);
  }

  /** Emits the user's entries by film, for at least these films. Cold; errors are those of the list's client. */
  lookUp(films: readonly string[]): Observable<ReadonlyMap<string, Entry>> {
    const { list, user, context } = this;
    if (films.length === 0) return of(new Map());
    return this.#whole$.pipe(
      switchMap((whole) =>
        whole ? of(whole) : list.lookup({ user, films }, context).pipe(map(({ found }) => byFilm(found, films))),
      ),
    );
  }

  cancel(): void {
    this.#reading.unsubscribe();
  }
}

/** @param films the film of each entry, if the entries are the reply of a lookup */
function byFilm<Entry extends { readonly film: string }>(
  entries: readonly (Entry | null)[],
  films?: readonly string[],
): Map<string, Entry> {
  const found = new Map<string, Entry>();
  for (const [at, entry] of entries.entries()) if (entry !== null) found.set(films?.[at] ?? entry.film, entry);
  return found;
}
