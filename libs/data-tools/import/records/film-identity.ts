/** Compares two descriptions of a film by title, kind and external ids. */
import type { Film } from '@app/films';
import { bare, isPlaceholder } from '../sources/item-record.js';
import { plainName } from '../sources/vocabulary.js';
import { TYPE_NAMES } from './film-names.js';

/** `other` covers seasons, episodes, trailers, games, music videos and people. */
export type Kind = 'film' | 'series' | 'other';
export type ExternalIds = Readonly<Record<string, string>>;

export const ID_SYSTEMS = ['imdb', 'tmdb', 'trakt', 'letterboxd', 'netflix'] as const;

/**
 * IMDb writes the type in the language of the account: English, French, German, Hindi, Italian, Portuguese or Spanish. The
 * patterns apply to `plainName`, which also drops Hindi's vowel signs. The first match counts.
 */
const KINDS: readonly (readonly [RegExp, Kind])[] = [
  [/episod|folge|एपसड|season|saison|staffel|stagione|temporada|podcast|person|trailer|teaser/, 'other'],
  [/game|videospiel|jeuvideo|gioco|juego|jogo|musi[ck]video|videomusical|clip/, 'other'],
  [/serie|सरज|show|^tv$/, 'series'],
  [/movie|film|फलम|pelicula|feature|short|metra[gj]|^(?:corto|curta)|video$|special|especial|documenta/, 'film'],
];

/** Reads a type such as `Movie`, `tvMiniSeries` or `Fernsehepisode`. Returns null if it is unknown. */
export function kindOf(type: string): Kind | null {
  const name = plainName(type);
  return KINDS.find(([pattern]) => pattern.test(name))?.[1] ?? null;
}

const TYPES: ReadonlySet<string> = new Set(TYPE_NAMES.split(/[ >]+/));

/**
 * Reads every type column of a record, because they can differ in detail: in Jellyfin, an episode has the `MediaType` "Video".
 * A record is a film only if no column says otherwise. Returns null if it has no type, and `unknown` if none is recognized.
 */
export function kindAmong(fields: readonly (readonly [name: string, value: unknown])[]): Kind | 'unknown' | null {
  const types = fields.filter(
    ([name, value]) =>
      typeof value === 'string' &&
      /type|kind/i.test(name) &&
      TYPES.has(plainName(name)) &&
      !isPlaceholder(bare(value)) &&
      bare(value) !== '',
  );
  const isVague = ([name, value]: (typeof types)[number]): boolean =>
    plainName(`${name} ${value as string}`) === 'mediatypevideo';
  const kinds = (types.every(isVague) ? types : types.filter((type) => !isVague(type))).map(([, value]) =>
    kindOf(value as string),
  );
  return kinds.length === 0 ? null : ((['other', 'series', 'film'] as const).find((kind) => kinds.includes(kind)) ?? 'unknown');
}

/** A catalog keeps the kind of a film in a custom field. Without a known type, it is a film. */
export function kindOfFilm({ custom = {} }: Pick<Film, 'custom'>): Kind {
  const kind = kindAmong(Object.entries(custom));
  return kind === null || kind === 'unknown' ? 'film' : kind;
}

const TRAILING_ARTICLE = /^(.+), ?(the|an?|l[ae]s?|l'|los|el|il|lo|gli|der|die|das|une?|una|eine?|de|het|o|os)$/;
const LETTERS: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ð: 'd',
  þ: 'th',
  ı: 'i',
  '&': ' and ',
  '’': "'",
};
const WORDS: ReadonlyMap<string, string> = new Map(
  Object.entries({ ep: 'episode', vol: 'volume', pt: 'part', ii: '2', iii: '3', iv: '4', vi: '6', vii: '7', viii: '8', ix: '9' }),
);

