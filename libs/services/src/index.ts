export type {
  AddFavorite,
  ClearedFavorites,
  Favorite,
  FavoriteChange,
  FavoriteReply,
  FavoriteResult,
  FavoritesBatch,
  FavoritesBatchReply,
  FavoritesClear,
  FavoritesEvent,
  FavoritesLookup,
  FavoritesPageRequest,
  FavoritesService,
  FavoritesWatch,
  FavoriteWrite,
  PlacedFavorite,
} from './favorites-service.js';
export type {
  Bookmark,
  BookmarksService,
  FilmMarks,
  MarkPath,
  MarksLookup,
  MarksPageRequest,
  MarkWrite,
  Rating,
  RatingsService,
} from './film-marks.js';
export type { FilmsLookup, FilmsPage, FilmsPageRequest, FilmsService } from './films-service.js';
export { defineList, isListDeclaration, type ListDeclaration, listRow } from './lists/list-declaration.js';
export type {
  ListEntry,
  ListEvent,
  ListResult,
  MapService,
  PlacedEntry,
  SetService,
  UpdatableMapService,
} from './lists/list-service.js';
export {
  LIST_NAMES,
  type EventOf,
  type ListCalls,
  type ListNames,
  type PlaceholderNames,
  type ReplyOf,
  type ResultOf,
  type WithItem,
} from './lists/list-methods.js';
export { fieldsSchema } from './lists/list-fields.js';
export { describeList } from './lists/list-description.js';
export { encodeValue, storedJson } from './lists/list-value.js';
export { requireLossless } from './lists/lossless-value.js';
export { storedList } from './lists/stored-list.js';
export { followableList } from './stored/followable-list.js';
export { readInPages } from './read-in-pages.js';
export type { FilmRow, RowFilmsRequest, RowsRequest, RowsService } from './rows-service.js';
export {
  type ConsistencyOptions,
  LOOKUP_MAX,
  type LookupReply,
  type PageEnd,
  type PageReply,
  type PageRequest,
  type ReplyMetadata,
  type ServiceCall,
} from './service.js';
export type { Services } from './services.js';
export { type GenreLookup, type GenreOf, genreLookup, knownGenresFirst } from './stored/genre-lookup.js';
export { encodeAddedFrom } from './stored/favorite-value.js';
export { FAVORITE_NAMES, favoritesRow, storedFavorites, type StoredFavoritesOptions } from './stored/stored-favorites.js';
export { catalogOf } from './stored/service-catalog.js';
export { storedCatalogOf, storedFilms } from './stored/stored-films.js';
export {
  BOOKMARKS,
  encodeMark,
  MARK_NAMES,
  type MarkKind,
  marksRow,
  RATINGS,
  storedBookmarks,
  storedMarks,
  storedRatings,
} from './stored/stored-marks.js';
export { BECAUSE_ROWS_MAX, FAVORITES_LOOKED_AT, filmsOfRow, storedRows, type StoredRowsOptions } from './stored/stored-rows.js';
export { remoteService } from './remote/remote-service.js';
export { type HandlerHost, serveService } from './remote/serve-service.js';
export {
  bookmarksDeclaration,
  favoritesDeclaration,
  filmsDeclaration,
  ratingsDeclaration,
  rowsDeclaration,
  serviceDeclarations,
} from './declaration/built-in-declarations.js';
export type { Addresses } from './transports/addresses.js';
export type { HttpMapping } from './transports/http-mapping.js';
export { type ClientProxyLike, overClientProxy } from './transports/over-client-proxy.js';
export { type HttpOptions, overHttp } from './transports/over-http.js';
export {
  type MethodDeclaration,
  type MethodKind,
  read,
  stream,
  type WithFallback,
  write,
} from './declaration/method-declaration.js';
export {
  type Client,
  type ClientCall,
  defineService,
  type Implementation,
  methodsOf,
  type ServiceDeclaration,
} from './declaration/service-declaration.js';
export type { ServicePolicy } from './declaration/service-policy.js';
export { AS_SERVICE } from './client/call-contexts.js';
export { type ClientClass, clientOf } from './client/client-class.js';
export type { ClientEnvironment } from './client/client-environment.js';
export { waitsForEveryZone } from './client/call-protection.js';
export { optional } from './client/optional.js';
export { isProvidedService, type ProvidedService, provideService } from './client/provided-service.js';
export { type RegistryStatistics, ServiceRegistry, type ServiceStatistics } from './client/service-registry.js';
export { overWire } from './transports/over-wire.js';
export { type Connection, isTransport, type Transport, type TransportEnvironment } from './transports/transport.js';
export type { CallScope, ScopedContext } from './client/call-scope.js';
