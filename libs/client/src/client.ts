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
  /** URLs of the gateways, or of a load balancer. Each client chooses one and turns to the others when it fails. */
  readonly gateways: readonly string[];
  /** Id of the user whose lists these are. */
  readonly user: string;
  /** Name of this device, shown with the films it adds: `Living room TV`. */
  readonly device?: string;
  /** Returns the bearer token, or a promise of it. It is asked again when a gateway refuses the token. */
  readonly token?: TokenSource;
  /** For a whole call with all its attempts, ms. Default: 10,000. */
  readonly deadlineMs?: number;
  /** Keeps the session over a restart. Default: `localStorage` in browsers, nothing elsewhere. Null: nothing. */
  readonly storage?: ClientStorage | null;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: FetchLike;
}

export interface PageOptions extends CallOptions {
  /** Most items of a page, 1 to 500. Default: 50. */
  readonly limit?: number;
  /** `nextCursor` of the page before. */
  readonly cursor?: string | null;
}

export interface ItemsOptions extends PageOptions {
  /** Adds `film`, the data of each film. */
  readonly include?: 'film';
}

export interface ListOptions extends ItemsOptions {
  readonly genre?: string;
  /** Only films added by this device. */
  readonly device?: string;
}

export interface AddOptions extends CallOptions {
  /** Default: last; a film that is already in the list keeps its place. */
  readonly position?: AddFavorite['position'];
}

type AllOptions = CallOptions & Pick<ItemsOptions, 'include'>;

export interface Favorites {
  /** Adds a film. */
  add(film: string, options?: AddOptions): Promise<Favorite>;
  /** Removes a film; succeeds if it is not in the list. */
  remove(film: string, options?: CallOptions): Promise<void>;
  move(film: string, position: NonNullable<AddFavorite['position']>, options?: CallOptions): Promise<Favorite>;
  /** One page of the list. */
  list(options?: ListOptions): Promise<FavoritesPage>;
  /** The whole list. One of more than 500 films is read again until two readings agree, at most four times. */
  all(options?: AllOptions): Promise<readonly Favorite[]>;
  /**
   * Calls `listener` with the whole list, at first and after each change, whoever makes it.
   * @returns a function that ends this
   */
  follow(listener: ListListener, options?: FollowOptions): () => void;
}

/** Bookmarks or ratings: one value for each film. The last write wins. */
export interface Marks<Mark, Page> {
  /** @param value seconds watched, 0 to 86,400, or 1 to 5 stars */
  set(film: string, value: number, options?: CallOptions): Promise<Mark>;
  /** Null if the film has none. */
  get(film: string, options?: CallOptions): Promise<Mark | null>;
  remove(film: string, options?: CallOptions): Promise<void>;
  list(options?: ItemsOptions): Promise<Page>;
}

export interface Films {
  /** Null if the catalog has no such film. */
  get(film: string, options?: CallOptions): Promise<Film | null>;
  /** Those that the catalog has, in this order. */
  getMany(films: readonly string[], options?: CallOptions): Promise<readonly Film[]>;
  list(options?: PageOptions & { readonly genre?: string }): Promise<FilmsPage>;
  /** Finds films by title, the best match first. Typing errors are forgiven. */
  search(title: string, options?: CallOptions & { readonly limit?: number; readonly genre?: string }): Promise<readonly Film[]>;
  /** The genre with most films first. */
  genres(options?: CallOptions): Promise<readonly Genre[]>;
  similar(film: string, options?: CallOptions & { readonly limit?: number }): Promise<SimilarFilms>;
  /** In how many lists the film is. */
  favoritesCount(film: string, options?: CallOptions): Promise<FavoritesCount>;
}

export interface Client {
  readonly favorites: Favorites;
  /** How far the user has watched, in seconds. */
  readonly bookmarks: Marks<Bookmark, BookmarksPage>;
  /** 1 to 5 stars. */
  readonly ratings: Marks<Rating, RatingsPage>;
  readonly films: Films;
  /** Rows of films with bookmark, rating and favorite. Parts that failed are listed in `degraded`. */
  home(options?: CallOptions & { readonly rows?: number; readonly columns?: number }): Promise<HomePage>;
  /** Films that the user has started, latest first. */
  continueWatching(options?: CallOptions & { readonly limit?: number }): Promise<ContinueWatching>;
  /** What the client is doing now. */
  readonly status: ClientStatus;
  /**
   * Calls `listener` with the status at once, and whenever something happens.
   * @returns a function that ends this
   */
  onStatus(listener: StatusListener): () => void;
  /** Ends all calls and streams. */
  close(): void;
}

const DEADLINE_MS = 10_000;
const PAGE_MAX = 500;
/** Of a list that changes all the time. */
const READINGS_MAX = 4;
/** Ids in a URL. Some proxies refuse URLs of more than 8 kB. */
const IDS_MAX = 50;

/** @throws ClientError for options that cannot work */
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

  // Async, so that a mistake is a rejection, like every other error.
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

  /** While the pages are read a film can move to a later one, where it then counts, or to an earlier one, and is missed. */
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
      // The latest first: the end of a write would send the next one to that film.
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
