/** The client's methods, and how they map to the routes of the API. */
import type {
  AddFavorite,
  Bookmark,
  BookmarksPage,
  ContinueWatching,
  Favorite,
  FavoritesCount,
  FavoritesPage,
  Film,
  FilmsPage,
  Genre,
  HomePage,
  Rating,
  RatingsPage,
  SimilarFilms,
} from './api-types.js';
import { type CallOptions, makeAsk } from './calls.js';
import { checkGateways, checkId, checkNumber, checkPosition, checkToken } from './check.js';
import type { ClientError } from './client-error.js';
import { isSameList } from './core/followed-list.js';
import type { Cancel } from './core/index.js';
import type { TokenSource } from './fetch-http.js';
import { type FollowOptions, type ListListener, makeFollow } from './follow.js';
import type { ClientStorage, FetchLike } from './platform.js';
import type { ClientPorts } from './ports.js';
import { openSession } from './session.js';
import type { ClientStatus, StatusListener } from './status.js';
import { openStatusBoard } from './status-board.js';

export interface ClientOptions {
  /** URLs of the gateways, or of a load balancer. Each client picks one, and fails over to the others. */
  readonly gateways: readonly string[];
  /** Id of the user who owns the lists. */
  readonly user: string;
  /** Name of this device, such as `Living room TV`. It is stored with each film that the device adds. */
  readonly device?: string;
  /** Returns the bearer token, or a promise of it. Called again when a gateway rejects the token. */
  readonly token?: TokenSource;
  /** Timeout of a whole call, including retries, in ms. Default: 10,000. */
  readonly deadlineMs?: number;
  /** Persists the session across restarts; null disables this. Default: `localStorage` in browsers, and null elsewhere. */
  readonly storage?: ClientStorage | null;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: FetchLike;
}

export interface PageOptions extends CallOptions {
  /** Maximum number of items per page, 1 to 500. Default: 50. */
  readonly limit?: number;
  /** The `nextCursor` of the previous page. */
  readonly cursor?: string | null;
}

export interface ItemsOptions extends PageOptions {
  /** Adds the film's details to each item, as `film`. */
  readonly include?: 'film';
}

export interface ListOptions extends ItemsOptions {
  readonly genre?: string;
  /** Returns only the films that were added from this device. */
  readonly device?: string;
}

export interface AddOptions extends CallOptions {
  /** By default, a new film is added at the end, and a film that is already in the list keeps its position. */
  readonly position?: AddFavorite['position'];
}

type AllOptions = CallOptions & Pick<ItemsOptions, 'include'>;

export interface Favorites {
  add(film: string, options?: AddOptions): Promise<Favorite>;
  /** Removes a film. Succeeds even if the film is not in the list. */
  remove(film: string, options?: CallOptions): Promise<void>;
  move(film: string, position: NonNullable<AddFavorite['position']>, options?: CallOptions): Promise<Favorite>;
  /** Returns one page of the list. */
  list(options?: ListOptions): Promise<FavoritesPage>;
  /** Returns the whole list. A list of more than 500 films is read up to four times, until two consecutive reads agree. */
  all(options?: AllOptions): Promise<readonly Favorite[]>;
  /**
   * Calls `listener` with the whole list, initially and after every change from any device.
   * @returns a function that unsubscribes
   */
  follow(listener: ListListener, options?: FollowOptions): () => void;
}

/** Bookmarks or ratings, with one value per film. The last write wins. */
export interface Marks<Mark, Page> {
  /** @param value for a bookmark, the seconds watched (0 to 86,400); for a rating, the stars (1 to 5) */
  set(film: string, value: number, options?: CallOptions): Promise<Mark>;
  /** Returns null if the film has no value. */
  get(film: string, options?: CallOptions): Promise<Mark | null>;
  remove(film: string, options?: CallOptions): Promise<void>;
  list(options?: ItemsOptions): Promise<Page>;
}

