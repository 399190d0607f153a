/** Finds the genre that somebody means: in any letter case, singular or plural, by half of a double name, or by another usual name. */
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

/** @throws REQUEST_INVALID if no id can be made of the text */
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
