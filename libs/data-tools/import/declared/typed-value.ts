/** Converts a cell to the type that the list's schema expects. The text alone cannot tell the string 007 from the number 7. */
import { LIST_VALUE_MAX_BYTES } from '@app/contracts';
import { withoutTextMarks } from '../sources/csv-reader.js';
import { readDate } from '../sources/date-order.js';
import { bare, booleanOf, isMissing, numberIn, type RecordOptions } from '../sources/item-record.js';
import { isNested } from '../sources/json-reader.js';
import { JsonNumber, keepDigits } from '../sources/json-records.js';
import { textIn, timestampIn, WRAPPER } from '../sources/json-rows.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { cqlLiteral } from './cql-literal.js';
import { type Schema, validatorOf } from './value-schema.js';

export interface ValueField {
  readonly schema: Schema;
  readonly isRequired: boolean;
}

const ANY: Schema = {};
const alternativesOf = (schema: Schema): Schema[] => (schema.anyOf ?? schema.oneOf)?.flatMap(alternativesOf) ?? [schema];

/** Returns the top-level fields of an object, or of any object in a union. */
export function fieldsOf(schema: Schema): Map<string, ValueField> {
  const objects = alternativesOf(schema).filter(({ properties }) => properties !== undefined);
  const byName = Map.groupBy(
    objects.flatMap(({ properties }) => Object.entries(properties!)),
    ([name]) => name,
  );
  return new Map(
    Array.from(byName, ([name, found]) => [
      name,
      {
        schema: { anyOf: found.map(([, one]) => one as Schema) },
        isRequired: objects.every(({ required }) => required?.includes(name)),
      },
    ]),
  );
}

const kinds = new WeakMap<Schema, ReturnType<typeof newKind>>();
const kindOf = (schema: Schema) => kinds.get(schema) ?? kinds.set(schema, newKind(schema)).get(schema)!;

function newKind(schema: Schema) {
  const types: string[] = alternativesOf(schema).flatMap(({ type }) => type ?? 'any');
  const [first = {}, ...others] = alternativesOf(schema).filter(({ type }) => type !== 'null');
  const date = ['date', 'date-time'].find((format) =>
    [first, ...others].every((one) => (one['x-format'] ?? one.format) === format),
  );
  const takes = (type: string): boolean => types.includes(type) || types.includes('any');
  const isOnly = (...some: string[]): boolean => types.every((type) => type === 'null' || some.includes(type));
  const takesText = date === undefined && first.enum === undefined && takes('string');
  // Nested schemas can have cycles, and no conversion depends on them.
  const flat = validatorOf({
    anyOf: alternativesOf(schema).map((one) => (/string|number|integer/.test(String(one.type)) ? one : { type: one.type })),
  });
  const fits = (value: unknown): boolean => flat.safeParse(value).success;
  const only: Schema = others.length === 0 ? first : {};
  const absent = types.includes('null') ? null : undefined;
  return { first, only, date, takes, isOnly, takesText, fits, fields: fieldsOf(schema), absent };
}

export const takesText = ({ schema }: ValueField): boolean => kindOf(schema).takesText;

/** Returns the text that a field makes of a blank cell or a placeholder, or null if it makes none. */
export function textMeaning(cell: string | null | undefined, { schema, isRequired }: ValueField): string | null {
  const { first, takesText, absent } = kindOf(schema);
  if (typeof cell !== 'string') return isRequired && takesText && absent !== null ? '' : null;
  return takesText || first.enum?.includes(bare(cell)) ? cell : null;
}

/**
 * @param cell a `Cell`, or any JSON value
 * @returns undefined if the field is to be left out
 * @throws SourceError
 */
