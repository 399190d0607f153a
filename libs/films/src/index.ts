export {
  type CatalogEdit,
  declineSampleFilms,
  editCatalog,
  loadSampleFilms,
  offerSampleFilms,
  readCatalog,
} from './catalog-editor.js';
export {
  ALL_FILMS,
  CATALOG_LOADED,
  type CatalogRow,
  catalogRows,
  decodeFilm,
  genreRow,
  RESTORED_CATALOG,
  shardOf,
  TOP_RATED,
} from './catalog-rows.js';
export { parseFilms, readFilms, slugOf } from './film-catalog.js';
export { byOrder, type CatalogEntry, FilmCollection, type KnownGenre } from './film-collection.js';
export { checkFilm, type Film, FILM_LIMITS, type FilmProblem, type Json, originalTitlesOf } from './film.js';
export { FollowedCatalog } from './followed-catalog.js';
export { genreIdOf, genreKey, genreKeyOf, genreSlug } from './genre-ids.js';
export { GENRES, type Genre } from './genres.js';
export { CATALOG_BYTES_MAX, CATALOG_FILMS_MAX, type CatalogChanges } from './plan-edit.js';
export { firstWhere } from './sorted-lists.js';
export { CATALOG_PAGE_FILMS, StoredCatalog } from './stored-catalog.js';
export { topRated, TOP_RATED_MAX, TOP_RATED_VOTES_MIN } from './top-rated.js';
