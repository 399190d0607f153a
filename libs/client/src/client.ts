/** Maps the client's methods to the routes of the API. */
import type { Film, Genre } from './api-types.js';
import { type Ask, makeAsk } from './calls.js';
import { checkBody, checkGateways, checkHeaders, checkId, checkPath, checkToken } from './check.js';
import { mistake } from './client-error.js';
import { conditionalReads } from './conditional-reads.js';
import type { Cancel } from './core/index.js';
import { type CallEnvironment, SLOW_MS } from './flight.js';
import { bookmarksFollower } from './follow-bookmarks.js';
import { gatewayTimes } from './gateway-times.js';
import type { Client, ClientOptions, Query } from './interfaces.js';
import { listKey, shapeOf, splitKey } from './list-shape.js';
import { type OpenList, openList } from './open-list.js';
import type { ClientPorts } from './ports.js';
import { type Items, type Read, readMany, readOne, withQuery } from './reads.js';
import { openSession } from './session.js';
import { openStatusBoard } from './status-board.js';

/** A client, and the parts of it that the offline queue builds on. */
export interface ClientParts extends CallEnvironment {
  readonly client: Client;
  readonly ask: Ask;
  /** Returns any list, by its key. */
  readonly listOf: (key: string) => OpenList;
  /** Validates the arguments of `client.list`. */
  readonly keyOf: (...list: Parameters<Client['list']>) => string;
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

  const listOf: ClientParts['listOf'] = (key) => {
    if (!lists.has(key)) {
      const [name, owner = user] = splitKey(key);
      session.track(key);
      lists.set(key, openList(environment, ask, read, `/v1/users/${owner}/${name}`, shapeOf(key)));
    }
    return lists.get(key)!;
  };
  const keyOf: ClientParts['keyOf'] = (name, options) => {
    // A missing id must not select the user's own list.
    const group = options === undefined ? user : checkId(Object(options).group, 'group');
    return listKey(name, group === user ? undefined : group);
  };

  /** The gateway decides what the entries of a list are, and `Client` declares it. */
  const methodsOf = <Typed>(key: string): Typed => listOf(key).methods as Typed;

  const bookmarks = methodsOf<Client['bookmarks']>('bookmarks');

  const client: Client = {
    favorites: methodsOf('favorites'),
    bookmarks: { ...bookmarks, follow: bookmarksFollower(environment, (page) => bookmarks.list(page)) },
    ratings: methodsOf('ratings'),
    list: (name, options) => methodsOf(keyOf(name, options)),
    films: {
      get: readOne(read, '/v1/films'),
      getMany: readMany(read, '/v1/films'),
      list: (options) => read('/v1/films', options, 'limit cursor genre'),
      search: async (search, options) =>
        search ? (await read<Items<Film>>('/v1/films', { ...options, search }, 'search limit genre')).items : [],
      genres: async (options) => (await read<Items<Genre>>('/v1/genres', options)).items,
      similar: async (film, options) => read(`/v1/films/${checkId(film, 'film')}/similar`, options, 'limit'),
      favoritesCount: async (film, options) => read(`/v1/films/${checkId(film, 'film')}/favorites-count`, options),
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
  return { ...environment, client, ask, listOf, keyOf };
}