export function typedValue(cell: unknown, field: ValueField, options: RecordOptions, isJson: boolean): unknown {
  const { first, only, date, takes, isOnly, takesText, fits, fields, absent } = kindOf(field.schema);
  const asText = (text: string): unknown => typedValue(text, field, { ...options, decimal: 'point' }, false);
  const inner = (value: unknown, schema: unknown, isText = false): unknown =>
    value === null
      ? null
      : (typedValue(value, { schema: (schema || ANY) as Schema, isRequired: true }, { ...options, decimal: 'point' }, !isText) ??
        null);
  const isCql = options.dialect?.startsWith('cqlsh') === true;
  // Cassandra stores an empty collection as null.
  if (cell === undefined && !isJson && field.isRequired && absent === undefined && isOnly('array', 'object')) {
    if (isCql) return takes('array') ? [] : {};
    throw new SourceError('a blank cell does not fit the schema: if it is an empty collection of Cassandra, add --dialect cqlsh');
  }
  if (cell === undefined) return textMeaning(cell, field) ?? absent;
  if (cell === null && field.isRequired && !takes('null')) throw new SourceError("NULL does not fit the list's schema");
  if (cell === null) return field.isRequired ? null : absent;
  if (typeof cell === 'number' || cell instanceof JsonNumber) {
    const digits = textIn(cell, 'value', 'id');
    return isOnly('boolean') || isOnly('string') ? asText(digits) : unrounded(Number(digits), digits);
  }
  // An empty set and an empty map are both written as {}.
  if (isCql && Array.isArray(cell) && cell.length === 0 && isOnly('object')) return {};
  if (Array.isArray(cell)) return cell.map((one, at) => inner(one, only.prefixItems?.[at] ?? only.items));
  if (isNested(cell)) {
    const entries = Object.entries(cell);
    const time = takes('object') ? null : timestampIn(cell);
    if (time !== null) return asText(time);
    if (takes('object') || entries.length !== 1 || !WRAPPER.test(entries[0]![0]))
      return Object.fromEntries(
        entries.map(([key, one]) => {
          const known = fields.get(key);
          // A user-defined type has every field, so null stands for a missing one.
          if (isCql && one === null && known) return [key, typedValue(null, known, options, true)];
          return [key, inner(one, known?.schema ?? only.additionalProperties)];
        }),
      );
    const text = textIn(cell, 'value', 'id');
    return asText(('$date' in cell && new Date(Number(text)).toJSON()) || text);
  }
  if (typeof cell !== 'string' || ((isJson || isOnly('string')) && (takesText || fits(cell)))) return cell;
  const text = withoutTextMarks(bare(cell));
  if (first.enum?.includes(text)) return text;
  const isNumber = isOnly('number', 'integer');
  // To a database, NaN is a number and not a missing value.
  if (!takesText && (isJson ? text === '' : isMissing(text)) && !(isNumber && text === 'NaN')) return absent;
  if (date !== undefined) return spellingsOf(text, date, options).find(fits) ?? text;
  if (isOnly('string')) return text;
  if (isNumber) return unrounded(numberIn('value', text, options.decimal), text);
  if (isOnly('boolean')) return booleanOf(text) ?? reject(text, 'is not a boolean: expected true, false, t, f, yes, no, 1 or 0');
  const literal = isOnly('array', 'object') ? collectionIn(text, options) : undefined;
  if (literal !== undefined) return typedValue(literal, field, { ...options, dialect: 'cqlsh', decimal: 'point' }, true);
  if (isOnly('array') && !text.startsWith('[')) return postgresArray(text).map((one) => inner(one, first.items, true));
  if (text.split(/[[{]/).length > LIST_VALUE_MAX_BYTES) reject(text, `has more than ${LIST_VALUE_MAX_BYTES} bytes`);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text, keepDigits);
  } catch {
    return takesText ? cell : reject(text, 'is not valid JSON');
  }
  const value = inner(parsed, field.schema);
  return takesText && !takes('object') && (typeof value === 'string' || !fits(value)) ? cell : value;
}

