/** Reads a CSV or JSON file that describes one film in each record, and keeps the columns that it does not know. */
import { isDeepStrictEqual } from 'node:util';
import { escapesOf } from '../sources/csv-escapes.js';
import { findHeader, givenHeader, type HeaderRule } from '../sources/csv-header.js';
import { csvRecords } from '../sources/csv-records.js';
import { checkWidth } from '../sources/csv-rows.js';
import { type Escapes, within } from '../sources/field-rows.js';
import { bare } from '../sources/film-record.js';
import { withHome } from '../sources/home-path.js';
import { type JsonObject, jsonRecords } from '../sources/json-records.js';
import { isNested, rejectCsvOptions, withNestedKey } from '../sources/json-rows.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { nameOf, openText, type TextFile, textOf } from '../sources/text-file.js';
import { type NamesOf, plainName } from '../sources/vocabulary.js';
import { type Layout, NamedRecord } from './named-record.js';

/** Each field corresponds to the command-line option of the same name. */
export interface FilmFileOptions<F extends string> {
  readonly column?: NamesOf<F> | undefined;
  readonly header?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
  readonly escapes?: Escapes | undefined;
}

export interface FilmFileRule<F extends string> extends HeaderRule<F> {
  /** Rearranges a JSON object before its keys are mapped to fields. */
  readonly flatten?: (object: JsonObject) => JsonObject;
  /** Returns whether this program wrote the file. Its text is then taken as written. */
  readonly isOwn: (names: readonly string[]) => boolean;
}

export interface FilmFile<F extends string> {
  readonly name: string;
  readonly modifiedMs: number;
  /** Whether the file begins with a JSON object, as opposed to an array or CSV. */
  readonly beginsWithObject: boolean;
  /** @throws SourceError with the line number, after yielding the preceding records */
  records(): AsyncIterable<NamedRecord<F>>;
}

/** Limits the search for backslash escapes, so that a huge file reaches the limit on films quickly. */
const ESCAPES_WITHIN_LINES = 250_000;
const LAYOUTS_CACHED = 1_000;

