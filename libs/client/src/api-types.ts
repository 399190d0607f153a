/**
 * The data of the REST API. Generated from the gateway's schemas: `npx vitest run test/repository/client-types -u` writes this file.
 */
export interface AddFavorite {
  /** Where to put the film. A film named in `before` or `after` must be in the list. */
  readonly position?: 'first' | 'last' | { readonly before: string } | { readonly after: string } | null;
  /** Free-form name of the device that added the film. */
  readonly device?: string | null;
}

export interface BegunFilm {
  readonly filmId: string;
  /** Null if the film is not in the catalog, or the catalog is not available. */
  readonly film: Film | null;
  readonly secondsWatched: number;
  /** When the user last watched the film. */
  readonly at: string;
}

/** How far a user has watched a film, from 0 to 86,400 seconds. */
export interface Bookmark {
  readonly filmId: string;
  /** Seconds of the film watched. */
  readonly secondsWatched: number;
  /** When the bookmark was set. */
  readonly at: string;
  /** Only with `include=film`. Null if the film is not in the catalog, or the catalog is not available. */
  readonly film?: Film | null;
}

/** One page of a user's bookmarks, with the cursor of the next page. */
export interface BookmarksPage {
  readonly items: readonly Bookmark[];
  /** Pass it as `cursor` to get the next page. Null on the last page. */
  readonly nextCursor: string | null;
  /**
   * The number of entries that match the request, across all pages. Null if a custom service does not count them, or if a filtered
   * `linearizable` page is not the whole result.
   */
  readonly total: number | null;
  /** With `erasure=latest`: when the list or its owner was last erased, or null if never. */
  readonly erasedAt?: string | null;
  /** With `erasure=latest`: whether the list evicts or expires its items. */
  readonly isLimited?: boolean;
  /** With `erasure=latest`, and without `ids`: an opaque name of the state that was read, like the `version` of an event. */
  readonly version?: string;
  /** With `erasure=latest` and `ids`: the `position` of each of `items`. Absent if a custom service does not report them. */
  readonly positions?: readonly string[];
  /** Only with `include=film`. True if the catalog was not available, in which case films may be missing or stale. */
  readonly degraded?: boolean;
}

/** Needs `add`, `remove` or `"clear": true`. The two arrays may have up to 500 films in total, and no film may be in both. */
export interface ChangeFavorites {
  /** Films to append, in this order. A film that is already in the list stays in place. */
  readonly add?: readonly string[] | null;
  /** Films to remove. They are removed before the others are added. */
  readonly remove?: readonly string[] | null;
  /** Removes every film. It cannot be combined with films in `add` or `remove`. */
  readonly clear?: boolean | null;
  /** Free-form name of the device that added the film. */
  readonly device?: string | null;
  /** The `retryToken` from the error of an earlier attempt. The rest of the body must be unchanged. */
  readonly retryToken?: string | null;
}

/** The films that a user has started but not finished, most recent first. */
export interface ContinueWatching {
  readonly items: readonly BegunFilm[];
  /**
   * True if the catalog was not available, in which case films may be missing, stale or already finished. Also true if the user has too
   * many bookmarks to search all of them in time.
   */
  readonly degraded: boolean;
}

export interface EraseUser {
}

/** Confirms that a user's data was erased, and gives the time in ISO 8601. */
export interface Erasure {
  readonly userId: string;
  readonly erasedAt: string;
}

/** A film in a user's favorites, with when (ISO 8601) and from where it was added. */
export interface Favorite {
  readonly filmId: string;
  readonly addedAt: string;
  readonly addedFrom: {
    /** Zone of the gateway that added the film. */
    readonly zone: string | null;
    readonly device: string | null;
  };
  /** Only with `include=film`. Null if the film is not in the catalog, or the catalog is not available. */
  readonly film?: Film | null;
}

/** The outcome of a batch for one film. */
export interface FavoriteResult {
  readonly filmId: string;
  readonly result: 'added' | 'present' | 'removed' | 'absent' | 'rejected';
  /** The entry in the list, or for `removed`, the entry that was removed. */
  readonly favorite?: Favorite;
  /** Why the film was rejected. */
  readonly error?: {
    readonly code: string;
    readonly detail: string;
  };
}

