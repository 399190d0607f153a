/** The client's public interface: its options and methods. */
import type {
  AddFavorite,
  FavoriteResult,
  Bookmark,
  BookmarksPage,
  ContinueWatching,
  Erasure,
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
  UserExport,
} from './api-types.js';
import type { AddOptions, CallOptions, PageOptions, WriteOptions } from './call-options.js';
import type { List } from './list.js';
import type { TokenSource } from './token-holder.js';
import type { FollowOptions, ListListener } from './follow.js';
import type { ClientStorage, FetchLike } from './platform.js';
import type { ClientStatus, StatusListener } from './status.js';

/** The options of `createClient`, of which only `gateways` and `user` are required. */
export interface ClientOptions {
  /**
   * URLs of the gateways, or of a load balancer. Each client picks one, and fails over to the others. With several regions, give
   * the URLs by region, as in `{ us: [...], eu: [...] }`. In a browser, `'/'` means the page's origin.
   */
  readonly gateways: readonly string[] | Readonly<Record<string, readonly string[]>>;
  /** The key of `gateways` to use while that region is healthy. Default: the first. The others are tried in their order. */
  readonly region?: string;
  /** Id of the user who owns the lists. */
  readonly user: string;
  /** Name of this device, such as `Living room TV`. It is stored with each film that the device adds. */
  readonly device?: string;
  /** Returns the bearer token, or a promise of it. Called again when a gateway rejects the token, or after 5 s without one. */
  readonly token?: TokenSource;
  /**
   * Timeout of a whole call, including retries, in ms. Default: 10,000. It includes the wait for earlier writes to the same list,
   * and, in a browser, for one of the four calls that may be in flight.
   */
  readonly deadlineMs?: number;
  /** Persists the session across restarts; null disables this. Default: `localStorage` in browsers, and null elsewhere. */
  readonly storage?: ClientStorage | null;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: FetchLike;
}

/** Selects one page of a user's list, optionally with the details of each film. */
export interface ItemsOptions extends PageOptions {
  /** Adds the film's details to each item, as `film`. */
  readonly include?: 'film';
}

/** Selects one page of a user's list, sorted by position, date added or title. */
export interface SortOptions extends ItemsOptions {
  /** Default: `position`, the order of the list. */
  readonly sort?: 'position' | 'added' | 'title';
  /** Default: `asc`. */
  readonly order?: 'asc' | 'desc';
}

/** The options of `favorites.list`: paging, sorting, and filters by genre and device. */
export interface ListOptions extends SortOptions {
  readonly genre?: string;
  /** Returns only the films that were added from this device. */
  readonly device?: string;
}

export type AllOptions = CallOptions & Pick<ItemsOptions, 'include'>;

/** Up to 500 films in total. No film may be in both arrays. */
export interface BatchChanges {
  /** Appended in this order, after the removals. */
  readonly add?: readonly string[];
  readonly remove?: readonly string[];
}

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** The query, JSON body and headers of `client.request`, and whether the request is safe to repeat. */
export interface RequestOptions extends CallOptions {
  /** Query parameters. Null and undefined values are omitted. */
  readonly query?: Query;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether the client may repeat a request that may have been delivered. Default: true for GET, PUT and DELETE. */
  readonly idempotent?: boolean;
}

