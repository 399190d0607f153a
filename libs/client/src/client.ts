/** Maps the client's methods to the routes of the API. */
import type { AddFavorite, Bookmark, BookmarksPage, Favorite, FavoritesPage, Rating, RatingsPage } from './api-types.js';
import type { CallOptions } from './call-options.js';
import { type Ask, makeAsk } from './calls.js';
import { checkBody, checkGateways, checkHeaders, checkId, checkNumber, checkPath, checkPosition, checkToken } from './check.js';
import { type ClientError, mistake } from './client-error.js';
import { conditionalReads } from './conditional-reads.js';
import { isSameList } from './core/followed-list.js';
import type { Cancel } from './core/index.js';
import { type Asked, type CallEnvironment, SLOW_MS } from './flight.js';
import { type Following, makeFollow } from './follow.js';
import { gatewayTimes } from './gateway-times.js';
import type { AllOptions, Client, ClientOptions, Favorites, Marks, Query } from './interfaces.js';
import { batchOf } from './list-writes.js';
import type { ClientPorts } from './ports.js';
import { openSession } from './session.js';
import { openStatusBoard } from './status-board.js';

/** A client, and the parts of it that the offline queue builds on. */
export interface ClientParts extends CallEnvironment, Following {
  readonly client: Client;
  readonly ask: Ask;
}

const DEADLINE_MS = 10_000;
const PAGE_MAX = 500;
/** Maximum number of times that `all` reads a list that keeps changing. */
const READINGS_MAX = 4;
/** Maximum number of ids in one URL. Some proxies reject URLs longer than 8 kB. */
const IDS_MAX = 50;
/** How long to wait for one gateway to export or erase a user, which involves every list. */
const ACCOUNT_MS = 6_000;