export interface Films {
  /** Returns null if the film is not in the catalog. */
  get(film: string, options?: CallOptions): Promise<Film | null>;
  /** Returns the films in the given order, omitting any that are not in the catalog. */
  getMany(films: readonly string[], options?: CallOptions): Promise<readonly Film[]>;
  list(options?: PageOptions & { readonly genre?: string }): Promise<FilmsPage>;
  /** Searches by title, tolerating typos. Returns the best match first. */
  search(title: string, options?: CallOptions & { readonly limit?: number; readonly genre?: string }): Promise<readonly Film[]>;
  /** Returns the genres, largest first. */
  genres(options?: CallOptions): Promise<readonly Genre[]>;
  similar(film: string, options?: CallOptions & { readonly limit?: number }): Promise<SimilarFilms>;
  /** Counts the lists that contain the film. */
  favoritesCount(film: string, options?: CallOptions): Promise<FavoritesCount>;
}

export interface Client {
  readonly favorites: Favorites;
  /** How far the user has watched, in seconds. */
  readonly bookmarks: Marks<Bookmark, BookmarksPage>;
  /** 1 to 5 stars. */
  readonly ratings: Marks<Rating, RatingsPage>;
  readonly films: Films;
  /** Returns rows of films, each with its bookmark, rating and favorite status. Parts that failed are listed in `degraded`. */
  home(options?: CallOptions & { readonly rows?: number; readonly columns?: number }): Promise<HomePage>;
  /** Returns the films that the user has started, most recent first. */
  continueWatching(options?: CallOptions & { readonly limit?: number }): Promise<ContinueWatching>;
  /** The current connection status. */
  readonly status: ClientStatus;
  /**
   * Calls `listener` with the status immediately, and again after every attempt and status change.
   * @returns a function that unsubscribes
   */
  onStatus(listener: StatusListener): () => void;
  /** Aborts all calls and closes all streams. */
  close(): void;
}

const DEADLINE_MS = 10_000;
const PAGE_MAX = 500;
/** Maximum number of times that `all` reads a list that keeps changing. */
const READINGS_MAX = 4;
/** Maximum number of ids in one URL. Some proxies reject URLs longer than 8 kB. */
const IDS_MAX = 50;

