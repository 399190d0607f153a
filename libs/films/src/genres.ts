/** The genres of the sample films, ordered by number of films and then by name. A test checks this fixed list against them. */
import { genreSlug } from './genre-ids.js';

export interface Genre {
  readonly title: string;
  /** The name used in ids, such as `romantic-comedy`. */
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
