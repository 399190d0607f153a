/** The genres of the catalog, ordered by number of films, then by name. The list is fixed, as the catalog is; a test compares the two. */
import { genreSlug } from './catalog-rows.js';

export interface Genre {
  readonly title: string;
  /** The name used in ids: `romantic-comedy`. */
  readonly slug: string;
}

const TITLES = [
  'Drama',
  'Comedy',
  'Action',
  'Adventure',
  'Thriller/Suspense',
  'Horror',
  'Romantic Comedy',
  'Musical',
  'Documentary',
  'Black Comedy',
  'Western',
  'Concert/Performance',
];

export const GENRES: readonly Genre[] = TITLES.map((title) => ({ title, slug: genreSlug(title) }));