export interface FavoritesChanged {
  /** One result for each entry of `add`, and then of `remove`. Absent for a clear. */
  readonly results?: readonly FavoriteResult[];
  /** The number of films that a clear removed. */
  readonly removed?: number;
}

/** An eventually consistent count of the users who have a film in their favorites. */
export interface FavoritesCount {
  readonly filmId: string;
  /** Number of lists that contain the film, in the ranges that responded. */
  readonly count: number;
  /** Always true. One replica counts each range, so recent writes may be missing. */
  readonly eventual: true;
  /** Fraction of all lists that were counted, from 0 to 1. If it is below 1, the count is a lower bound. */
  readonly coverage: number;
  /** The ranges that did not respond, with their nodes and their size in slots (out of 4,096). */
  readonly missing: readonly {
    readonly nodes: readonly string[];
    readonly slots: number;
  }[];
}

/** One page of a user's favorites, with the cursor of the next page. */
export interface FavoritesPage {
  readonly items: readonly Favorite[];
  /** Pass it as `cursor` to get the next page. Null on the last page. */
  readonly nextCursor: string | null;
  /**
   * The number of entries that match the request, across all pages. Null if a custom service does not count them, or if a filtered
   * `linearizable` page is not the whole result.
   */
  readonly total: number | null;
  /** With `erasure=latest`: when the list or its owner was last erased, or null if never. */
  readonly erasedAt?: string | null;
  /** With `erasure=latest`: whether the list evicts or expires its items. */
  readonly isLimited?: boolean;
  /** With `erasure=latest`, and without `ids`: an opaque name of the state that was read, like the `version` of an event. */
  readonly version?: string;
  /** With `erasure=latest` and `ids`: the `position` of each of `items`. Absent if a custom service does not report them. */
  readonly positions?: readonly string[];
  /** Only with `include=film`. True if the catalog was not available, in which case films may be missing or stale. */
  readonly degraded?: boolean;
}

/** A film in the catalog, in which unknown details are null. */
export interface Film {
  readonly id: string;
  readonly title: string;
  /** Year of the first release, or null if it is unknown. */
  readonly year: number | null;
  readonly genre: string | null;
  readonly director: string | null;
  readonly runtimeMinutes: number | null;
  readonly mpaaRating: string | null;
  readonly distributor: string | null;
  readonly imdbRating: number | null;
  readonly imdbVotes: number | null;
  /** Percentage of positive reviews. */
  readonly rottenTomatoes: number | null;
  /** All genres, starting with `genre`. Present only if there are several. */
  readonly genres?: readonly string[];
  /** An http or https URL. */
  readonly posterUrl?: string;
  /** Ids in other systems, such as `imdb` and `tmdb`. */
  readonly externalIds?: Readonly<Record<string, string>>;
  /** Fields that the catalog's owner defines. */
  readonly custom?: Readonly<Record<string, unknown>>;
}

/** One page of the catalog or of a search, with the cursor of the next page. */
export interface FilmsPage {
  readonly items: readonly Film[];
  /** Pass it as `cursor` to get the next page. Null on the last page. */
  readonly nextCursor: string | null;
  /** Number of films on all pages. Absent only if a hosted films service does not count them and has not been read yet. */
  readonly total?: number;
}

export interface FoundFavorite {
  readonly filmId: string;
  readonly addedAt: string;
  readonly addedFrom: {
    /** Zone of the gateway that added the film. */
    readonly zone: string | null;
    readonly device: string | null;
  };
  /** Only with `include=film`. Null if the film is not in the catalog, or the catalog is not available. */
  readonly film?: Film | null;
  /** Only with `include=film`. True if the catalog was not available, in which case films may be missing or stale. */
  readonly degraded?: boolean;
}

/** A genre of the catalog, whose `id` you can pass as the `genre` filter. */
export interface Genre {
  readonly id: string;
  readonly name: string;
  /** Number of films. */
  readonly count: number;
}

export interface Genres {
  readonly items: readonly Genre[];
  /** Changes whenever a film is added, changed or removed. */
  readonly version: string;
}