/** Reads, changes and follows the user's ordered list of favorite films, as `client.favorites`. */
export interface Favorites {
  add(film: string, options?: AddOptions): Promise<Favorite>;
  /** Removes a film. Succeeds even if the film is not in the list. */
  remove(film: string, options?: WriteOptions): Promise<void>;
  move(film: string, position: NonNullable<AddFavorite['position']>, options?: WriteOptions): Promise<Favorite>;
  /**
   * Adds and removes films in one request. Returns a result for each film, adds first. An attempt times out after 2.5 s. If the batch
   * fails with a retry token, the client retries it before the next write to the list. Once those retries have failed for three
   * calls, it abandons the batch, which may still take effect.
   */
  batch(changes: BatchChanges, options?: CallOptions): Promise<readonly FavoriteResult[]>;
  /** Removes every film, and returns their number. */
  clear(options?: CallOptions): Promise<number>;
  /** Returns whether the film is in the list. */
  has(film: string, options?: CallOptions): Promise<boolean>;
  /** Returns null if the film is not in the list. */
  get(film: string, options?: AllOptions): Promise<Favorite | null>;
  /** Returns the entries in the given order, omitting films that are not in the list. */
  getMany(films: readonly string[], options?: AllOptions): Promise<readonly Favorite[]>;
  /** Returns one page of the list. */
  list(options?: ListOptions): Promise<FavoritesPage>;
  /** Returns the whole list. A list of more than 500 films is read up to four times, until two consecutive reads agree. */
  all(options?: AllOptions): Promise<readonly Favorite[]>;
  /**
   * Calls `listener` with the whole list, initially and after every change from any device. The client reconnects if the stream is
   * silent for 25 s, or if one of its own writes does not appear within 3 s.
   * @returns a function that unsubscribes
   */
  follow(listener: ListListener, options?: FollowOptions): () => void;
}

/** Bookmarks or ratings, with one value per film. The last write wins. */
export interface Marks<Mark, Page> {
  /** @param value for a bookmark, the seconds watched (0 to 86,400); for a rating, the stars (1 to 5) */
  set(film: string, value: number, options?: WriteOptions): Promise<Mark>;
  /** Returns null if the film has no value. */
  get(film: string, options?: CallOptions): Promise<Mark | null>;
  /** Returns the values in the given order, omitting films that have none. */
  getMany(films: readonly string[], options?: AllOptions): Promise<readonly Mark[]>;
  remove(film: string, options?: WriteOptions): Promise<void>;
  list(options?: SortOptions): Promise<Page>;
}

/** How far the user has watched each film, in seconds, as `client.bookmarks`. */
export interface Bookmarks extends Marks<Bookmark, BookmarksPage> {
  /**
   * Calls `listener` with the 100 most recent bookmarks, latest first, initially and whenever they change. The client reads them every
   * 5 s while the page is visible. The offline client adds the queued bookmarks, and any others that the device has stored.
   * @returns a function that unsubscribes
   */
  follow(
    listener: (update: { readonly items: readonly Bookmark[] }) => void,
    options?: Omit<FollowOptions, 'include'>,
  ): () => void;
}

/** Reads and searches the film catalog, as `client.films`. */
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

/** One user's connection to the gateways, which keeps the session, retries and fails over. Failed calls reject with a `ClientError`. */
export interface Client {
  readonly favorites: Favorites;
  /**
   * Returns a list that the gateway declares with `defineList`. `Value` is the type of its values; omit it if the list has none.
   * For a shared list, pass the id of its `group`.
   * @throws ClientError if the name or the group is invalid
   */
  list<Value = undefined>(name: string, options?: { readonly group: string }): List<Value>;
  /** How far the user has watched, in seconds. */
  readonly bookmarks: Bookmarks;
  /** 1 to 5 stars. */
  readonly ratings: Marks<Rating, RatingsPage>;
  readonly films: Films;
  /** Returns rows of films, each with its bookmark, rating and favorite status. Parts that failed are listed in `degraded`. */
  home(options?: CallOptions & { readonly rows?: number; readonly columns?: number }): Promise<HomePage>;
  /** Returns the films that the user has started, most recent first. */
  continueWatching(options?: CallOptions & { readonly limit?: number }): Promise<ContinueWatching>;
  /** Returns everything that is stored about the user. */
  exportUser(options?: CallOptions): Promise<UserExport>;
  /** Permanently removes everything that is stored about the user. */
  eraseUser(options?: CallOptions): Promise<Erasure>;
  /**
   * Calls any route of the gateways, with failover, the session, retry tokens and the bearer token. Redirects are not followed.
   * The client waits 2.5 s for a gateway before it tries another.
   * @param path starts with `/`, is URL-encoded, and has no empty, `.` or `..` segment
   * @returns the parsed JSON or the text of the response, or undefined if it has no body
   */
  request<Result = unknown>(
    method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE',
    path: string,
    options?: RequestOptions,
  ): Promise<Result>;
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
