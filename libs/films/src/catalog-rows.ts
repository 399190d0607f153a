/** The catalog in the store: a row with all films, one per genre, and one with the top-rated. So a page of a genre is a page of one row. */
import { type RowKey, TriptychError } from '@app/contracts';
import type { Film } from './film-catalog.js';
import { topRated } from './top-rated.js';

const TABLE = 'catalog';

export const ALL_FILMS: RowKey = { table: TABLE, row: 'films' };

export const TOP_RATED: RowKey = { table: TABLE, row: 'top-rated' };

/** Marks a catalog that was loaded completely. The item's name is the edition of the catalog. */
export const CATALOG_LOADED: RowKey = { table: TABLE, row: 'loaded' };

/** @param genre in any case   @throws REQUEST_INVALID when it has no letter or digit, so that no id can be made of it */
export function genreRow(genre: string): RowKey {
  return { table: TABLE, row: `genre.${genreSlug(genre)}` };
}

/** A genre as an id, such as `romantic-comedy`. @throws as genreRow */
export function genreSlug(genre: string): string {
  const slug = genreIdOf({ genre });
  if (slug === null) throw new TriptychError('REQUEST_INVALID', 'genre: must contain a letter or a digit');
  return slug;
}

/** The id of a film's genre. Null if the film has none, or if no id can be made of its name, as in a catalog in another alphabet. */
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

/** The catalog's rows with their films: all films, then the genres in order of their first film, then the top-rated films. */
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
