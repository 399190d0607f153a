/** Reads the fields of JSON objects, from a file or from Redis. */
import { DECLARED_LIST_TABLES } from '@app/contracts';
import { partsOfRow } from '@app/privacy';
import { type Columns, columnsOf, type Field, type NamedColumns } from './columns.js';
import { type FieldRows, SKIPPED, within } from './field-rows.js';
import type { FileOptions } from './file-options.js';
import type { FieldTexts } from './item-record.js';
import { JsonReader } from './json-reader.js';
import { JsonNumber, type JsonObject } from './json-records.js';
import { unambiguous } from './number-text.js';
import { isImported } from './other-columns.js';
import { entriesIn, exportedFavorite, isExportedLine, isOwnersExport } from './own-export.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';

export function jsonTable(file: TextFile, options: FileOptions): FieldRows {
  const { columns = {} } = options;
  const shapes = new ObjectShapes(columns, options);
  const isFavorites = (options.table ?? 'favorites') === 'favorites';
  let isOrdered = false;
  const recordsIn = (object: JsonObject): JsonObject[] => {
    const isLine = isExportedLine(object);
    const list = isLine && partsOfRow({ table: DECLARED_LIST_TABLES.set, row: textIn(object['row'], 'row', 'id') })?.list;
    if (list) throw new SourceError(`this item belongs to a declared list: add --list ${list.name}`);
    isOrdered = isLine || isOwnersExport(object);
    if (!isOwnersExport(object)) return [object];
    if (options.table === undefined) throw new SourceError('this export can hold several lists: choose one with --list');
    return entriesIn(object[options.table]).map((entry) => ({ user: object['userId'], ...entry }));
  };
  return {
    get isOrdered() {
      return isOrdered;
    },
    names: columns,
    notes: () => [],
    async *batches() {
      for await (const { object, line } of shapes.records(file, options)) {
        yield within(file, line, () =>
          recordsIn(object).map((one) => {
            const value = isOrdered && isFavorites ? exportedFavorite(one) : undefined;
            return shapes.textsOf(one).map((texts) => ({ line, isExact: isOrdered, texts, value }))[0] ?? SKIPPED;
          }),
        );
      }
    },
  };
}

/** Reads the fields of the objects of a list. */
export class ObjectShapes extends JsonReader<Field, { readonly columns: Columns }> {
  constructor(
    names: NamedColumns,
    private readonly options: Parameters<typeof isImported>[3],
  ) {
    super(names, (keys) => ({ columns: listColumnsOf(keys, names) }));
  }

  /** Returns nothing for a skipped object. @throws SourceError if it has no user or film, or if its keys are ambiguous */
  textsOf(given: JsonObject): FieldTexts[] {
    const object: JsonObject = isExportedLine(given)
      ? { user: given['row'], film: given['item'], date: given['writtenAt'], ...(given['value'] as JsonObject | null) }
      : this.withNamedPaths(given);
    const keys = Object.keys(object);
    const { columns } = this.layoutOf(keys);
    if (!isImported(keys, Object.values(object), columns, this.options, 'key')) return [];
    const texts: Partial<Record<Field, string>> = {};
    for (const [field, at] of Object.entries(columns) as [Field, number][]) {
      texts[field] = textIn(object[keys[at]!], keys[at]!, field);
    }
    return [texts];
  }
}

function listColumnsOf(keys: readonly string[], named: NamedColumns): Columns {
  // Require only these two fields, because the others may be missing from individual objects.
  const columns = columnsOf(keys, named, ['user', 'film']);
  if (columns === null)
    throw new SourceError(
      `no user and film among ${keys.slice(0, 10).map(quoted).join(', ')}: name the keys, for example --column user=customer. For one person's list from Trakt, add --user NAME`,
    );
  return columns;
}

/** The wrappers in which MongoDB exports a single value. */
export const WRAPPER: RegExp = /^\$(?:date|oid|uuid|number(?:Int|Long|Double|Decimal))$/;

const TIMESTAMP_KEYS = ['_seconds', 'seconds', '_nanoseconds', 'nanoseconds', 'nanos'];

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
    const time = field === 'date' ? timestampIn(value) : null;
    if (time !== null) return time;
    const inner = Object.entries(value).find(([name]) => name === field || WRAPPER.test(name));
    if (inner !== undefined) return textIn(inner[1], key, field);
  }
  const [inner] = typeof value === 'object' && !Array.isArray(value) ? Object.keys(value) : [];
  const help = inner === undefined ? '' : `. Name a nested key by its path, as in --column FIELD=${key}.${inner}`;
  throw new SourceError(`${quoted(key)} is ${quoted(JSON.stringify(value))}: expected a string or a number${help}`);
}

/** Converts a timestamp of Firestore or Protocol Buffers, such as {"_seconds": 1, "_nanoseconds": 0}, to ISO 8601. */
export function timestampIn(value: object): string | null {
  const [, seconds, nanos = ''] =
    /^\{"_?seconds":"?(-?\d{1,11})"?(?:,"_?nano(?:second)?s":(\d{1,9}))?\}$/.exec(JSON.stringify(value, TIMESTAMP_KEYS)) ?? [];
  if (seconds === undefined || Object.keys(value).some((key) => !TIMESTAMP_KEYS.includes(key))) return null;
  return new Date(1_000 * Number(seconds))
    .toISOString()
    .replace('.000', `.${nanos.padStart(9, '0').replace(/(?:000){1,2}$/, '')}`);
}
