/** The columns of the lists that people export from other services, and how to recognize each service. */
import type { FilmFileRule } from '../records/film-file.js';
import { describesFilm, FILM_NAMES, ORIGINAL_TITLE_NAMES, TYPE_NAMES } from '../records/film-names.js';
import { ID_SYSTEMS } from '../records/film-identity.js';
import { LIST_NAMES } from '../sources/columns.js';
import type { JsonObject } from '../sources/json-records.js';
import { isNested } from '../sources/json-reader.js';
import { plainName, Vocabulary } from '../sources/vocabulary.js';

/** The keys under which Jellyfin, Emby, Kodi and TMDB keep a film's ids. */
const ID_GROUPS = ['providerids', 'uniqueid', 'externalids'];
const nestedIdNames = (system: string): string => ID_GROUPS.map((group) => `${group}${system} ${group}${system}id`).join(' ');

/** These columns are certain to hold the person's own rating. */
const OWN_STARS = 'yourrating myrating starvalue';

const NAMES = {
  film: 'filmid movieid itemid > film movie item',
  ...FILM_NAMES,
  imdb: `${FILM_NAMES.imdb} > ${nestedIdNames('imdb')}`,
  tmdb: `${FILM_NAMES.tmdb} > ${nestedIdNames('tmdb')}`,
  'original-title': ORIGINAL_TITLE_NAMES,
  type: TYPE_NAMES,
  url: 'url uri link',
  profile: `profilename > ${LIST_NAMES.user}`,
  date: `listedat utctitleadddate eventutcts ${LIST_NAMES.date.replace(' ratedat', '')}`,
  rated: 'daterated ratedat ratedon lastratedat',
  order: LIST_NAMES.order,
  stars: `${OWN_STARS} > stars star rating ratings rating10 > userrating > myscore > yourscore > score`,
  thumbs: 'thumbsvalue',
} as const;

export type PersonalField = keyof typeof NAMES;
export const PERSONAL_FIELDS = Object.keys(NAMES) as readonly PersonalField[];

const VOCABULARY = new Vocabulary(NAMES);
const IDENTIFYING: readonly PersonalField[] = ['title', 'film', 'original-title', ...ID_SYSTEMS];
/** A Letterboxd list begins with this title, and a table about the list itself. */
const LETTERBOXD_TITLE = 'letterboxdlistexport';

export interface Service {
  readonly name: string;
  /** The highest rating, if it is not 5. */
  readonly scale?: number;
  /** Columns that do not mean what their names suggest. */
  readonly misleading?: readonly string[];
}

/** Each service is recognized by having all the columns of one of its signatures. */
const SERVICES: readonly (Service & { readonly signatures: readonly string[] })[] = [
  { name: 'IMDb', scale: 10, signatures: ['const yourrating', 'const titletype'] },
  { name: 'Letterboxd', signatures: ['name letterboxduri', 'position name year url description'] },
  { name: 'Netflix', signatures: ['profilename titlename'] },
  { name: 'Plex', scale: 10, misleading: ['rating'], signatures: ['ratingkey'] },
  { name: 'Trakt', scale: 10, signatures: ['type idstrakt'] },
  { name: 'Triptych', signatures: ['film status candidates'] },
];

/** Returns the service whose exports have these columns. */
export function serviceOf(names: readonly string[]): Service | undefined {
  const plain = new Set(names.map(plainName));
  return SERVICES.find(({ signatures }) => signatures.some((signature) => signature.split(' ').every((name) => plain.has(name))));
}

const RATING = /rating|score|stars/;
/** Marks a column as other people's rating, an age rating, or a fact about a rating. */
const NOT_OWN =
  /imdb|tmdb|trakt|letterboxd|tomato|meta|critic|audience|community|average|avg|official|content|mpaa|age|key|type|count|image|date|id$/;

