/** Reads and validates all films of a catalog file. */
import { hash } from 'node:crypto';
import { CATALOG_BYTES_MAX, CATALOG_FILMS_MAX, type Film } from '@app/films';
import { counted } from '@app/terminal';
import { type FilmFileOptions, openFilmFile } from '../records/film-file.js';
import { idKeys, kindOfFilm } from '../records/film-identity.js';
import { columnsLine, type Layout } from '../records/named-record.js';
import { ErrorCollector } from '../sources/error-collector.js';
import { within } from '../sources/field-rows.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { type CatalogField, catalogFile, isKeyAmong, memberOf } from './catalog-columns.js';
import { filmOfRecord, type ValueOptions } from './film-of-record.js';
import { planOf, type RecordPlan } from './record-plan.js';

/** Each field corresponds to the command-line option of the same name. */
export interface CatalogFileOptions extends FilmFileOptions<CatalogField>, ValueOptions {
  readonly custom?: readonly string[] | undefined;
  readonly ignore?: readonly string[] | undefined;
  readonly duplicates?: 'latest' | undefined;
}

export interface FilmRow {
  /** The film's id is a placeholder unless `hasId` is true. */
  readonly film: Film;
  readonly hasId: boolean;
  /** If false, the title is a placeholder, and the row can only update a stored film. */
  readonly hasTitle: boolean;
  readonly line: number;
  readonly plan: RecordPlan;
}

export interface CatalogFile {
  readonly name: string;
  /** In the order of the file, with each film once. */
  readonly rows: readonly FilmRow[];
  /** Whether the file is a JSON object with a single film. Such a file may be a saved error response. */
  readonly isOneObject: boolean;
  /** For each custom field with a value, except a release date, the name by which `--custom` and `--ignore` refer to it. */
  readonly customFields: ReadonlyMap<string, string>;
  /** Lines that tell the user how the file was interpreted. */
  readonly reading: readonly string[];
}

const ERRORS_SHOWN = 20;
const KEYS_SHOWN = 30;
/** Records with the same columns share a plan. This limit keeps the summary short if every record has different columns. */
const LAYOUTS_DESCRIBED = 1_000;

/**
 * @param limits reading stops as soon as the file has more records, or its films take more bytes as JSON
 * @throws SourceError that gives the line and the cause for each of the first errors
 */
export async function readCatalogFile(
  name: string,
  options: CatalogFileOptions,
  signal?: AbortSignal,
  limits: { readonly films: number; readonly bytes: number } = { films: CATALOG_FILMS_MAX, bytes: CATALOG_BYTES_MAX },
): Promise<CatalogFile> {
  const { custom = [], ignore = [] } = options;
  const file = await openFilmFile(name, catalogFile([...custom, ...ignore]), options, signal);
  const errors = new ErrorCollector(ERRORS_SHOWN);
  const plans = new Map<Layout<CatalogField>, RecordPlan>();
  const films = new DistinctFilms(options.duplicates !== undefined);
  let count = 0;
  try {
    for await (const record of file.records()) {
      if (++count > limits.films)
        throw new SourceError(`${file.name} has more than ${limits.films} films, which is the limit for a catalog`);
      const { layout, line } = record;
      const plan = plans.get(layout) ?? planOf(layout, ignore);
      plans.set(layout, plan);
      errors.collect(() => within(file, line, () => films.add({ ...filmOfRecord(record, plan, options), line, plan })));
      if (films.bytes > limits.bytes)
        throw new SourceError(
          `${file.name} has more than ${limits.bytes / 2 ** 20} MiB of films, which is the limit for a catalog: omit large columns with --ignore`,
        );
    }
  } catch (error) {
    // A syntax error ends the reading, and is reported together with the earlier errors.
    errors.add(error);
  }
  errors.raise();
  for (const [option, names] of Object.entries({ custom, ignore })) {
    const absent = names.find((one) => ![...plans.keys()].some((layout) => mayHave(layout, one)));
    if (absent !== undefined) throw new SourceError(`${file.name} has no column ${quoted(absent)}, which --${option} names`);
  }
  const { rows } = films;
  const keys = new Set<string>();
  const customFields = new Map<string, string>();
  const columns = new Set(
    [...plans].flatMap(([{ names }, plan]) => plan.custom.flatMap(([at, key]) => (names[at] === key ? key : []))),
  );
  for (const { film, plan } of rows) {
    for (const key in film.custom) {
      keys.add(key);
      if (key !== plan.releasedKey) customFields.set(key, columns.has(key) ? key : `custom.${key}`);
    }
  }
  const more = keys.size > KEYS_SHOWN ? ` and ${keys.size - KEYS_SHOWN} more` : '';
  const reading = [
    `${counted(rows.length, 'film')} in ${file.name}`,
    rows.length > 0 && columnsLine([...plans.keys()].slice(0, LAYOUTS_DESCRIBED)),
    keys.size > 0 && `custom fields, which devices can read: ${[...keys].slice(0, KEYS_SHOWN).map(quoted).join(', ')}${more}`,
    count > rows.length && `${counted(count - rows.length, 'repeated film')} imported once`,
  ];
  return {
    name: file.name,
    rows,
    customFields,
    isOneObject: file.beginsWithObject && count === 1,
    reading: reading.filter((line) => typeof line === 'string'),
  };
}

