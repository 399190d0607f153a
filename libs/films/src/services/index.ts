/** The five film services: their interfaces, declarations and stored implementations. */
export { CatalogReader, CATALOG_AGE_MAX_MS } from '../search/catalog-reader.js';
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
export type { FilmRow, RowFilmsRequest, RowsRequest, RowsService } from './rows-service.js';
export type { Services } from './services.js';
export { type GenreLookup, type GenreOf, genreLookup, knownGenresFirst } from './genre-lookup.js';
export { encodeAddedFrom } from './favorite-value.js';
export { FAVORITE_NAMES, favoritesRow, storedFavorites, type StoredFavoritesOptions } from './stored-favorites.js';
export { catalogOf } from './service-catalog.js';
export { storedCatalogOf, storedFilms } from './stored-films.js';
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
} from './stored-marks.js';
export { BECAUSE_ROWS_MAX, FAVORITES_LOOKED_AT, filmsOfRow, storedRows, type StoredRowsOptions } from './stored-rows.js';
export {
  bookmarksDeclaration,
  favoritesDeclaration,
  filmsDeclaration,
  ratingsDeclaration,
  rowsDeclaration,
  serviceDeclarations,
} from './declarations.js';
