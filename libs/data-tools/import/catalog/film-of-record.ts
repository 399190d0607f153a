/** Turns one record of a catalog file into a valid film. */
import { checkFilm, type Film, type FilmProblem, type Json } from '@app/films';
import { ID_SYSTEMS, splitYear, usualId } from '../records/film-identity.js';
import { cellText, type NamedRecord } from '../records/named-record.js';
import { releaseYearIn, yearIn } from '../records/year-text.js';
import { idOf } from '../sources/item-record.js';
import { JsonNumber, type JsonObject } from '../sources/json-records.js';
import { isNested } from '../sources/json-reader.js';
import { textIn } from '../sources/json-rows.js';
import type { DecimalSign } from '../sources/number-text.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { plainName } from '../sources/vocabulary.js';
import type { CatalogField } from './catalog-columns.js';
import { countIn, customValueOf, jsonIn, minutesIn, namesIn, scoreIn, tmdbGenres } from './film-values.js';
import type { RecordPlan } from './record-plan.js';

export interface ValueOptions {
  readonly decimal?: DecimalSign | undefined;
  readonly exactIds?: boolean | undefined;
  /** The URL to which poster paths are relative. */
  readonly posterBase?: string | undefined;
}

type Row = NamedRecord<CatalogField>;

/** The placeholder for a film's id until an id is derived. */
const NO_ID = '~';
/** The placeholder for the title in a record that only updates a stored film. */
const NO_TITLE = '~';
const TMDB_POSTERS = 'https://image.tmdb.org/t/p/w500';

/**
 * @returns the film, and whether the record gives its id and its title
 * @throws SourceError; the caller adds the location
 */
export function filmOfRecord(
  row: Row,
  plan: RecordPlan,
  options: ValueOptions,
): { readonly film: Film; readonly hasId: boolean; readonly hasTitle: boolean } {
  /** Names the column in any error. */
  const read = <T>(field: CatalogField, parse: (text: string) => T, textOf = (): string => row.text(field)): T | null => {
    if (!row.has(field)) return null;
    try {
      const text = textOf();
      return text === '' ? null : parse(text);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      throw new SourceError(
        `${row.nameOf(field)}: ${error.message} (to keep the column as it is, add --custom ${quoted(row.nameOf(field))})`,
      );
    }
  };
  const names = (field: CatalogField): string[] => {
    const value = row.value(field);
    return (
      read(
        field,
        (text) => namesIn(typeof value === 'string' ? text : value),
        typeof value === 'string' ? undefined : () => 'nested',
      ) ?? []
    );
  };
  const text = (field: CatalogField, check: (text: string) => string = String): string | null =>
    isList(row.value(field)) ? names(field).join(', ') || null : read(field, check);

  /** TMDB and others write 0 for an unknown value. In Triptych's own exports, 0 is kept. */
  const unlessZero = (value: number | null): number | null => (value === 0 && !row.layout.isOwn ? null : value);

  const id = idIn(row, options);
  const hasTitle = row.has('title');
  if (!hasTitle && id === null) throw new SourceError('no id and no title');
  const written = hasTitle ? row.verbatim('title') : NO_TITLE;
  if (written === '') throw new SourceError('no title');
  // MovieLens has no column for the year.
  const { title, year } =
    row.has('year') || row.has('released')
      ? { title: written, year: read('year', yearIn) ?? read('released', releaseYearIn) }
      : splitYear(written);
  const genres = [...(row.layout.isOwn ? [row.text('genre')].filter(Boolean) : names('genre')), ...names('genres')];
  const input = {
    id: id ?? NO_ID,
    title,
    year,
    genres: genres.length === 0 && plan.genreIdsAt !== -1 ? tmdbGenres(row.values[plan.genreIdsAt]) : genres,
    director: text('director', rejectPersonIds),
    runtimeMinutes: unlessZero(read('runtime', (value) => minutesIn(value, options.decimal))),
    mpaaRating: text('age-rating'),
    distributor: text('distributor'),
    imdbRating: unlessZero(read('imdb-rating', (value) => scoreIn(value, 10))),
    imdbVotes: read('imdb-votes', countIn),
    rottenTomatoes: read('rotten-tomatoes', (value) => scoreIn(value, 100)),
    posterUrl: read('poster', (value) =>
      posterUrlOf(
        value,
        options.posterBase ??
          (plainName(row.nameOf('poster')) === 'posterpath' && /^\/\w+\.\w+$/.test(value) ? TMDB_POSTERS : undefined),
      ),
    ),
    externalIds: externalIdsOf(row, plan, id),
    custom: customOf(row, plan),
  };
  return { film: validFilm(input), hasId: id !== null, hasTitle };
}