const JSON_OR_ARRAY = /^\{(?![^]*(?:'|: ))|^\[(?:[-+\d.e[\], ]|true|false|null)*$/;

/**
 * Returns undefined unless the text is a literal of cqlsh.
 * @throws SourceError if its meaning depends on the program that wrote it
 */
function collectionIn(text: string, { dialect = 'csv' }: RecordOptions): unknown {
  if (dialect !== 'csv') return dialect.startsWith('cqlsh') ? cqlLiteral(text) : undefined;
  // JSON, and an array without apostrophes or keys, mean the same to every program.
  const literal = JSON_OR_ARRAY.test(text) ? undefined : cqlLiteral(text);
  if (literal === undefined) return undefined;
  // PostgreSQL puts an element with a space in double quotes.
  const mayBeArray = text[0] === '{' && !/[ \t\r\n]/.test(text.replaceAll(/"(?:[^"\\]|\\[^])*"/g, ''));
  if (!mayBeArray && !text.includes('\\')) return literal;
  return reject(text, 'depends on the format: add --dialect cqlsh or --dialect postgres-csv or --dialect postgres-text');
}

function reject(text: string, cause: string): never {
  throw new SourceError(`${quoted(text)} ${cause}`);
}

/** @throws SourceError unless the number has all significant digits of its text */
function unrounded(number: number, text: string): number {
  const digitsOf = (any: string): string =>
    /[1-9](?:\d*[1-9])?/.exec(any.normalize('NFKC').replaceAll(/e.*|\D/gi, ''))?.[0] ?? '';
  // Some programs print a fraction with 17 digits or more, such as 0.10000000000000001.
  const precision = Math.min(Math.max(digitsOf(text).length, 17), 100);
  const spellings = [String(number), ...(Number.isInteger(number) ? [] : [number.toPrecision(precision)])];
  if (spellings.some((one) => digitsOf(one) === digitsOf(text))) return number;
  // C and Python round a tie to even, whereas `toPrecision` rounds it up.
  if (!Number.isInteger(number) && digitsOf(number.toPrecision(100)) === `${digitsOf(text).padEnd(precision, '0')}5`)
    return number;
  return reject(text, `would be rounded to ${number}: store it as a string, or round it in the export`);
}

/** Returns the ISO 8601 forms of a date that lose none of its digits, most usual first. */
function spellingsOf(text: string, format: string, options: RecordOptions): string[] {
  const { timeZone, nowMs } = options;
  // A day is the one that is written, whatever the offset.
  const written = format === 'date' ? text.replace(/(:\d\d(?:[.,]\d+)?) ?[+-][\d:]{2,5}$/, '$1') : text;
  const { ms, hasZone } = readDate(written, options, typeof nowMs === 'number' ? nowMs : nowMs());
  const belowMs = /:\d\d[.,]\d{3}(\d+)/.exec(text)?.[1] ?? '';
  if (format === 'date' && (ms % 86_400_000 || Number(belowMs))) reject(text, 'would lose its time: export only the date');
  if (format === 'date') return [new Date(ms).toISOString().slice(0, 10)];
  const inZone = (atMs: number, zone: string): string[] => {
    const full = new Date(atMs).toISOString().slice(0, -1) + belowMs.padEnd(6, '0');
    // The lengths with milliseconds, microseconds, nanoseconds, seconds, minutes, and any other number of decimals.
    const lengths = [23, 26, 29, 19, 16, 21, 22, 24, 25, 27, 28].filter((length) => !/[1-9]/.test(full.slice(length)));
    return lengths.map((length) => full.slice(0, length) + zone);
  };
  return hasZone ? inZone(ms, 'Z') : [...inZone(ms, ''), ...inZone(timeZone?.toUtc(ms) ?? ms, 'Z')];
}

/**
 * Parses a one-dimensional array as PostgreSQL prints it, such as `{milk,"rye bread",NULL}`.
 * @throws SourceError
 */
export function postgresArray(text: string): (string | null)[] {
  if (text === '{}') return [];
  const element = /(?:"((?:[^"\\]|\\[^])*)"|([^"\\{},]+))(,|\}$)/y;
  element.lastIndex = 1;
  const elements: (string | null)[] = [];
  for (let found = text.startsWith('{') ? element.exec(text) : null; found !== null; found = element.exec(text)) {
    const [, inQuotes, plain = '', end] = found;
    // Only spaces are padding. PostgreSQL leaves other characters, such as a no-break space, without quotes.
    const word = plain.replace(/^ +|(?<! ) +$/g, '');
    elements.push(inQuotes?.replaceAll(/\\([^])/g, '$1') ?? (word.toUpperCase() === 'NULL' ? null : word));
    if (end === '}') return elements;
  }
  throw new SourceError(`${quoted(text)} is not an array: expected {a,b} or JSON such as ["a","b"]`);
}
