/** The column names that identify a film, in catalogs and in personal lists alike. See `Vocabulary` for the notation. */
import type { ColumnsOf } from '../sources/vocabulary.js';

export const FILM_NAMES = {
  title: 'title primarytitle movietitle filmtitle titlename moviename filmname seriestitle titel titre titulo titolo > name',
  year: 'year releaseyear releasedyear startyear yearreleased yearofrelease movieyear filmyear productionyear jahr annee ano anno',
  released: 'releasedate released releasedat releasedon datereleased > premiered premieredate firstairdate',
  imdb: 'imdbid const tconst idsimdb > imdb imdburl imdblink',
  tmdb: 'tmdbid themoviedbid idstmdb > tmdb tmdburl',
  trakt: 'traktid idstrakt > trakt',
  letterboxd: 'letterboxdid letterboxduri letterboxdurl > letterboxd',
  netflix: 'netflixid > netflix',
} as const;

export const ORIGINAL_TITLE_NAMES = 'originaltitle originalname titleoriginal originaltitel';
export const TYPE_NAMES = 'titletype mediatype contenttype > type kind';

/** Returns whether a row has a title, and also a year or an IMDb id where the header expects one. */
export const describesFilm = (
  cells: readonly string[],
  { title, year, released, imdb }: ColumnsOf<keyof typeof FILM_NAMES>,
): boolean =>
  (cells[title ?? -1] ?? '').trim() !== '' &&
  [year, released, imdb].some((at) => /^(?:(?:1[89]|20)\d\d(?:-\d\d-\d\d)?|tt\d+)$/.test((cells[at ?? -1] ?? '').trim()));