/** Returns the words of a title, without case, accents or punctuation. "Matrix, The" becomes `the` and `matrix`. */
export function wordsOf(title: string, movesArticle = true): string[] {
  const plain = title
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll(/[\u0300-\u036f]/g, '')
    .replaceAll(/[ßæœøłđðþı&’]/g, (letter) => LETTERS[letter]!)
    .trim();
  const words = (movesArticle ? plain.replace(TRAILING_ARTICLE, '$2 $1') : plain)
    .replaceAll("'", '')
    .match(/[\p{L}\p{M}\p{N}]+/gu);
  // A title such as "$" has only punctuation.
  return words?.map((word) => WORDS.get(word) ?? word) ?? [plain];
}

/** Two titles are the same if their keys are equal. */
export const titleKey = (title: string, movesArticle = true): string => wordsOf(title, movesArticle).join('');

/** Splits "Heat (1995)". The year is null if the title does not end with one. */
export function splitYear(text: string): { readonly title: string; readonly year: number | null } {
  const match = /\(((?:1[89]|2[01])\d\d)(?:[-–]\d{0,4} ?)?\)$/.exec(text);
  const title = text.slice(0, match?.index).trimEnd();
  return match === null || title === '' ? { title: text, year: null } : { title, year: Number(match[1]) };
}

const URLS: Readonly<Record<(typeof ID_SYSTEMS)[number], RegExp>> = {
  imdb: /\bimdb\.com\/(?:[a-z-]{2,5}\/)?title\/(tt\d+)/i,
  tmdb: /\bthemoviedb\.org\/movie\/(\d+)/i,
  trakt: /\btrakt\.tv\/movies\/(\d+)(?![\w-])/i,
  letterboxd: /\b(?:boxd\.it|letterboxd\.com\/(?:[\w-]+\/)?film)\/([\w-]+)/i,
  netflix: /\bnetflix\.com\/(?:[a-z-]{2,5}\/)?(?:title|watch)\/(\d+)/i,
};

/** Returns the id in a link to a film's page, as an entry of `ExternalIds`. Returns null for any other text. */
export function idInUrl(url: string): [system: string, id: string] | null {
  if (!url.includes('/')) return null;
  const system = ID_SYSTEMS.find((name) => URLS[name].test(url));
  return system === undefined ? null : [system, URLS[system].exec(url)![1]!];
}

/** Returns the usual form of an id: `tt0113277` for IMDb's `113277`, `949` for `949.0`, and the id within a link. */
export function usualId(system: string, text: string): string {
  const [linked, inUrl] = idInUrl(text) ?? [];
  const id = linked === system ? inUrl! : text.replace(/^(\d+)\.0+$/, '$1');
  const digits = system === 'imdb' ? /^(?:tt)?(\d{1,12})$/i.exec(id)?.[1] : undefined;
  return digits === undefined ? id : `tt${String(Number(digits)).padStart(7, '0')}`;
}

/** Returns one key for each id. TMDB and Trakt number films and series separately, so the kind is part of their keys. */
export const idKeys = (ids: ExternalIds | undefined, kind: Kind | 'unknown'): string[] =>
  Object.entries(ids ?? {}).map(
    ([system, id]) => `${system} ${system === 'tmdb' || system === 'trakt' ? kind : ''} ${usualId(system, id)}`,
  );

/**
 * Returns whether two films have different ids in the same system. Letterboxd and Netflix do not count, because they have several
 * ids for one film.
 */
export const haveOtherIds = (a: ExternalIds | undefined, b: ExternalIds | undefined): boolean =>
  Object.entries(a ?? {}).some(
    ([system, id]) =>
      system !== 'letterboxd' &&
      system !== 'netflix' &&
      b !== undefined &&
      Object.hasOwn(b, system) &&
      usualId(system, id) !== usualId(system, b[system]!),
  );

/** Groups values under every key that `keysOf` returns. */
export function indexBy<T>(values: Iterable<T>, keysOf: (value: T) => readonly string[]): Map<string, T[]> {
  const index = new Map<string, T[]>();
  for (const value of values) {
    for (const key of new Set(keysOf(value))) {
      const group = index.get(key);
      if (group === undefined) index.set(key, [value]);
      else group.push(value);
    }
  }
  return index;
}
