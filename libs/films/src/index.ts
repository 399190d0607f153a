export {
  ALL_FILMS,
  CATALOG_LOADED,
  type CatalogRow,
  catalogRows,
  genreIdOf,
  genreRow,
  genreSlug,
  TOP_RATED,
} from './catalog-rows.js';
export {
  CATALOG_FILMS_MAX,
  type CatalogChanges,
  type CatalogEdit,
  editCatalog,
  loadSampleFilms,
  readCatalog,
} from './catalog-editor.js';
export { checkFilm, type Film, FILM_LIMITS, type FilmProblem, type Json } from './film.js';
export { parseFilms, readFilms } from './film-catalog.js';
export { GENRES, type Genre } from './genres.js';
export { topRated, TOP_RATED_MAX, TOP_RATED_VOTES_MIN } from './top-rated.js';
