/**
 * The catalog's layout in the store. Each film is one item in one of 64 shards, chosen by a hash of its id, so every change to a
 * film is a single atomic write. Genres and rankings are not stored, because they could disagree with the films after a crash.
 * Readers derive them in memory (film-collection.ts).
 *
 * The row `film-stamps` has one item per shard. An editor gives it a new value before and after each write to that shard, so one
 * small read tells a reader which shards to read again.
 *
 * Earlier releases kept all films in the row `films`, with copies in a row per genre and in `top-rated`. That legacy row is read
 * like a 65th shard. A film in a shard overrides its legacy version, and editors only ever remove films from the legacy rows.
 */
import { randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { type NewItem, type RowKey, SYSTEM_TABLE } from '@app/contracts';
import type { Film } from './film.js';
import { genreKeyOf, genreKey } from './genre-ids.js';
import { topRated } from './top-rated.js';

const rowNamed = (row: string): RowKey => ({ table: SYSTEM_TABLE, row });

/** The legacy row of all films. It also names the catalog in access checks. */
export const ALL_FILMS = rowNamed('films');

export const TOP_RATED = rowNamed('top-rated');

/** Holds the markers that decide whether the sample films are loaded (catalog-editor.ts). */
export const CATALOG_LOADED = rowNamed('loaded');

/** Each item is named after a row of films. */
export const FILM_STAMPS = rowNamed('film-stamps');

export const SHARDS: readonly RowKey[] = Array.from({ length: 64 }, (_, at) => rowNamed(`films.${at}`));

export const shardOf = (film: string): RowKey => SHARDS[crc32(film) % SHARDS.length]!;

const isFilmRow = ({ table, row }: RowKey): boolean => table === SYSTEM_TABLE && /^films(?:\.\d+)?$/.test(row);

export const newStamp = ({ row }: RowKey): NewItem => ({ item: row, value: Buffer.from(randomUUID().slice(-12)) });

/** Tells a restore which rows hold films, and how to make the gateways read one again. */
export const RESTORED_CATALOG = {
  has: isFilmRow,
  noticeOf: (key: RowKey): RowKey & NewItem => ({ ...FILM_STAMPS, ...newStamp(key) }),
};

/** @param order the film's place in the catalog; films of equal order are sorted by id */
export const encodeFilm = (film: Film, order: number): Uint8Array => Buffer.from(JSON.stringify([order, film]));

/** Decodes an item of a shard, or of the legacy row, which has no order. Returns null if it is damaged, so that it is skipped. */
export function decodeFilm(value: Uint8Array): { readonly film: Film; readonly order: number } | null {
  try {
    const parsed: unknown = JSON.parse(Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString());
    const [order, film] = Array.isArray(parsed) ? (parsed as unknown[]) : [0, parsed];
    return typeof order === 'number' && typeof film === 'object' && film !== null ? { film: film as Film, order } : null;
  } catch {
    return null;
  }
}

/**
 * Returns the legacy row of a genre, ignoring case.
 * @throws TriptychError REQUEST_INVALID if the genre contains no letter or digit
 */
export function genreRow(genre: string): RowKey {
  return rowNamed(`genre.${genreKey(genre)}`);
}

export interface CatalogRow {
  readonly row: RowKey;
  readonly films: readonly Film[];
}

/** Returns the legacy rows: all films, then each genre in order of first appearance, then the top-rated films. */
export function catalogRows(films: readonly Film[]): CatalogRow[] {
  const byGenre = Map.groupBy(
    films.filter((film) => genreKeyOf(film) !== null),
    ({ genre }) => genreRow(genre!).row,
  );
  return [
    { row: ALL_FILMS, films },
    ...[...byGenre].map(([row, ofGenre]) => ({ row: rowNamed(row), films: ofGenre })),
    { row: TOP_RATED, films: topRated(films) },
  ];
}