/** A film on the home page, with the user's bookmark, rating and favorite status. */
export interface HomeCell {
  readonly filmId: string;
  /**
   * If null and listed in `degraded`, the film data did not arrive in time; show the cell without a title. If null and not listed, the film
   * is not in the catalog; omit the cell.
   */
  readonly film: Film | null;
  /** Null if there is none, or if this part is listed in `degraded`. */
  readonly bookmark: {
    readonly secondsWatched: number;
    readonly at: string;
  } | null;
  /** Null if there is none, or if this part is listed in `degraded`. */
  readonly rating: {
    readonly stars: number;
    readonly at: string;
  } | null;
  /** Null only if listed in `degraded`. */
  readonly isFavorite: boolean | null;
  /** The parts of this cell that are missing or, in the case of `film`, possibly stale. Empty if the cell is complete. */
  readonly degraded: readonly ('film' | 'bookmark' | 'rating' | 'isFavorite')[];
}

export interface HomeDegradedPart {
  /** `rows` is the list of rows, and `row` is the films of one row. The other values are parts of a cell. */
  readonly part: 'rows' | 'row' | 'film' | 'bookmark' | 'rating' | 'isFavorite';
  /** Error code of the failure, or null if unknown. */
  readonly cause: string | null;
  /** True if a cached result is shown instead, and false if the part is missing. */
  readonly earlier: boolean;
  /** The affected rows (by id) and cells (as `row/film`). Empty if the whole page is affected. */
  readonly where: readonly string[];
}

/** A user's home page: rows of films, and the parts that failed to load. */
export interface HomePage {
  readonly rows: readonly HomeRow[];
  /** All parts that failed. Empty if the page is complete. */
  readonly degraded: readonly HomeDegradedPart[];
}

/** A titled row of films on the home page, such as the top-rated films. */
export interface HomeRow {
  readonly id: string;
  readonly title: string;
  /** True if the films of this row were not available. The row then shows a cached result, or no films. */
  readonly degraded: boolean;
  readonly cells: readonly HomeCell[];
}

export interface MoveFavorite {
  /** Where to put the film. A film named in `before` or `after` must be in the list. */
  readonly position: 'first' | 'last' | { readonly before: string } | { readonly after: string };
}

/** A user's rating of a film, from 1 to 5 stars. */
export interface Rating {
  readonly filmId: string;
  /** Number of stars; higher is better. */
  readonly stars: number;
  /** When the rating was set. */
  readonly at: string;
  /** Only with `include=film`. Null if the film is not in the catalog, or the catalog is not available. */
  readonly film?: Film | null;
}

/** One page of a user's ratings, with the cursor of the next page. */
export interface RatingsPage {
  readonly items: readonly Rating[];
  /** Pass it as `cursor` to get the next page. Null on the last page. */
  readonly nextCursor: string | null;
  /**
   * The number of entries that match the request, across all pages. Null if a custom service does not count them, or if a filtered
   * `linearizable` page is not the whole result.
   */
  readonly total: number | null;
  /** With `erasure=latest`: when the list or its owner was last erased, or null if never. */
  readonly erasedAt?: string | null;
  /** With `erasure=latest`: whether the list evicts or expires its items. */
  readonly isLimited?: boolean;
  /** With `erasure=latest`, and without `ids`: an opaque name of the state that was read, like the `version` of an event. */
  readonly version?: string;
  /** With `erasure=latest` and `ids`: the `position` of each of `items`. Absent if a custom service does not report them. */
  readonly positions?: readonly string[];
  /** Only with `include=film`. True if the catalog was not available, in which case films may be missing or stale. */
  readonly degraded?: boolean;
}

export interface RegionHealth {
  readonly status: 'live' | 'ready';
  readonly zone: string;
  readonly gateway: string;
  readonly region?: string;
}

export interface SetBookmark {
  /** Seconds of the film watched. */
  readonly secondsWatched: number;
}

export interface SetRating {
  /** Number of stars; higher is better. */
  readonly stars: number;
}

/** Films of the same genre as a given film: first those by its director, then the closest in year. */
export interface SimilarFilms {
  readonly items: readonly Film[];
  /** The list may be out of date. */
  readonly degraded: boolean;
}

