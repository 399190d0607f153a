/** The catalog is stored as one row of all films, one row per genre and one top-rated row, so each page reads a single row. */
import { type RowKey, TriptychError } from '@app/contracts';
import type { Film } from './film.js';
import { topRated } from './top-rated.js';

const TABLE = 'catalog';

export const ALL_FILMS: RowKey = { table: TABLE, row: 'films' };

export const TOP_RATED: RowKey = { table: TABLE, row: 'top-rated' };

/** Marks the catalog as fully loaded. The item name is the catalog edition. */
export const CATALOG_LOADED: RowKey = { table: TABLE, row: 'loaded' };

/**
 * Returns the row of a genre, ignoring case.
 * @throws TriptychError REQUEST_INVALID if the genre contains no letter or digit
 */
export function genreRow(genre: string): RowKey {
  return { table: TABLE, row: `genre.${genreSlug(genre)}` };
}

/** Converts a genre to an id, such as `romantic-comedy`. Throws like `genreRow`. */
export function genreSlug(genre: string): string {
  const slug = genreIdOf({ genre });
  if (slug === null) throw new TriptychError('REQUEST_INVALID', 'genre: must contain a letter or a digit');
  return slug;
}

/** Returns the id of a film's genre. Returns null if there is no genre or its name yields no id, as with non-Latin scripts. */
export function genreIdOf({ genre }: { readonly genre?: unknown }): string | null {
  if (typeof genre !== 'string') return null;
  return (
    genre
      .normalize('NFD')
      .toLowerCase()
      .replaceAll(/[^a-z0-9]+/g, '-')
      .replaceAll(/^-|-$/g, '') || null
  );
}

export interface CatalogRow {
  readonly row: RowKey;
  readonly films: readonly Film[];
}

/** Returns the catalog rows: all films, then each genre in order of first appearance, then the top-rated films. */
export function catalogRows(films: readonly Film[]): CatalogRow[] {
  const byGenre = Map.groupBy(
    films.filter((film) => genreIdOf(film) !== null),
    ({ genre }) => genreRow(genre!).row,
  );
  return [
    { row: ALL_FILMS, films },
    ...[...byGenre].map(([row, ofGenre]) => ({ row: { table: TABLE, row }, films: ofGenre })),
    { row: TOP_RATED, films: topRated(films) },
  ];
}
