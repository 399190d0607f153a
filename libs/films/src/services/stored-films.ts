/**
 * The films service over the store's catalog. The films are in memory (`StoredCatalog` in @app/films), and each call makes one small
 * read at its consistency level to learn whether they are current. At ONE, a call does not wait for the changes that it discovers.
 *
 * Replies have an empty `seen`, because sessions do not cover the catalog.
 */
import { concatMap, defer, forkJoin, map, type Observable, of } from 'rxjs';
import { withDeadline } from '@app/circuit';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import {
  ALL_FILMS,
  byOrder,
  decodeFilm,
  type Film,
  type FilmCollection,
  firstWhere,
  genreSlug,
  shardOf,
  StoredCatalog,
} from '../index.js';
import type { HintingStore, ListStore } from '@app/list-store';
import type { Clock } from '@app/time';
import type { FilmsLookup, FilmsPageRequest, FilmsService } from './films-service.js';
import {
  type ConsistencyOptions,
  LOOKUP_MAX,
  type LookupReply,
  PAGE_MAX,
  type PageEnd,
  type PageReply,
  type PageRequest,
  type ReplyMetadata,
} from '@app/services';

type Page = Omit<PageReply<Film>, keyof ReplyMetadata>;

const NOTHING_SEEN = new Uint8Array(0);
const catalogs = new WeakMap<object, StoredCatalog>();

/** Returns the catalog of a service that `storedFilms` created, so that other readers can share it. */
export const storedCatalogOf = (films: object): StoredCatalog | undefined => catalogs.get(films);

/** @param clock the store's clock. Default: the system clock. */
export function storedFilms(listStore: HintingStore<'list' | 'get'>, clock?: Clock): FilmsService {
  const catalog = new StoredCatalog(listStore, { clock });

  const read = <T>(
    { level, fallback }: ConsistencyOptions,
    context: CallContext,
    replyOf: (films: FilmCollection) => T,
  ): Observable<T & ReplyMetadata> =>
    catalog.check({ level, fallback }, context).pipe(
      concatMap(({ achieved, isBehind }) => {
        const { latest } = catalog;
        const mustWait = latest === null || (isBehind && achieved.level !== 'ONE');
        if (!mustWait) catalog.refreshIfDue(isBehind ? 0 : undefined);
        const films$ = mustWait ? catalog.refresh().pipe(withDeadline(catalog.clock, context.deadlineMs)) : of(latest);
        return films$.pipe(
          map((films) => {
            // The stamps can have a quorum while a row of films has none.
            const weaker = achieved.level === 'ONE' ? undefined : catalog.fellBackTo;
            if (weaker !== undefined && fallback !== 'ONE')
              throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'a part of the catalog could not be read from a quorum');
            return { achieved: weaker ?? achieved, seen: NOTHING_SEEN, ...replyOf(films) };
          }),
        );
      }),
    );

  const service: FilmsService = {
    lookup: (request, context) =>
      defer(() => {
        const { films: ids } = request;
        if (ids.length < 1 || ids.length > LOOKUP_MAX || new Set(ids).size < ids.length)
          throw new TriptychError('REQUEST_INVALID', `a lookup must have 1 to ${LOOKUP_MAX} distinct films`);
        if (catalog.latest === null) return lookUpInRows(listStore, request, context);
        return read(request, context, (films) => ({ found: ids.map((id) => films.film(id)) }));
      }),
    page: (request, context) =>
      defer(() => {
        checkPage(request);
        const genre = request.genre === undefined ? undefined : genreSlug(request.genre);
        return read(request, context, (films) => ({
          ...pageOfCatalog(films, { ...request, genre }),
          total: films.entries(genre).length,
          version: films.version,
        }));
      }),
    topRated: (request, context) =>
      defer(() => {
        checkPage(request);
        return read(request, context, (films) => pageOfRanking(films.topRated(), request));
      }),
  };
  catalogs.set(service, catalog);
  return service;
}

/** Serves lookups until the catalog is in memory, so that a few films never cost a read of all of them. */
function lookUpInRows(
  store: Pick<ListStore, 'get'>,
  { films, level, fallback }: FilmsLookup,
  context: CallContext,
): Observable<LookupReply<Film>> {
  const rows: (readonly [RowKey, readonly string[]])[] = [...Map.groupBy(films, shardOf), [ALL_FILMS, films]];
  return forkJoin(rows.map(([row, items]) => store.get({ ...row, level, fallback, items }, context))).pipe(
    map((replies) => {
      const found = new Map<string, Film | undefined>();
      for (const item of replies.flatMap(({ items }) => items))
        if (item !== null) found.set(item.item, found.get(item.item) ?? decodeFilm(item.value)?.film);
      const { achieved } = replies.find((reply) => reply.achieved.fallback) ?? replies[0]!;
      return { achieved, seen: NOTHING_SEEN, found: films.map((id) => found.get(id) ?? null) };
    }),
  );
}

function pageOfCatalog(films: FilmCollection, { genre, ...request }: FilmsPageRequest): Page {
  const entries = films.entries(genre);
  const startAfter = (end: PageEnd): number => {
    const order = numberIn(end) ?? films.entry(end.item)?.order ?? lostPlace();
    return firstWhere(entries, (entry) => byOrder(entry, { id: end.item, order }) > 0);
  };
  return pageOf(
    entries,
    request,
    startAfter,
    ({ film }) => film,
    ({ id, order }) => ({ position: `#${order}`, item: id }),
  );
}

function pageOfRanking(films: readonly Film[], request: PageRequest): Page {
  const startAfter = (end: PageEnd): number => films.findIndex(({ id }) => id === end.item) + 1 || (numberIn(end) ?? lostPlace());
  return pageOf(
    films,
    request,
    startAfter,
    (film) => film,
    ({ id }, at) => ({ position: `#${at}`, item: id }),
  );
}

function pageOf<T>(
  list: readonly T[],
  { limit, after, fromEnd }: PageRequest,
  startAfter: (end: PageEnd) => number,
  filmOf: (member: T) => Film,
  endOf: (member: T, at: number) => PageEnd,
): Page {
  if (fromEnd) return { items: list.slice(-limit).map(filmOf).reverse(), next: null, hasEarlier: list.length > limit };
  const start = after === undefined ? 0 : startAfter(after);
  const last = start + limit - 1;
  return { items: list.slice(start, last + 1).map(filmOf), next: last + 1 < list.length ? endOf(list[last]!, last) : null };
}

/**
 * Returns undefined for the position of an earlier release, and for a film in the legacy row, whose negative order changes when
 * an earlier film is removed. Such a page continues after its last film, if that film still exists.
 */
const numberIn = ({ position }: PageEnd): number | undefined => (/^#\d+$/.test(position) ? Number(position.slice(1)) : undefined);

function lostPlace(): never {
  throw new TriptychError('CURSOR_INVALID', 'the last film of the previous page has been removed; start again without a cursor');
}

function checkPage({ limit, after, fromEnd }: PageRequest): void {
  if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_MAX)
    throw new TriptychError('REQUEST_INVALID', `limit must be from 1 to ${PAGE_MAX}, not ${limit}`, { max: PAGE_MAX });
  if (fromEnd && after !== undefined) throw new TriptychError('REQUEST_INVALID', 'fromEnd cannot be combined with after');
}
