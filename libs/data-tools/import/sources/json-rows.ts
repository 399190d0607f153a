/** Reads the fields of JSON objects, from a file or from Redis. */
import { DECLARED_LIST_TABLES } from '@app/contracts';
import { partsOfRow } from '@app/privacy';
import { type Columns, columnsOf, type Field, type NamedColumns } from './columns.js';
import { looksLikeDate } from './date-order.js';
import { asksForDate, type FieldRows, type TableOptions, unknownDates, within } from './field-rows.js';
import type { FieldTexts } from './film-record.js';
import { isNested, JsonReader, rejectCsvOptions, requireNamedKeys } from './json-reader.js';
import { JsonNumber, type JsonObject, jsonRecords } from './json-records.js';
import { unambiguous } from './number-text.js';
import { entriesIn, exportedFavorite, isExportedLine, isOwnersExport } from './own-export.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';

/** @throws SourceError if a CSV-only option is given */
export function jsonTable(file: TextFile, options: TableOptions): FieldRows {
  rejectCsvOptions(file, options);
  const shapes = new ObjectShapes(options.columns, asksForDate(options));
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
    names: options.columns,
    notes: () => [],
    async *batches() {
      for await (const { object, line } of jsonRecords(file)) {
        yield within(file, line, () =>
          recordsIn(object).map((one) => ({
            line,
            isExact: isOrdered,
            texts: shapes.textsOf(one),
            value: isOrdered && isFavorites ? exportedFavorite(one) : undefined,
          })),
        );
      }
      requireNamedKeys(file, options.columns, shapes);
    },
  };
}

/** Reads the fields of the objects of a list. */
export class ObjectShapes extends JsonReader<Field, { readonly columns: Columns }> {
  /** @param rejectsUnknownDates whether to reject an object that has no recognized date key but holds a date under another key */
  constructor(
    private readonly names: NamedColumns,
    private readonly rejectsUnknownDates = false,
  ) {
    super(names, (keys) => ({ columns: listColumnsOf(keys, names) }));
  }

  /** @throws SourceError if the object has no user or film, or if its keys are ambiguous */
  textsOf(given: JsonObject): FieldTexts {
    const object: JsonObject = isExportedLine(given)
      ? { user: given['row'], film: given['item'], date: given['writtenAt'], ...(given['value'] as JsonObject | null) }
      : this.withNamedPaths(given);
    const keys = Object.keys(object);
    const { columns } = this.layoutOf(keys);
    if (this.rejectsUnknownDates && columns.date === undefined) {
      const used = Object.values(columns);
      const dated = dateKey(Object.entries(object).filter((_, at) => !used.includes(at)));
      if (dated !== undefined)
        throw this.names.date === undefined ? unknownDates('key', dated) : ignoredDate(dated, this.names.date);
    }
    const texts: Partial<Record<Field, string>> = {};
    for (const [field, at] of Object.entries(columns) as [Field, number][]) {
      texts[field] = textIn(object[keys[at]!], keys[at]!, field);
    }
    return texts;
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