/** @throws ClientError if an option is invalid */
export function clientOver(options: ClientOptions, portsOf: (urls: readonly string[]) => ClientPorts): ClientParts {
  const regionOf = checkGateways(options.gateways, options.region);
  const user = checkId(options.user, 'user');
  checkToken(options.token);
  const { device, deadlineMs = DEADLINE_MS } = options;
  const ports = portsOf([...regionOf.keys()]);
  const board = openStatusBoard(regionOf, ports.clock, ports.random());
  const session = openSession(ports.storage, `triptych.session.${user}`);
  const times = gatewayTimes(ports.clock);
  const running = new Set<Cancel>();
  const userPath = `/v1/users/${user}`;
  const listPath = `${userPath}/favorites`;
  const environment = { listPath, device, ports, http: conditionalReads(ports.http), board, session, times, deadlineMs, running };
  const ask = makeAsk(environment);

  /**
   * This is async so that an invalid argument causes a rejection, like every other error.
   * @param names the options that are query parameters
   */
  const read = async (path: string, options: object = {}, names = ''): Promise<any> =>
    ask({ method: 'GET', path: withQuery(path, options as Query, names.split(' ')) }, options);
  const readIfThere = async (list: string, film: string, options?: AllOptions): Promise<any> =>
    read(pathOf(list, film), options, 'include').catch((error: ClientError) => {
      if (error.code !== 'ITEM_NOT_FOUND') throw error;
      return null;
    });
  const readMany =
    (path: string) =>
    async (films: readonly string[], options?: AllOptions): Promise<any[]> => {
      const ids = checkIds(films);
      const found: unknown[] = [];
      while (ids.length > 0)
        found.push(...(await read(path, { ...options, ids: ids.splice(0, IDS_MAX).join() }, 'ids include')).items);
      return found;
    };

  const marks = <Mark, Page>(path: string, field: string, min: number, max: number): Marks<Mark, Page> => ({
    async set(film, value, options) {
      checkNumber(value, field, min, max);
      return ask({ method: 'PUT', path: pathOf(path, film), body: { [field]: value } }, options);
    },
    get: (film, options) => readIfThere(path, film, options),
    getMany: readMany(path),
    remove: async (film, options) => ask({ method: 'DELETE', path: pathOf(path, film) }, options),
    list: (options) => read(path, options, 'limit cursor sort order include'),
  });

  /** A film that moves to a later page during the read gets its later position. One that moves to an earlier page is missed. */
  const readPages = async (
    options?: AllOptions,
  ): Promise<{ readonly items: readonly Favorite[]; readonly pageCount: number }> => {
    const films = new Map<string, Favorite>();
    let cursor: string | null = null;
    let pageCount = 0;
    do {
      const page: FavoritesPage = await read(listPath, { ...options, limit: PAGE_MAX, cursor }, 'limit cursor include');
      page.items.forEach((favorite) => {
        films.delete(favorite.filmId);
        films.set(favorite.filmId, favorite);
      });
      cursor = page.nextCursor;
      pageCount++;
    } while (cursor);
    return { items: [...films.values()], pageCount };
  };
  const all: Favorites['all'] = async (options) => {
    let { items, pageCount } = await readPages(options);
    for (let readings = 1; pageCount > 1 && readings < READINGS_MAX; readings++) {
      const before = items;
      ({ items, pageCount } = await readPages(options));
      if (isSameList(before, items)) break;
    }
    return items;
  };

  const { follow, written } = makeFollow(environment, all);

  const write = async (method: Asked['method'], film: string, options?: CallOptions, body?: AddFavorite): Promise<any> => {
    // A batch cannot hold a position.
    const result = await ask(
      { method, path: pathOf(listPath, film), body, filmId: body && body.position ? undefined : film },
      options,
    );
    written(film, !!body);
    return result;
  };
  const writeAll = async (body: object, options?: CallOptions): Promise<any> => {
    const result = await ask(batchOf(listPath, body), options);
    // No film is awaited on the stream, but a poll that is in progress is now out of date.
    written('', false);
    return result;
  };
  const getMany = readMany(listPath);
  // `?ids=` also finds a film named `events`, whose own path is the event stream.
  const get: Favorites['get'] = async (film, options) => (await getMany([film], options))[0] || null;

  const client: Client = {
    favorites: {
      async add(film, options = {}) {
        const { position } = options;
        if (position !== undefined) checkPosition(position);
        return write('PUT', film, options, { position, device });
      },
      remove: async (film, options) => void (await write('DELETE', film, options)),
      async move(film, position, options) {
        checkPosition(position);
        return write('PATCH', film, options, { position });
      },
      batch: async ({ add = [], remove = [] }, options) =>
        (await writeAll({ add: checkIds(add), remove: checkIds(remove), device }, options)).results,
      clear: async (options) => (await writeAll({ clear: true }, options)).removed,
      has: async (film, options) => !!(await get(film, options)),
      get,
      getMany,
      list: (options) => read(listPath, options, 'limit cursor genre device sort order include'),
      all,
      follow,
    },
    bookmarks: marks<Bookmark, BookmarksPage>(`${userPath}/bookmarks`, 'secondsWatched', 0, 86_400),
    ratings: marks<Rating, RatingsPage>(`${userPath}/ratings`, 'stars', 1, 5),
    films: {
      get: (film, options) => readIfThere('/v1/films', film, options),
      getMany: readMany('/v1/films'),
      list: (options) => read('/v1/films', options, 'limit cursor genre'),
      search: async (search, options) =>
        search ? (await read('/v1/films', { ...options, search }, 'search limit genre')).items : [],
      genres: async (options) => (await read('/v1/genres', options)).items,
      similar: async (film, options) => read(`${pathOf('/v1/films', film)}/similar`, options, 'limit'),
      favoritesCount: async (film, options) => read(`${pathOf('/v1/films', film)}/favorites-count`, options),
    },
    home: (options) => read(`${userPath}/home`, options, 'rows columns'),
    continueWatching: (options) => read(`${userPath}/continue-watching`, options, 'limit'),
    exportUser: (options) => ask({ method: 'GET', path: `${userPath}/export`, patienceMs: ACCOUNT_MS }, options),
    eraseUser: (options) => ask({ method: 'POST', path: `${userPath}/erase`, patienceMs: ACCOUNT_MS }, options),
    async request(method, path, { query = {}, body, headers = {}, idempotent = !/^P[OA]/.test(method), ...options } = {}) {
      if (!/^(GET|POST|PUT|PATCH|DELETE)$/.test(method)) throw mistake(`${method} is not GET, POST, PUT, PATCH or DELETE`);
      const checked = {
        path: withQuery(checkPath(path), query),
        body: checkBody(body, method),
        headers: checkHeaders(headers, method),
      };
      return ask({ ...checked, method, redirect: 'manual', patienceMs: SLOW_MS, isOnce: !idempotent }, options);
    },
    get status() {
      return board.status();
    },
    onStatus: (listener) => board.listen(listener),
    close() {
      // Abort the newest first, because ending a write would start the next queued one.
      [...running].reverse().forEach((end) => end());
    },
  };
  return { ...environment, client, ask, follow, written };
}

const withQuery = (path: string, query: Query, names = Object.keys(query)): string =>
  names
    .filter((name) => query[name] !== undefined && query[name] !== null)
    .reduce(
      (url, name) => `${url}${/\?/.test(url) ? '&' : '?'}${encodeURIComponent(name)}=${encodeURIComponent(query[name]!)}`,
      path,
    );

const checkIds = (films: readonly string[]): string[] => films.map((film) => checkId(film, 'film'));

const pathOf = (list: string, film: unknown): string => `${list}/${checkId(film, 'film')}`;
