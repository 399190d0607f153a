/** The columns of the lists that people export from other services, and how to recognize each service. */
import type { FilmFileRule } from '../records/film-file.js';
import { describesFilm, FILM_NAMES, ORIGINAL_TITLE_NAMES, TYPE_NAMES } from '../records/film-names.js';
import { ID_SYSTEMS } from '../records/film-identity.js';
import { LIST_NAMES } from '../sources/columns.js';
import type { JsonObject } from '../sources/json-records.js';
import { isNested } from '../sources/json-reader.js';
import { plainName, Vocabulary } from '../sources/vocabulary.js';

const NAMES = {
  film: 'filmid movieid itemid > film movie item',
  ...FILM_NAMES,
  'original-title': ORIGINAL_TITLE_NAMES,
  type: TYPE_NAMES,
  url: 'url uri link',
  profile: `profilename > ${LIST_NAMES.user}`,
  date: `listedat utctitleadddate eventutcts ${LIST_NAMES.date.replace(' ratedat', '')}`,
  rated: 'daterated ratedat ratedon',
  order: LIST_NAMES.order,
  stars: `yourrating myrating starvalue > ${LIST_NAMES.stars} rating10`,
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
}

/** Each service is recognized by having all the columns of one of its signatures. */
const SERVICES: readonly (Service & { readonly signatures: readonly string[] })[] = [
  { name: 'IMDb', scale: 10, signatures: ['const yourrating', 'const titletype'] },
  { name: 'Letterboxd', signatures: ['name letterboxduri', 'position name year url description'] },
  { name: 'Netflix', signatures: ['profilename titlename'] },
  { name: 'Trakt', scale: 10, signatures: ['type idstrakt'] },
  { name: 'Triptych', signatures: ['film status candidates'] },
];

/** Returns the service whose exports have these columns. */
export function serviceOf(names: readonly string[]): Service | undefined {
  const plain = new Set(names.map(plainName));
  return SERVICES.find(({ signatures }) => signatures.some((signature) => signature.split(' ').every((name) => plain.has(name))));
}

const isObject = (value: unknown): value is JsonObject => isNested(value) && !Array.isArray(value);

/** Extracts the film from a Trakt entry, such as `{"type": "movie", "movie": {"title": "Heat", "ids": {"imdb": "tt0113277"}}}`. */
function flatten(entry: JsonObject): JsonObject {
  const { movie, show, season, episode, person, film, ...rest } = entry;
  const [type, subject] =
    Object.entries({ episode, season, show, person, movie, film }).find(([, value]) => isObject(value)) ?? [];
  if (!isObject(subject)) return entry;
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
    return VOCABULARY.columnsOf(
      cells,
      named,
      (has) => IDENTIFYING.some(has) && (Object.keys(named) as PersonalField[]).every(has),
    );
  },
  isPreamble: (cells) => cells.some((cell) => plainName(cell).startsWith(LETTERBOXD_TITLE)),
  isFilm: describesFilm,
  isOwn: (names) => serviceOf(names)?.name === 'Triptych',
  flatten,
};
