/**
 * Matches user input to a genre, ignoring case and plurals. Common synonyms match too, as does either half of a name that
 * contains a slash.
 */
import { genreSlug } from '@app/films';
import type { KnownGenre } from './film-index.js';

const SAME = [
  ['science-fiction', 'sci-fi', 'scifi', 'sf'],
  ['romantic-comedy', 'rom-com', 'romcom'],
  ['documentary', 'docu', 'doc'],
  ['biography', 'biopic'],
  ['animation', 'animated', 'cartoon'],
];
const USUAL_NAME = new Map(SAME.flatMap(([usual, ...others]) => others.map((other) => [other, usual!])));

/** @throws REQUEST_INVALID if the text cannot be converted to a genre id */
export function genreMeant(text: string, genres: readonly KnownGenre[]): KnownGenre | null {
  const wanted = plainName(text);
  const namesOf = ({ name }: KnownGenre): string[] => [name, ...name.split('/')].map(plainName);
  return genres.find(({ id }) => id === genreSlug(text)) ?? genres.find((genre) => namesOf(genre).includes(wanted)) ?? null;
}

function plainName(text: string): string {
  const singular = genreSlug(text)
    .replace(/ies$/, 'y')
    .replace(/([^s])s$/, '$1');
  return USUAL_NAME.get(singular) ?? singular;
}
