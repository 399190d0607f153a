/** Reads the fields of JSON objects, from a file or from Redis. */
import { type Columns, columnsOf, type Field, type NamedColumns } from './columns.js';
import { looksLikeDate } from './date-order.js';
import { asksForDate, type FieldRows, type TableOptions, unknownDates, within } from './field-rows.js';
import type { FieldTexts } from './film-record.js';
import { JsonNumber, type JsonObject, jsonRecords } from './json-records.js';
import { unambiguous } from './number-text.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';

/** @throws SourceError if a CSV-only option is given */
export function jsonTable(file: TextFile, options: TableOptions): FieldRows {
  rejectCsvOptions(file, options);
  const shapes = new ObjectShapes(options.columns, asksForDate(options));
  return {
    names: options.columns,
    notes: () => [],
    async *batches() {
      for await (const { object, line } of jsonRecords(file)) {
        yield [{ line, texts: within(file, line, () => shapes.textsOf(object)) }];
      }
      const missing = missingKey(options.columns, [shapes]);
      if (missing !== null) throw new SourceError(`no record of ${file.name} has ${missing}`);
    },
  };
}

/** @throws SourceError if a CSV-only option is given */
export function rejectCsvOptions(file: TextFile, options: Pick<TableOptions, 'header' | 'escapes'>): void {
  const misplaced = (['header', 'escapes'] as const).find((name) => options[name] !== undefined);
  if (misplaced !== undefined) throw new SourceError(`--${misplaced} applies only to CSV, but ${file.name} is JSON`);
}

/** Describes a `--column` key that has not appeared in any object yet, or returns null if there is none. */
export function missingKey(named: NamedColumns, readers: readonly ObjectShapes[]): string | null {
  const missing = Object.entries(named).find(([, name]) => !readers.some(({ matched }) => matched.has(name)));
  return missing === undefined ? null : `the key ${quoted(missing[1])} of --column ${missing[0]}`;
}

const SHAPES_CACHED = 1_000;
const CACHED_SHAPE_MAX_LENGTH = 10_000;

/** Reads the fields of objects, and caches the field mapping for each set of keys. */
export class ObjectShapes {
  /** The names in `named` that have occurred in at least one object. */
  readonly matched = new Set<string>();
  readonly #known = new Map<string, Columns>();
  /** The column names that may be paths to nested keys. */
  readonly #paths: readonly string[];

  /** @param rejectsUnknownDates whether to reject an object that has no recognized date key but holds a date under another key */
  constructor(
    private readonly named: NamedColumns,
    private readonly rejectsUnknownDates = false,
  ) {
    this.#paths = Object.values(named).filter((name) => name.includes('.'));
  }

  /** @throws SourceError if the object has no user or film, or if its keys are ambiguous */
  textsOf(given: JsonObject): FieldTexts {
    const object: JsonObject = isExported(given)
      ? { user: given['row'], film: given['item'], date: given['writtenAt'], ...(given['value'] as JsonObject | null) }
      : this.#paths.reduce(withNestedKey, given);
    const keys = Object.keys(object);
    const columns = this.#columnsOf(keys);
    if (this.rejectsUnknownDates && columns.date === undefined) {
      const used = Object.values(columns);
      const dated = dateKey(Object.entries(object).filter((_, at) => !used.includes(at)));
      if (dated !== undefined)
        throw this.named.date === undefined ? unknownDates('key', dated) : ignoredDate(dated, this.named.date);
    }
    const texts: Partial<Record<Field, string>> = {};
    for (const [field, at] of Object.entries(columns) as [Field, number][]) {
      texts[field] = textIn(object[keys[at]!], keys[at]!, field);
    }
    return texts;
  }

  #columnsOf(keys: readonly string[]): Columns {
    const shape = JSON.stringify(keys);
    const known = this.#known.get(shape);
    if (known !== undefined) return known;
    // Require only these two fields, because the others may be missing from individual objects.
    const columns = columnsOf(keys, this.named, ['user', 'film']);
    if (columns === null)
      throw new SourceError(
        `no user and film among ${keys.slice(0, 10).map(quoted).join(', ')}: name the keys, for example --column user=customer. For one person's list from Trakt, add --user NAME`,
      );
    for (const [field, name] of Object.entries(this.named)) if (field in columns) this.matched.add(name);
    if (this.#known.size === SHAPES_CACHED) this.#known.clear();
    if (shape.length <= CACHED_SHAPE_MAX_LENGTH) this.#known.set(shape, columns);
    return columns;
  }
}

/** Returns whether the object has the format that `triptych export` writes. */
const isExported = (object: JsonObject): boolean => ['row', 'item', 'writtenAt', 'value'].every((key) => key in object);

export const isNested = (value: unknown): value is JsonObject => typeof value === 'object' && value !== null;

/** Copies the value at a path such as `meta.added` to a top-level key of that name. */
export function withNestedKey(object: JsonObject, path: string): JsonObject {
  const child = (parent: unknown, key: string): unknown =>
    isNested(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
  const value = path.split('.').reduce(child, object);
  return value === undefined ? object : { [path]: value, ...object };
}

/** Returns the first key that holds a date, in the form that `--column` accepts. */
function dateKey(entries: readonly (readonly [string, unknown])[]): string | undefined {
  for (const [key, value] of entries) {
    if ((typeof value === 'string' || typeof value === 'number') && looksLikeDate(String(value))) return key;
    const inner = isNested(value) ? dateKey(Object.entries(value)) : undefined;
    if (inner !== undefined) return value instanceof JsonNumber || inner.startsWith('$') ? key : `${key}.${inner}`;
  }
  return undefined;
}

const ignoredDate = (key: string, named: string): SourceError =>
  new SourceError(
    `the key ${quoted(key)} has a date, but this record lacks ${quoted(named)} (from --column date): use one key for all dates, ` +
      'or specify a default date for such records: --undated 2024-12-31',
  );

/** The wrappers in which MongoDB exports a single value. */
const WRAPPER = /^\$(?:date|oid|uuid|number(?:Int|Long|Double|Decimal))$/;

/** In these fields, a number keeps its digits as written. */
const TEXT_FIELDS: ReadonlySet<string> = new Set(['user', 'film', 'device', 'id', 'title', 'original-title', 'profile']);

/** Unwraps nested values, such as {"addedFrom": {"device": ...}} from Triptych's own API. */
export function textIn(value: unknown, key: string, field: string): string {
  if (typeof value === 'string') return value;
  if (value === null || value === undefined) return '';
  if (typeof value === 'number' || value instanceof JsonNumber) {
    const source = value instanceof JsonNumber ? value.source : String(value);
    return TEXT_FIELDS.has(field) ? source : unambiguous(String(Number(source)));
  }
  if (typeof value === 'object') {
    const inner = Object.entries(value).find(([name]) => name === field || WRAPPER.test(name));
    if (inner !== undefined) return textIn(inner[1], key, field);
  }
  throw new SourceError(`${quoted(key)} is ${quoted(JSON.stringify(value))}: expected a string or a number`);
}