/** @throws SourceError */
export async function openFilmFile<F extends string>(
  name: string,
  rule: FilmFileRule<F>,
  options: FilmFileOptions<F>,
  signal?: AbortSignal,
): Promise<FilmFile<F>> {
  const file = await openText(withHome(name), options.encoding, signal);
  const records = /[[{]/.test(file.firstCharacter) ? () => jsonFilms(file, rule, options) : () => csvFilms(file, rule, options);
  return { name: file.name, modifiedMs: file.modifiedMs, beginsWithObject: file.firstCharacter === '{', records };
}

async function* csvFilms<F extends string>(
  file: TextFile,
  rule: FilmFileRule<F>,
  options: FilmFileOptions<F>,
): AsyncGenerator<NamedRecord<F>> {
  const { column: named = {}, header: given } = options;
  const header = await (given === undefined ? findHeader(file, named, rule) : givenHeader(file, given, named, rule));
  const { columns, separator } = header;
  const names = header.cells.map(bare);
  const layout: Layout<F> = { names, columns, isCsv: true, isOwn: rule.isOwn(names) };
  // IMDb's data sets do not quote values, and some of their titles begin with a quote.
  const isUnquoted = separator === '\t' && file.firstCharacter !== '"' && names.some((name) => plainName(name) === 'tconst');
  let detected: Promise<Escapes> | undefined;
  const detect = (): Promise<Escapes> => (detected ??= escapesOf(file, separator, [], ESCAPES_WITHIN_LINES));
  const escapes = options.escapes ?? (isUnquoted || layout.isOwn ? 'none' : detect);
  const all = [...names.keys()];
  const isHeader = repeatedHeader(names);
  for await (const record of csvRecords(file, { separator, escapes, isUnquoted })) {
    const { line } = record;
    const cells = isUnquoted ? record.cells.map(withoutSpreadsheetQuotes) : record.cells;
    // Concatenated files repeat their header.
    if (line <= header.line || within(file, line, () => isHeader(cells))) continue;
    const values = within(file, line, () => {
      checkWidth(record, header, all);
      return all.map((at) => textOf(cells[at] ?? ''));
    });
    if (values.some((value) => bare(value) !== '')) yield new NamedRecord(layout, values, line);
  }
}

/** Returns a function that tells whether a row repeats the header. It throws a SourceError if the order of the names differs. */
function repeatedHeader(names: readonly string[]): (cells: readonly string[]) => boolean {
  // In a single column, "Name" can be a title.
  const keyOf = (name: string): string => (names.length === 1 ? name : name.toLowerCase());
  const keys = names.map(keyOf);
  const [known, sorted] = [new Set(keys), keys.toSorted()];
  return (cells) => {
    const keyAt = (at: number): string => keyOf(bare(nameOf(cells[at] ?? '')));
    if (!known.has(keyAt(0))) return false;
    const found = keys.map((_, at) => keyAt(at));
    if (isDeepStrictEqual(found, keys)) return true;
    if (!isDeepStrictEqual(found.sort(), sorted)) return false;
    throw new SourceError('this looks like a header with a different column order: import the concatenated files separately');
  };
}

/** A spreadsheet that saves an unquoted file again quotes the values that contain a comma or a quote. */
function withoutSpreadsheetQuotes(cell: string): string {
  if (cell.length < 3 || !cell.startsWith('"') || !cell.endsWith('"')) return cell;
  const content = cell.slice(1, -1);
  return /[",]/.test(content) && !content.replaceAll('""', '').includes('"') ? content.replaceAll('""', '"') : cell;
}

/** Rejects a named list, such as `{"name": "Westerns", "items": [...]}`, which could be mistaken for a single film. */
function rejectList(object: JsonObject): void {
  const isFilm = (value: unknown): boolean => isNested(value) && ('title' in value || 'movie' in value);
  const [key] =
    Object.entries(object).find(
      ([name, value]) =>
        /^(?:results|films|movies|items|data|records|catalog)$/i.test(name) && Array.isArray(value) && value.some(isFilm),
    ) ?? [];
  if (key !== undefined)
    throw new SourceError(
      `this object may be one film, or a list of the films in ${quoted(key)}: save the films as a JSON array`,
    );
}

async function* jsonFilms<F extends string>(
  file: TextFile,
  rule: FilmFileRule<F>,
  options: FilmFileOptions<F>,
): AsyncGenerator<NamedRecord<F>> {
  rejectCsvOptions(file, options);
  const named: NamesOf<F> = options.column ?? {};
  const given = Object.entries(named) as [F, string][];
  const paths = given.map(([, name]) => name).filter((name) => name.includes('.'));
  const unseen = new Map(given);
  const layouts = new Map<string, Layout<F>>();
  const layoutOf = (names: readonly string[]): Layout<F> => {
    // An individual object may lack a key that `--column` names.
    const plain = new Set(names.map(plainName));
    const absent = given.filter(([, name]) => !plain.has(plainName(name)));
    const columns = rule.columnsOf([...names, ...absent.map(([, name]) => name)], named);
    if (columns === null) {
      const keys = names.slice(0, 10).map(quoted).join(', ');
      throw new SourceError(
        `no ${rule.needed.join(' and ')} among ${keys || 'no keys'}: name the keys, such as ${rule.examples.column}`,
      );
    }
    for (const [field] of absent) delete columns[field];
    for (const [field] of given) if (field in columns) unseen.delete(field);
    return { names, columns, isCsv: false, isOwn: rule.isOwn(names) };
  };
  for await (const { object: nested, line } of jsonRecords(file, true)) {
    if (layouts.size === 0 && file.firstCharacter === '{') within(file, line, () => rejectList(nested));
    const withPaths = paths.reduce(withNestedKey, nested);
    const object = rule.flatten?.(withPaths) ?? withPaths;
    const names = Object.keys(object);
    const shape = JSON.stringify(names);
    if (layouts.size === LAYOUTS_CACHED) layouts.clear();
    if (!layouts.has(shape))
      layouts.set(
        shape,
        within(file, line, () => layoutOf(names)),
      );
    yield new NamedRecord(layouts.get(shape)!, Object.values(object), line);
  }
  for (const [field, name] of unseen)
    throw new SourceError(`no record of ${file.name} has the key ${quoted(name)} of --column ${field}`);
}