/** Returns the columns that could each hold the person's rating, if the file has several and none is certain to. */
export function rivalRatings(names: readonly string[]): string[] {
  const misleading = serviceOf(names)?.misleading ?? [];
  const rivals = names.filter((name) => {
    const plain = plainName(name);
    return RATING.test(plain) && !NOT_OWN.test(plain) && !misleading.includes(plain);
  });
  const isCertain = rivals.some((name) => OWN_STARS.split(' ').includes(plainName(name)));
  return rivals.length > 1 && !isCertain ? rivals : [];
}

/** Returns whether a row of Netflix's viewing activity is a trailer, or was played without the person's choice. */
export function isUnchosen(names: readonly string[], values: readonly unknown[]): boolean {
  return values.some((value, at) => {
    if (typeof value !== 'string' || value.trim() === '') return false;
    const name = names[at]!;
    return (
      /^supplemental.?video.?type$/i.test(name) || (/^attributes$/i.test(name) && /^Autoplayed: user action: None/i.test(value))
    );
  });
}

const isObject = (value: unknown): value is JsonObject => isNested(value) && !Array.isArray(value);

/** Gives each nested id a key of its own, such as `ProviderIds.Imdb`. Plex has them as `"Guid": [{"id": "imdb://tt0113277"}]`. */
function withNestedIds(entry: JsonObject): JsonObject {
  const ids = Object.entries(entry).flatMap(([key, value]): (readonly [string, unknown])[] => {
    if (isObject(value) && ID_GROUPS.includes(plainName(key)))
      return Object.entries(value).map(([system, id]) => [`${key}.${system}`, id]);
    if (key !== 'Guid' || !Array.isArray(value)) return [];
    const links = value.map((guid: unknown) =>
      /^(imdb|tmdb):\/\/(\w+)$/.exec(isObject(guid) && typeof guid['id'] === 'string' ? guid['id'] : ''),
    );
    return links.flatMap((link) => (link === null ? [] : [[`externalIds.${link[1]}`, link[2]]]));
  });
  return ids.length === 0 ? entry : { ...entry, ...Object.fromEntries(ids) };
}

/** Extracts the film from a Trakt entry, such as `{"type": "movie", "movie": {"title": "Heat", "ids": {"imdb": "tt0113277"}}}`. */
function flatten(entry: JsonObject): JsonObject {
  const { movie, show, season, episode, person, film, ...rest } = entry;
  const [type, subject] =
    Object.entries({ episode, season, show, person, movie, film }).find(([, value]) => isObject(value)) ?? [];
  if (!isObject(subject)) return withNestedIds(entry);
  const { title, name, year, ids, original_title: originalTitle } = subject;
  // A season has no title of its own, and an episode's title is ambiguous without the show.
  const parent = subject !== show && isObject(show) ? show : undefined;
  const titles = [parent?.['title'], title ?? name].filter((part) => typeof part === 'string' || typeof part === 'number');
  const known = ID_SYSTEMS.map((system) => [`ids.${system}`, isObject(ids) ? ids[system] : undefined] as const);
  const lifted = {
    type,
    title: titles.length > 0 ? titles.join(': ') : undefined,
    year: year ?? parent?.['year'],
    originalTitle,
    ...Object.fromEntries(known),
  };
  return { ...Object.fromEntries(Object.entries(lifted).filter(([, value]) => value !== undefined)), ...rest };
}

export const PERSONAL_FILE: FilmFileRule<PersonalField> = {
  needed: ['title'],
  examples: { column: '--column title=Movie_Name --column year=movie.year', header: 'title,year,date' },
  columnsOf(cells, named) {
    const given = Object.values(named).map(plainName);
    const ignored = serviceOf(cells)?.misleading?.filter((name) => !given.includes(name)) ?? [];
    return VOCABULARY.columnsOf(
      cells.map((name) => (ignored.includes(plainName(name)) ? '' : name)),
      named,
      (has) => IDENTIFYING.some(has) && (Object.keys(named) as PersonalField[]).every(has),
    );
  },
  isPreamble: (cells) => cells.some((cell) => plainName(cell).startsWith(LETTERBOXD_TITLE)),
  isData: describesFilm,
  isOwn: (names) => serviceOf(names)?.name === 'Triptych',
  flatten,
};
