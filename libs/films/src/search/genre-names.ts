/**
 * Matches user input to a genre, ignoring case and plurals. Common synonyms match too, as does either half of a name that
 * contains a slash.
 */
import { genreIdOf, genreKey, genreSlug, type KnownGenre } from '../index.js';

const SAME = [
  ['science-fiction', 'sci-fi', 'scifi', 'sf'],
  ['romantic-comedy', 'rom-com', 'romcom'],
  ['documentary', 'docu', 'doc'],
  ['biography', 'biopic'],
  ['animation', 'animated', 'cartoon'],
];
const USUAL_NAME = new Map(SAME.flatMap(([usual, ...others]) => others.map((other) => [other, usual!])));

/** The spellings of each list of genres. A catalog may have thousands of genres, and rarely changes. */
const spellings = new WeakMap<readonly KnownGenre[], Record<'ids' | 'names', Map<string, KnownGenre>>>();

/**
 * @param genres if two genres have the same normalized name, the first one is used
 * @throws REQUEST_INVALID if the text cannot be converted to a genre id
 */
export function genreMeant(text: string, genres: readonly KnownGenre[]): KnownGenre | null {
  let known = spellings.get(genres);
  if (known === undefined) {
    const namesOf = ({ name }: KnownGenre): string[] =>
      [name, ...name.split('/')].filter((genre) => genreIdOf({ genre }) !== null);
    known = {
      // Earlier releases used the genre key as the id, so the key is still accepted.
      ids: new Map([
        ...genres.map((genre) => [genreKey(genre.name), genre] as const),
        ...genres.map((genre) => [genre.id, genre] as const),
      ]),
      names: new Map(genres.toReversed().flatMap((genre) => namesOf(genre).map((name) => [plainName(name), genre] as const))),
    };
    spellings.set(genres, known);
  }
  return known.ids.get(genreSlug(text)) ?? known.names.get(plainName(text)) ?? null;
}

function plainName(text: string): string {
  const singular = genreSlug(text)
    .replace(/ies$/, 'y')
    .replace(/([^s])s$/, '$1');
  return USUAL_NAME.get(singular) ?? singular;
}
