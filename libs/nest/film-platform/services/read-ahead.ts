/**
 * Looks up films in a user's list before it is known which films they are. Most lists are short, and the built-in engine reads a short
 * list faster than it looks up a page's films in it. The list is therefore read at once, and only a long list needs a lookup afterwards.
 */
import { AsyncSubject, catchError, forkJoin, map, type Observable, of, switchMap, tap } from 'rxjs';
import { deferThen } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import {
  type CallScope,
  type ClientCall,
  type LookupReply,
  type PageReply,
  type ScopedContext,
  waitsForEveryZone,
} from '@app/services';
import type { RequestContext } from '@app/nest/request/request-context';

interface FirstPage {
  readonly user: string;
  /** The length of the longest list that needs no lookup, from 1 to 500. */
  readonly limit: number;
}

/** The client of favorites, bookmarks or ratings. */
export interface FilmList<Entry> {
  readonly page: ClientCall<FirstPage, PageReply<Entry>>;
  readonly lookup: ClientCall<{ readonly user: string; readonly films: readonly string[] }, LookupReply<Entry>>;
}

export class ReadAhead {
  /**
   * @param tableOf returns the table of a list in the built-in engine. Any other list gets only lookups, because a page of it may be
   *   expensive, stale or not implemented.
   */
  constructor(private readonly tableOf: (list: FilmList<unknown>) => string | undefined) {}

  /**
   * Emits the user's entries by film, for at least the films that `films$` emits once. Cold; errors are those of the list's client.
   */
  lookUp<Entry extends { readonly film: string }>(
    list: FilmList<Entry>,
    { user, limit }: FirstPage,
    films$: Observable<readonly string[]>,
    context: RequestContext,
  ): Observable<ReadonlyMap<string, Entry>> {
    const lookUp = (films: readonly string[]): Observable<ReadonlyMap<string, Entry>> =>
      films.length === 0 ? of(new Map()) : list.lookup({ user, films }, context).pipe(map(({ found }) => byFilm(found, films)));
    const table = this.tableOf(list);
    if (table === undefined) return films$.pipe(switchMap(lookUp));
    return deferThen(
      () => forkJoin([offered({ table, row: user }, context.scope, list.page({ user, limit }, context)), films$]),
      ([{ items, next }, films]) => (next === null ? of(byFilm(items)) : lookUp(films)),
    );
  }
}

/** Emits the first page of `row` that the request is reading ahead, whatever its limit. If there is none or it fails, uses `own$`. */
export function pageReadAhead<Entry>(
  row: RowKey,
  { scope }: ScopedContext,
  own$: Observable<PageReply<Entry>>,
): Observable<PageReply<Entry>> {
  const page$ = scope && (pagesOf(scope).get(keyOf(row)) as Observable<PageReply<Entry>> | undefined);
  return page$?.pipe(catchError(() => own$)) ?? own$;
}

/** Makes a read available to `pageReadAhead`, unless it is as slow as the slowest zone. */
function offered<Page>(row: RowKey, scope: CallScope, page$: Observable<Page>): Observable<Page> {
  if (waitsForEveryZone(scope.consistencyOf('read', row))) return page$;
  const reply$ = new AsyncSubject<Page>();
  pagesOf(scope).set(keyOf(row), reply$);
  return page$.pipe(
    tap({ next: (page) => reply$.next(page), error: (error) => reply$.error(error), complete: () => reply$.complete() }),
  );
}

const pagesOf = (scope: CallScope): Map<string, Observable<unknown>> => scope.valueFor(ReadAhead, () => new Map());
const keyOf = ({ table, row }: RowKey): string => `${table}/${row}`;

/** @param films the film of each entry, if the entries are the reply of a lookup */
function byFilm<Entry extends { readonly film: string }>(
  entries: readonly (Entry | null)[],
  films?: readonly string[],
): Map<string, Entry> {
  const found = new Map<string, Entry>();
  for (const [at, entry] of entries.entries()) if (entry !== null) found.set(films?.[at] ?? entry.film, entry);
  return found;
}