function mayHave({ names, columns }: Layout<CatalogField>, name: string): boolean {
  const [parent, key] = memberOf(name) ?? [];
  if (parent !== 'custom') return isKeyAmong(names)(name);
  // It can also be a key within the column `custom`, or that of an unnamed column, which ends with the column's number.
  return columns.custom !== undefined || isKeyAmong(names)(key!) || / \d+$/.test(name);
}

/** Two records are the same film if they have the same id or, without ids, share an external id or are identical. */
class DistinctFilms {
  readonly rows: FilmRow[] = [];
  /** The size of all films as JSON in UTF-8. */
  bytes = 0;
  /** The index in `rows` of the film with each key. */
  readonly #places = new Map<string, number>();

  constructor(private readonly takesLatest: boolean) {}

  /** @throws SourceError if an earlier record has different data for the same film */
  add(read: FilmRow): void {
    // A substring keeps its whole chunk of the file in memory, including the ignored columns, so store a copy instead.
    const row = { ...read, film: JSON.parse(JSON.stringify(read.film)) as Film };
    const { film, hasId } = row;
    const keys = hasId ? [`the id ${film.id}`] : idKeys(film.externalIds, kindOfFilm(film));
    if (keys.length === 0) keys.push(contentKey(film));
    const shared = keys.find((key) => this.#places.has(key));
    const at = shared === undefined ? this.rows.length : this.#places.get(shared)!;
    const other = this.rows[at];
    if (other !== undefined && !this.takesLatest && contentKey(other.film) !== contentKey(film)) {
      const id = hasId
        ? `the id ${quoted(film.id)}`
        : `the ${shared!.split(' ')[0]} id ${quoted(shared!.split(' ').slice(2).join(' '))}`;
      throw new SourceError(
        `line ${other.line} also has ${id}, with different data: correct one of them, or keep the later one with --duplicates latest`,
      );
    }
    this.rows[at] = row;
    this.bytes += bytesOf(row) - (other === undefined ? 0 : bytesOf(other));
    for (const key of keys) this.#places.set(key, at);
  }
}

const bytesOf = ({ film }: FilmRow): number => Buffer.byteLength(JSON.stringify(film));

const sorted = (object: object | undefined): unknown => Object.entries(object ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1));

/** Returns a hash of everything but the id. The order of custom fields does not matter. */
export const contentKey = (film: Film): string =>
  hash(
    'sha1',
    JSON.stringify(sorted({ ...film, id: '', externalIds: sorted(film.externalIds), custom: sorted(film.custom) })),
    'base64url',
  );