/** Everything that is stored about a user, including declared lists and registered external sources. */
export interface UserExport {
  readonly userId: string;
  readonly exportedAt: string;
  /** When this user id was last erased, or null if it never was. */
  readonly erasedAt: string | null;
  readonly favorites: readonly {
    readonly filmId: string;
    readonly addedAt: string;
    readonly addedFrom: {
      readonly zone: string | null;
      readonly device: string | null;
    };
    /** The genre that the film had when it was added. */
    readonly genre: string | null;
  }[];
  readonly bookmarks: readonly {
    readonly filmId: string;
    readonly secondsWatched?: number;
    readonly at: string;
  }[];
  readonly ratings: readonly {
    readonly filmId: string;
    readonly stars?: number;
    readonly at: string;
  }[];
  /** Every list that was ever declared in this cluster, by name. */
  readonly lists: Readonly<Record<string, readonly {
    readonly itemId: string;
    /** The stored value, or null if there is none. */
    readonly value: unknown;
    readonly writtenAt: string;
  }[]>>;
  /** Data from sources that the gateway registers, by name. */
  readonly external: Readonly<Record<string, unknown>>;
}

/** docs/reference/errors.md describes each of them. */
export type ErrorCode =
  | 'REQUEST_INVALID'
  | 'LEVEL_UNKNOWN'
  | 'LEVEL_NOT_ALLOWED'
  | 'SESSION_TOKEN_INVALID'
  | 'RETRY_TOKEN_INVALID'
  | 'CURSOR_INVALID'
  | 'AUTHENTICATION_REQUIRED'
  | 'ACCESS_DENIED'
  | 'BODY_TOO_LARGE'
  | 'MEDIA_TYPE_UNSUPPORTED'
  | 'METHOD_NOT_ALLOWED'
  | 'ROUTE_UNKNOWN'
  | 'ITEM_NOT_FOUND'
  | 'REQUEST_CONFLICT'
  | 'PRECONDITION_FAILED'
  | 'WRITE_EXPIRED'
  | 'NEIGHBOUR_NOT_FOUND'
  | 'LIST_FULL'
  | 'POSITION_EXHAUSTED'
  | 'STORE_VALUE_TOO_LARGE'
  | 'STORE_FULL'
  | 'STORE_EPOCH_OLD'
  | 'STORE_TABLE_UNKNOWN'
  | 'STORE_NOT_REPLICA'
  | 'STORE_QUORUM_UNAVAILABLE'
  | 'STORE_SESSION_AHEAD'
  | 'STORE_LINEARIZE_TIMEOUT'
  | 'STORE_READ_TIMEOUT'
  | 'STORE_WRITE_TIMEOUT'
  | 'STORE_WRITE_UNCERTAIN'
  | 'STORE_ROW_DAMAGED'
  | 'STORE_REQUEST_FAILED'
  | 'STORE_RECORD_CORRUPT'
  | 'STORE_NOT_SYNCED'
  | 'STORE_READ_ONLY'
  | 'STORE_FAILED'
  | 'STORE_DRAINING'
  | 'WATCH_LIMIT'
  | 'INDEX_NOT_READY'
  | 'MEMBERSHIP_REFUSED'
  | 'WIRE_UNREACHABLE'
  | 'WIRE_CONNECTION_LOST'
  | 'WIRE_DEADLINE'
  | 'WIRE_FRAME_TOO_LARGE'
  | 'WIRE_ANSWER_TOO_LARGE'
  | 'WIRE_PROTOCOL'
  | 'WIRE_HANDSHAKE_REFUSED'
  | 'WIRE_OVERLOADED'
  | 'SERVICE_UNREACHABLE'
  | 'SERVICE_REJECTED'
  | 'SERVICE_FAILED'
  | 'SERVICE_REPLY_INVALID'
  | 'GATEWAY_STARTING'
  | 'TOO_MANY_REQUESTS'
  | 'GATEWAY_OVERLOADED'
  | 'CIRCUIT_OPEN'
  | 'CIRCUIT_SATURATED'
  | 'CIRCUIT_TIMEOUT'
  | 'DEADLINE_EXCEEDED'
  | 'INTERNAL';
