/** Implements `RequestServices` as a facade: each method calls what a controller would inject, with the request's context. */
import { type Observable, of } from 'rxjs';
import { type Served, withDeadline } from '@app/circuit';
import { type RowKey, type ZoneId } from '@app/contracts';
import { type Film } from '@app/films';
import type { SessionToken } from '@app/list-store';
import {
  type Bookmark,
  BOOKMARKS,
  bookmarksDeclaration,
  favoritesDeclaration,
  favoritesRow,
  marksRow,
  RATINGS,
  ratingsDeclaration,
  rowsDeclaration,
} from '@app/films/services';
import {
  type Client,
  type ClientCall,
  type ConsistencyOptions,
  type PageReply,
  readInPages,
  type ServiceDeclaration,
} from '@app/services';
import { isInExperiment } from '@app/settings';
import { RequestContext } from '@app/nest/request/request-context';
import { RequestScope } from '@app/nest/request/request-scope';
import { fresh, mapReply, served } from '@app/nest/services/served';
import type { Log } from '@app/nest/tokens';
import type { FilmList } from '../services/stored-lists.js';
import type { BoundClient, LatestBookmarks, RequestServices, UserServices } from './request-services.js';
import { viewerOf } from '../services/known-rows.js';
import type { ServiceLayer } from '../services/service-layer.js';

/**
 * Binds the services to a request. In a direct request they get a separate scope, so that their calls are protected and do not
 * change the response headers.
 */
export function servicesFor(layer: ServiceLayer, context: RequestContext): BoundServices {
  const { scope, startMs } = context;
  if (!scope.isDirect) return new BoundServices(layer, context);
  const { levels, settings, isAbandoned } = scope.terms;
  const aside = new RequestContext(context, new RequestScope({ levels, settings, isAbandoned, session: scope.session }), startMs);
  return new BoundServices(layer, aside);
}

export class BoundServices implements RequestServices {
  readonly zone: ZoneId;

  constructor(
    readonly layer: ServiceLayer,
    readonly context: RequestContext,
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
    return new BoundServices(this.layer, this.context.by(share));
  }

  of<D extends ServiceDeclaration<unknown>>(declaration: D): BoundClient<Client<D>> {
    const calls = Object.entries(this.layer.registry.client(declaration) as Record<string, ClientCall<unknown, unknown>>);
    const bound = calls.map(([name, call]) => [name, (request: unknown) => call(request, this.context)]);
    return Object.fromEntries(bound) as BoundClient<Client<D>>;
  }

  film(film: string): Observable<Served<Film | null>> {
    return this.layer.films.film(film, this.context);
  }

  films(films: readonly string[]): Observable<readonly Served<Film | null>[]> {
    return this.layer.films.films(films, this.context);
  }

  topRated(limit: number): Observable<Served<readonly Film[]>> {
    return this.layer.films.topRated(limit, this.context);
  }

  filmsOfGenre(genre: string, limit = Infinity): Observable<Served<readonly Film[]>> {
    return this.layer.films.filmsOfGenre(genre, limit, this.context);
  }

  user(user: string): UserServices {
    return userServices(user, this.layer, this.context);
  }
}

function userServices(user: string, { registry, knownRows, ports }: ServiceLayer, context: RequestContext): UserServices {
  const favorites = registry.client(favoritesDeclaration);
  const bookmarks = registry.client(bookmarksDeclaration);
  const ratings = registry.client(ratingsDeclaration);
  const rows = registry.client(rowsDeclaration);

  const lookUp = <Entry, T>(list: FilmList<Entry>, films: readonly string[], show: (entry: Entry | null) => T): Observable<T[]> =>
    films.length === 0 ? of([]) : list.lookup({ user, films }, context).pipe(mapReply(({ found }) => found.map(show)));

  /** The call gets the whole request's deadline, because a part of the page with more time may share it. */
  const lookUpOne = <Entry, T>(list: FilmList<Entry>, film: string, show: (entry: Entry | null) => T): Observable<T> =>
    list.lookup({ user, films: [film] }, context.by(1)).pipe(
      mapReply(({ found }) => show(found[0] as Entry | null)),
      withDeadline(ports.clock, context.deadlineMs),
    );

  const read = <Entry>(list: FilmList<Entry>, row: RowKey, limit: number): Observable<Served<readonly Entry[]>> =>
    readInPages(limit, (page) => {
      const levels = page.after && levelsOfLaterPage(context.scope.consistencyOf('read', row));
      return list.page({ user, ...page, ...levels }, context);
    }).pipe(served);

  return {
    isInExperiment: (name) => isInExperiment(context.scope.terms.settings.experiments, name, user),
    isFavorite: (film) => lookUpOne(favorites, film, isPresent),
    bookmark: (film) => lookUpOne(bookmarks, film, fresh),
    rating: (film) => lookUpOne(ratings, film, fresh),
    areFavorites: (films) => lookUp(favorites, films, isPresent),
    bookmarksOf: (films) => lookUp(bookmarks, films, fresh),
    ratingsOf: (films) => lookUp(ratings, films, fresh),
    favorites: (limit) => read(favorites, favoritesRow(user), limit),
    bookmarks: (limit) => read(bookmarks, marksRow(BOOKMARKS, user), limit),
    ratings: (limit) => read(ratings, marksRow(RATINGS, user), limit),
    latestBookmarks: (limit) => bookmarks.page({ user, limit, fromEnd: true }, context).pipe(mapReply(latestOf)),
    rows(limit) {
      const request = { ...viewerOf(user, context), limit };
      return rows.rows(request, context).pipe(knownRows.orLastRows(request, context));
    },
    rowFilms(row, limit) {
      const request = { ...viewerOf(user, context), row, limit };
      return rows.films(request, context).pipe(knownRows.orLastFilms(request, context));
    },
  };
}

const isPresent = (entry: unknown): Served<boolean> => fresh(entry !== null);

/** A service that ignores `fromEnd` returns the first page. That page has the latest bookmarks only if it is the whole list. */
function latestOf({ items, next, hasEarlier }: PageReply<Bookmark>): Served<LatestBookmarks> {
  const isWhole = next === null && !hasEarlier;
  const isInOrder = isWhole || hasEarlier !== undefined;
  return fresh({ bookmarks: isInOrder ? items.toSorted(latestFirst) : [], hasEarlier: !isWhole });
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
