/** Reads a CSV or JSON file that describes one film in each record, and keeps the columns that it does not know. */
import type { HeaderRule } from '../sources/csv-header.js';
import { openCsv } from '../sources/csv-reader.js';
import type { CsvOptions } from '../sources/dialects.js';
import { within } from '../sources/field-rows.js';
import { bare, isMissing } from '../sources/item-record.js';
import { withHome } from '../sources/home-path.js';
import { type JsonObject } from '../sources/json-records.js';
import { isJson, isNested, JsonReader } from '../sources/json-reader.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { openText, type TextFile } from '../sources/text-file.js';
import { type NamesOf, plainName } from '../sources/vocabulary.js';
import { cellText, type Layout, NamedRecord } from './named-record.js';

/** Each field corresponds to the command-line option of the same name. */
export interface FilmFileOptions<F extends string> extends Omit<CsvOptions, 'exactIds'> {
  readonly column?: NamesOf<F> | undefined;
  readonly encoding?: string | undefined;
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

/** Limits the detection of the dialect, so that a huge file reaches the limit on films quickly. */
const DIALECT_WITHIN_ROWS = 250_000;

/** @throws SourceError */
export async function openFilmFile<F extends string>(
  name: string,
  rule: FilmFileRule<F>,
  options: FilmFileOptions<F>,
  signal?: AbortSignal,
): Promise<FilmFile<F>> {
  const file = await openText(withHome(name), options.encoding, signal);
  const records = isJson(file) ? () => jsonFilms(file, rule, options) : () => csvFilms(file, rule, options);
  return { name: file.name, modifiedMs: file.modifiedMs, beginsWithObject: file.firstCharacter === '{', records };
}

async function* csvFilms<F extends string>(
  file: TextFile,
  rule: FilmFileRule<F>,
  options: FilmFileOptions<F>,
): AsyncGenerator<NamedRecord<F>> {
  const table = await openCsv(file, { ...options, exactIds: false }, options.column ?? {}, {
    ...rule,
    importsAll: true,
    rowsMax: DIALECT_WITHIN_ROWS,
    // A title or a custom field can be "NULL".
    meaningOf: (cell, field) => (field !== undefined && !field.endsWith('title') && isMissing(cell) ? '' : cellText(cell ?? '')),
  });
  const names = table.cells.map(bare);
  const layout: Layout<F> = { names, columns: table.columns, isCsv: true, isOwn: rule.isOwn(names) };
  for await (const rows of table.batches((cells, line) => ({ texts: cells.map((cell) => cell ?? ''), line })))
    for (const { texts, line } of rows) yield new NamedRecord(layout, texts, line);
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
  const named: NamesOf<F> = options.column ?? {};
  const given = Object.entries(named) as [F, string][];
  const reader = new JsonReader(named, (names): Layout<F> => {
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
    return { names, columns, isCsv: false, isOwn: rule.isOwn(names) };
  });
  let isFirst = true;
  for await (const { object: nested, line } of reader.records(file, options, true)) {
    if (isFirst && file.firstCharacter === '{') within(file, line, () => rejectList(nested));
    isFirst = false;
    const withPaths = reader.withNamedPaths(nested);
    const object = rule.flatten?.(withPaths) ?? withPaths;
    const layout = within(file, line, () => reader.layoutOf(Object.keys(object)));
    yield new NamedRecord(layout, Object.values(object), line);
  }
}