/** @throws SourceError that quotes the invalid values */
export function validFilm(input: unknown): Film {
  const { film, problems } = checkFilm(input);
  if (film !== undefined) return film;
  const described = ({ field, message }: FilmProblem): string => {
    const value = field.split('.').reduce((parent, key) => (isNested(parent) ? parent[key] : undefined), input);
    if (field !== 'film')
      return `${field} ${message}${isNested(value) || value === undefined ? '' : `, but is ${typeof value === 'string' ? quoted(value) : JSON.stringify(value)}`}`;
    const sizes = Object.entries((input as Film).custom ?? {}).map(
      ([key, custom]) => [key, JSON.stringify(custom).length] as const,
    );
    const [largest] = sizes.toSorted((a, b) => b[1] - a[1])[0] ?? [];
    return `the film ${message}${largest === undefined ? '' : `: omit its largest column with --ignore ${quoted(largest)}`}`;
  };
  throw new SourceError(problems.slice(0, 3).map(described).join('; '));
}

const isList = (value: unknown): boolean => isNested(value) && !(value instanceof JsonNumber);

function idIn(row: Row, { exactIds }: ValueOptions): string | null {
  // IMDb's data sets use the IMDb id as their key.
  const field = !row.has('id') && plainName(row.nameOf('imdb')) === 'tconst' ? 'imdb' : 'id';
  const text = exactIds ? row.verbatim(field) : row.text(field);
  return text === '' ? null : idOf('id', text, { exactIds: exactIds || row.isLiteral(field) });
}

/** IMDb's `title.crew.tsv` has the ids of the directors, which must not replace their names. */
function rejectPersonIds(names: string): string {
  if (/^nm\d{7}/.test(names)) throw new SourceError(`${quoted(names)} has IMDb ids instead of names`);
  return names;
}

function posterUrlOf(text: string, base: string | undefined): string {
  if (/^[a-z][a-z0-9+.-]*:/i.test(text)) return text;
  if (base === undefined) throw new SourceError(`${quoted(text)} is not a URL: give the start of the URL with --poster-base`);
  return `${base.replace(/\/$/, '')}/${text.replace(/^\//, '')}`;
}

/** Returns the entries of a column that holds an object, such as `custom`. */
function entriesOf(row: Row, field: CatalogField): [string, unknown][] {
  const given = row.value(field);
  if (given === undefined || given === null || (typeof given === 'string' && row.text(field) === '')) return [];
  const value = typeof given === 'string' ? jsonIn(given) : given;
  if (isList(value) && !Array.isArray(value)) return Object.entries(value as JsonObject);
  const name = quoted(row.nameOf(field));
  throw new SourceError(`${name} must be a JSON object (to keep the column as it is, add --custom ${name})`);
}

function externalIdsOf(row: Row, plan: RecordPlan, id: string | null): Record<string, string> {
  const { isOwn, isCsv } = row.layout;
  const ids = new Map<string, string>();
  if (plan.isTmdb && /^\d+$/.test(id ?? '')) ids.set('tmdb', id!);
  if (!isOwn && /^tt\d{7,}$/.test(id ?? '')) ids.set('imdb', id!);
  // TMDB's `external_ids` has keys such as `imdb_id`.
  for (const [key, value] of entriesOf(row, 'external-ids'))
    ids.set(isOwn ? key : key.replace(/_id$/, ''), textIn(value, key, 'id'));
  for (const [at, key] of plan.externalIds) {
    const text = isCsv ? cellText(row.values[at] as string) : textIn(row.values[at], key, 'id');
    if (text !== '') ids.set(key, text);
  }
  for (const system of ID_SYSTEMS) {
    const text = row.text(system);
    if (/^\d[.,]\d+e\+\d+$/i.test(text))
      throw new SourceError(
        `${row.nameOf(system)}: ${quoted(text)} is a number that a spreadsheet has rounded: export it again as text`,
      );
    if (!/^0*$/.test(text)) ids.set(system, usualId(system, text));
  }
  return Object.fromEntries([...ids].filter(([, value]) => value !== ''));
}

function customOf(row: Row, plan: RecordPlan): Record<string, Json> {
  const entries = entriesOf(row, 'custom')
    .filter(([key]) => !plan.ignores(key))
    .map(([key, value]) => [key, customValueOf(value)] as const);
  for (const [at, key] of plan.custom) {
    const value = row.layout.isCsv ? cellText(row.values[at] as string) : customValueOf(row.values[at]);
    if (value !== '' || !row.layout.isCsv) entries.push([key, value]);
  }
  return Object.fromEntries(entries);
}
