/** The device client. See docs/use/client.md. */
import { clientOver } from './client.js';
import type { Client, ClientOptions } from './interfaces.js';
import { platformPorts } from './platform-ports.js';

/** Creates a device client. @throws ClientError if an option is invalid */
export function createClient(options: ClientOptions): Client {
  return clientOver(options, (urls) => platformPorts(urls, options)).client;
}

export { type Advice, ClientError, type ClientErrorCode } from './client-error.js';
export { encodeId } from './encode-id.js';
export type { AddOptions, CallOptions, ConsistencyLevel, PageOptions, WriteOptions } from './call-options.js';
export type {
  BatchChanges,
  Bookmarks,
  Client,
  ClientOptions,
  Favorites,
  Films,
  ItemsOptions,
  ListOptions,
  Marks,
  RequestOptions,
  SortOptions,
} from './interfaces.js';
export type { List, ListEntry, ListPage, ListResult } from './list.js';
export type { Change, ListUpdate } from './core/followed-list.js';
export type { TokenSource } from './token-holder.js';
export type { FollowOptions, ListListener } from './follow.js';
export type { AbortSignalLike, ClientStorage, FetchLike } from './platform.js';
export type { Activity, ClientStatus, GatewayStatus, StatusListener } from './status.js';
export type {
  FavoriteResult,
  Bookmark,
  BookmarksPage,
  ContinueWatching,
  Erasure,
  ErrorCode,
  Favorite,
  FavoritesCount,
  FavoritesPage,
  Film,
  FilmsPage,
  Genre,
  HomeCell,
  HomePage,
  HomeRow,
  Rating,
  RatingsPage,
  SimilarFilms,
  UserExport,
} from './api-types.js';
