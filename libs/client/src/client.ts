/** Maps the client's methods to the routes of the API. */
import type { Bookmark, BookmarksPage, Rating, RatingsPage } from './api-types.js';
import { type Ask, makeAsk } from './calls.js';
import { checkBody, checkGateways, checkHeaders, checkId, checkListName, checkNumber, checkPath, checkToken } from './check.js';
import { type ClientError, mistake } from './client-error.js';
import { conditionalReads } from './conditional-reads.js';
import type { Cancel } from './core/index.js';
import { type CallEnvironment, SLOW_MS } from './flight.js';
import { gatewayTimes } from './gateway-times.js';
import type { AllOptions, Client, ClientOptions, Marks, Query } from './interfaces.js';
import { type OpenList, openList } from './open-list.js';
import type { ClientPorts } from './ports.js';
import { type Read, readMany, withQuery } from './reads.js';
import { openSession } from './session.js';
import { openStatusBoard } from './status-board.js';

/** A client, and the parts of it that the offline queue builds on. */
export interface ClientParts extends CallEnvironment {
  readonly client: Client;
  readonly ask: Ask;
  readonly userPath: string;
  /** Returns the favorites or a declared list. */
  readonly listOf: (name: string) => OpenList;
}

const DEADLINE_MS = 10_000;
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
  const lists = new Map<string, OpenList>();
  const environment = { device, ports, http: conditionalReads(ports.http), board, session, times, deadlineMs, running };
  const ask = makeAsk(environment, lists);

  /** This is async so that an invalid argument causes a rejection, like every other error. */
  const read: Read = async (path, options = {}, names = '') =>
    ask({ method: 'GET', path: withQuery(path, options as Query, names.split(' ')) }, options);
  const readIfThere = async (list: string, film: string, options?: AllOptions): Promise<any> =>
    read(pathOf(list, film), options, 'include').catch((error: ClientError) => {
      if (error.code !== 'ITEM_NOT_FOUND') throw error;
      return null;
    });

  const marks = <Mark, Page>(path: string, field: string, min: number, max: number): Marks<Mark, Page> => ({
    async set(film, value, options) {
      checkNumber(value, field, min, max);
      return ask({ method: 'PUT', path: pathOf(path, film), body: { [field]: value } }, options);
    },
    get: (film, options) => readIfThere(path, film, options),
    getMany: readMany(read, path),
    remove: async (film, options) => ask({ method: 'DELETE', path: pathOf(path, film) }, options),
    list: (options) => read(path, options, 'limit cursor sort order include'),
  });

  const listOf: ClientParts['listOf'] = (name) => {
    if (!lists.has(name)) {
      session.track(name);
      lists.set(name, openList(environment, ask, read, `${userPath}/${name}`, name === 'favorites'));
    }
    return lists.get(name)!;
  };

  const client: Client = {
    favorites: listOf('favorites').methods,
    list(name) {
      const { methods } = listOf(checkListName(name));
      return { ...methods, set: (item, value, options) => methods.add(item, { ...options, value }) };
    },
    bookmarks: marks<Bookmark, BookmarksPage>(`${userPath}/bookmarks`, 'secondsWatched', 0, 86_400),
    ratings: marks<Rating, RatingsPage>(`${userPath}/ratings`, 'stars', 1, 5),
    films: {
      get: (film, options) => readIfThere('/v1/films', film, options),
      getMany: readMany(read, '/v1/films'),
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
  return { ...environment, client, ask, userPath, listOf };
}

const pathOf = (list: string, film: unknown): string => `${list}/${checkId(film, 'film')}`;
