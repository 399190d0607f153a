/** Parses the values of a film in the formats that catalogs commonly use. `checkFilm` validates ranges and lengths. */
import type { Json } from '@app/films';
import { cqlLiteral } from '../declared/cql-literal.js';
import { postgresArray } from '../declared/typed-value.js';
import { bare, isPlaceholder, numberIn } from '../sources/item-record.js';
import { JsonNumber, objectIn } from '../sources/json-records.js';
import { isNested } from '../sources/json-reader.js';
import { type DecimalSign, numberOf } from '../sources/number-text.js';
import { quoted, SourceError } from '../sources/source-error.js';

/** TMDB's lists of films give genres only by these numbers. */
const TMDB_GENRES: Readonly<Record<number, string>> = {
  12: 'Adventure',
  14: 'Fantasy',
  16: 'Animation',
  18: 'Drama',
  27: 'Horror',
  28: 'Action',
  35: 'Comedy',
  36: 'History',
  37: 'Western',
  53: 'Thriller',
  80: 'Crime',
  99: 'Documentary',
  878: 'Science Fiction',
  9648: 'Mystery',
  10402: 'Music',
  10749: 'Romance',
  10751: 'Family',
  10752: 'War',
  10770: 'TV Movie',
};

export const tmdbGenres = (ids: unknown): string[] =>
  (String(ids).match(/\d+/g) ?? []).flatMap((id) => TMDB_GENRES[Number(id)] ?? []);

/** Matches a Python string literal with its preceding key, if any. If a key's value is not a string, matches the key and its colon. */
const PYTHON_STRING = /(?:['"](\w+)['"]: ?(?=['"]))?(?:'([^']*)'|"([^"]*)")(:)?/g;

/**
 * Reads a list of names: an array of strings or of objects with a `name`, such an array as JSON, Python, cqlsh or
 * PostgreSQL text, or text with separators. `Thriller/Suspense` is one name.
 * @throws SourceError
 */
export function namesIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(nameIn);
  if (typeof value !== 'string') return nameIn(value);
  const text = bare(value);
  const collection = /^[[{]'/.test(text) ? cqlLiteral(text) : undefined;
  if (Array.isArray(collection)) return namesIn(collection);
  if (text.startsWith('{') && text.endsWith('}')) return namesIn(postgresArray(text));
  if (text.startsWith('[') && text.endsWith(']')) {
    const parsed = jsonIn(text);
    if (parsed !== undefined) return namesIn(parsed);
    const strings = [...text.matchAll(PYTHON_STRING)];
    const names = strings.filter(([, key = 'name', , , colon]) => key === 'name' && colon === undefined);
    if (strings.length > 0) return names.map(([, , single, double]) => single ?? double!);
  }
  if (text === '(no genres listed)' || isPlaceholder(text)) return [];
  return text
    .split(text.includes('|') ? '|' : /[,;\n]| \/ /)
    .map(bare)
    .filter((name) => name !== '');
}

function nameIn(value: unknown): string[] {
  const name = isNested(value) ? value['name'] : value;
  if (typeof name === 'string') return name.trim() === '' ? [] : [name];
  if (value === null || value === undefined) return [];
  throw new SourceError(`${quoted(JSON.stringify(value))} is not a name`);
}

/** Parses the JSON in a cell. Returns undefined if it is malformed, or exceeds the limits of a record. */
export function jsonIn(text: string): unknown {
  try {
    const values = Object.values(objectIn(`{"":${text.replaceAll(/[\r\n]/g, ' ')}}`));
    return values.length === 1 ? values[0] : undefined;
  } catch (error) {
    if (error instanceof SourceError) return undefined;
    throw error;
  }
}

const CLOCK = /^(\d{1,2}):([0-5]\d)(?::([0-5]\d))?$/;
const HOURS_AND_MINUTES =
  /^(?:pt)?(?:(\d+) ?(?:hours?|hrs?|h|std)\.?,? ?)?(?:(\d+) ?(?:minutes?|minuten|mins?|mn|m|')?\.?)?(?:(\d+)s)?$/i;
const DURATION_MAX_LENGTH = 40;

/**
 * Reads `142`, `142 min`, `2h 22m`, `2:22`, `2:22:00` or `PT2H22M`.
 * @throws SourceError
 */
export function minutesIn(text: string, decimal: DecimalSign | undefined): number {
  if (numberOf(text, decimal) !== null) return numberIn('runtime', text, decimal);
  const plain = text.normalize('NFKC');
  const match = plain.length > DURATION_MAX_LENGTH ? null : (CLOCK.exec(plain) ?? HOURS_AND_MINUTES.exec(plain));
  // 95:30 would be minutes and seconds.
  if (match === null || (CLOCK.test(plain) && Number(match[1]) > 15))
    throw new SourceError(`${quoted(text)} is not a runtime, such as 142, 142 min or 2h 22m`);
  const [, hours = '0', minutes = '0', seconds = '0'] = match;
  return Number(hours) * 60 + Number(minutes) + Math.round(Number(seconds) / 60);
}

/**
 * Reads a score such as `8.5`, `8,5`, `8.5/10` or `87%`. A score is below 1,000, so any separator is a decimal separator.
 * @throws SourceError
 */
export function scoreIn(text: string, max: 10 | 100): number {
  const number = text.replace(max === 10 ? /\s?\/\s?10$/ : /\s?(?:%|\/\s?100)$/, '');
  return numberIn('score', number, number.includes(',') ? 'comma' : 'point');
}

/**
 * Reads a count such as `1,234` or `1.234`. A count is an integer, so a separator before three digits is a thousands separator.
 * @throws SourceError
 */
export const countIn = (text: string): number => numberIn('count', text, text.includes(',') ? 'point' : 'comma');

/** Converts parsed JSON to the value of a custom field. An integer that a double cannot hold becomes a string. */
export function customValueOf(value: unknown): Json {
  if (value instanceof JsonNumber) return /^-?\d{16,}$/.test(value.source) ? value.source : Number(value.source);
  if (Array.isArray(value)) return value.map(customValueOf);
  return isNested(value)
    ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, customValueOf(inner)]))
    : (value as Json);
}
