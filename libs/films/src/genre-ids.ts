/** A genre's id appears in URLs and in the ids of home rows, and its key appears in stored data. Both are ASCII for any name. */
import { hash } from 'node:crypto';
import { TriptychError } from '@app/contracts';
import type { Film } from './film.js';

/** Leaves room for the prefix `genre.` in an id of 128 characters. */
const ID_LENGTH_MAX = 120;

const LETTERS: Readonly<Record<string, string>> = { ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ð: 'd', þ: 'th', ı: 'i' };

/**
 * Converts a genre to an id, such as `romantic-comedy`. An id converts to itself.
 * @throws TriptychError REQUEST_INVALID if the genre contains no letter or digit
 */
export const genreSlug = (genre: string): string => required(genreIdOf({ genre }));

/**
 * Converts a genre to its key. A key converts to itself.
 * @throws TriptychError REQUEST_INVALID if the genre contains no letter or digit
 */
export const genreKey = (genre: string): string => required(genreKeyOf({ genre }));

function required(slug: string | null): string {
  if (slug === null) throw new TriptychError('REQUEST_INVALID', 'genre: must contain a letter or a digit');
  return slug;
}

/** Returns the id of a film's main genre, or null if it has none. The id is computed like the key, after removing accents. */
export function genreIdOf({ genre }: { readonly genre?: unknown }): string | null {
  if (typeof genre !== 'string') return null;
  const plain = genre
    .normalize('NFD')
    .toLowerCase()
    .replaceAll(/(?<=\p{Script=Latin})\p{M}+/gu, '')
    .replaceAll(/[ßæœøłđðþı]/g, (letter) => LETTERS[letter]!);
  return genreKeyOf({ genre: plain });
}

/**
 * Returns the key of a film's main genre, or null if it has none. Every release stores this key with favorites, so it must not
 * change, although it turns `Comédie` into `come-die`. A name in the Latin script keeps its ASCII letters and digits. Those alone
 * do not identify a name in another script, so its key ends with a hash of the name.
 */
export function genreKeyOf({ genre }: { readonly genre?: unknown }): string | null {
  if (typeof genre !== 'string') return null;
  const slug = genre
    .normalize('NFD')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '');
  if (slug !== '' && slug.length <= ID_LENGTH_MAX && !/[^\P{L}\p{Script=Latin}]/u.test(genre)) return slug;
  if (!/[\p{L}\p{N}]/u.test(genre)) return null;
  const words =
    genre
      .normalize('NFKC')
      .toLowerCase()
      .match(/[\p{L}\p{N}\p{M}]+/gu) ?? [];
  return `${slug.slice(0, 40).replace(/-$/, '') || 'g'}-${hash('sha256', words.join(' ')).slice(0, 12)}`;
}

/** Returns all genre names of a film. A hosted films service may return anything in these fields. */
export function genresOf({ genre, genres }: Film): string[] {
  return [genre, ...(Array.isArray(genres) ? genres : [])].filter((name) => typeof name === 'string');
}