/** @throws ClientError if an option is invalid */
export function clientOver(options: ClientOptions, portsOf: (urls: readonly string[]) => ClientPorts): Client {
  const urls = checkGateways(options.gateways);
  const user = checkId(options.user, 'user');
  checkToken(options.token);
  const { device, deadlineMs = DEADLINE_MS } = options;
  const ports = portsOf(urls);
  const board = openStatusBoard(urls, ports.clock, ports.random());
  const session = openSession(ports.storage, `triptych.session.${user}`);
  const running = new Set<Cancel>();
  const ask = makeAsk({ ports, board, session, deadlineMs, running });
  const userPath = `/v1/users/${user}`;
  const listPath = `${userPath}/favorites`;

  // This is async so that an invalid argument causes a rejection, like every other error.
  const read = async (path: string, options: CallOptions, query: Query = {}): Promise<any> =>
    ask({ method: 'GET', path: path + queryOf(query) }, options);
  const readIfThere = (path: string, options: CallOptions): Promise<any> =>
    read(path, options).catch((error: ClientError) => {
      if (error.code !== 'ITEM_NOT_FOUND') throw error;
      return null;
    });

  const marks = <Mark, Page>(path: string, field: string, min: number, max: number): Marks<Mark, Page> => ({
    async set(film, value, options) {
      checkNumber(value, field, min, max);
      return ask({ method: 'PUT', path: pathOf(path, film), body: { [field]: value } }, options);
    },
    get: async (film, options = {}) => readIfThere(pathOf(path, film), options),
    remove: async (film, options) => ask({ method: 'DELETE', path: pathOf(path, film) }, options),
    list: ({ limit, cursor, include, ...options } = {}) => read(path, options, { limit, cursor, include }),
  });

  /** A film that moves to a later page during the read gets its later position. One that moves to an earlier page is missed. */
  const readPages = async ({
    include,
    ...options
  }: AllOptions): Promise<{ readonly items: readonly Favorite[]; readonly pageCount: number }> => {
    const films = new Map<string, Favorite>();
    let cursor: string | null = null;
    let pageCount = 0;
    do {
      const page: FavoritesPage = await read(listPath, options, { limit: PAGE_MAX, cursor, include });
      page.items.forEach((favorite) => {
        films.delete(favorite.filmId);
        films.set(favorite.filmId, favorite);
      });
      cursor = page.nextCursor;
      pageCount++;
    } while (cursor !== null);
    return { items: Array.from(films.values()), pageCount };
  };
  const all: Favorites['all'] = async (options = {}) => {
    let { items, pageCount } = await readPages(options);
    for (let readings = 1; pageCount > 1 && readings < READINGS_MAX; readings++) {
      const before = items;
      ({ items, pageCount } = await readPages(options));
      if (isSameList(before, items)) break;
    }
    return items;
  };

  const { follow, written } = makeFollow(listPath, ports, board, session, all, running);

  return {
    favorites: {
      async add(film, { position, ...options } = {}) {
        if (position !== undefined) checkPosition(position);
        const added = await ask({ method: 'PUT', path: pathOf(listPath, film), body: { position, device } }, options);
        written(film, true);
        return added;
      },
      async remove(film, options) {
        await ask({ method: 'DELETE', path: pathOf(listPath, film) }, options);
        written(film, false);
      },
      async move(film, position, options) {
        checkPosition(position);
        const moved = await ask({ method: 'PATCH', path: pathOf(listPath, film), body: { position } }, options);
        written(film, true);
        return moved;
      },
      list: ({ limit, cursor, genre, device: from, include, ...options } = {}) =>
        read(listPath, options, { limit, cursor, genre, device: from, include }),
      all,
      follow,
    },
    bookmarks: marks<Bookmark, BookmarksPage>(`${userPath}/bookmarks`, 'secondsWatched', 0, 86_400),
    ratings: marks<Rating, RatingsPage>(`${userPath}/ratings`, 'stars', 1, 5),
    films: {
      get: async (film, options = {}) => readIfThere(pathOf('/v1/films', film), options),
      async getMany(films, options = {}) {
        films.forEach((film) => checkId(film, 'film'));
        const found: Film[] = [];
        for (let at = 0; at < films.length; at += IDS_MAX) {
          found.push(...(await read('/v1/films', options, { ids: films.slice(at, at + IDS_MAX).join() })).items);
        }
        return found;
      },
      list: ({ limit, cursor, genre, ...options } = {}) => read('/v1/films', options, { limit, cursor, genre }),
      search: async (title, { limit, genre, ...options } = {}) =>
        title ? (await read('/v1/films', options, { search: title, limit, genre })).items : [],
      genres: async (options = {}) => (await read('/v1/genres', options)).items,
      similar: async (film, { limit, ...options } = {}) => read(`${pathOf('/v1/films', film)}/similar`, options, { limit }),
      favoritesCount: async (film, options = {}) => read(`${pathOf('/v1/films', film)}/favorites-count`, options),
    },
    home: ({ rows, columns, ...options } = {}) => read(`${userPath}/home`, options, { rows, columns }),
    continueWatching: ({ limit, ...options } = {}) => read(`${userPath}/continue-watching`, options, { limit }),
    get status() {
      return board.status();
    },
    onStatus: (listener) => board.listen(listener),
    close() {
      // Abort the newest first, because ending a write would start the next queued write to the same film.
      Array.from(running)
        .reverse()
        .forEach((end) => end());
    },
  };
}

type Query = Readonly<Record<string, string | number | null | undefined>>;

function queryOf(query: Query): string {
  const given = Object.keys(query).filter((name) => query[name] !== undefined && query[name] !== null);
  return given.map((name, index) => `${index === 0 ? '?' : '&'}${name}=${encodeURIComponent(query[name]!)}`).join('');
}

const pathOf = (list: string, film: unknown): string => `${list}/${checkId(film, 'film')}`;
