/** Converts a cell to the type that the list's schema expects. The text alone cannot tell the string 007 from the number 7. */
import { withoutTextMarks } from '../sources/csv-reader.js';
import { readDate } from '../sources/date-order.js';
import { bare, isPlaceholder, numberIn, type RecordOptions } from '../sources/film-record.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { postgresArray } from './postgres-array.js';

/** The parts of a JSON Schema that decide a conversion. */
export interface Schema {
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

export interface ValueField {
  readonly schema: Schema;
  readonly isRequired: boolean;
}

const alternativesOf = (schema: Schema): Schema[] => (schema.anyOf ?? schema.oneOf)?.flatMap(alternativesOf) ?? [schema];
const typesOf = (schema: Schema): string[] => alternativesOf(schema).flatMap(({ type }) => type ?? 'any');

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
      { schema: { anyOf: found.map(([, one]) => one) }, isRequired: objects.every(({ required }) => required?.includes(name)) },
    ]),
  );
}

/**
 * @param cell text, or any JSON value; null for SQL's NULL and for an empty cell without quotes
 * @returns undefined if the field is to be left out
 * @throws SourceError
 */
export function typedValue(cell: unknown, { schema, isRequired }: ValueField, options: RecordOptions, isJson: boolean): unknown {
  const types = typesOf(schema);
  const [first = {}, ...others] = alternativesOf(schema).filter(({ type }) => type !== 'null');
  const isOnly = (...some: string[]): boolean => types.every((type) => type === 'null' || some.includes(type));
  const format = others.every((other) => other.format === first.format) ? first.format : undefined;
  const isDate = format === 'date-time' || format === 'date';
  const takesText = !isDate && first.enum === undefined && (types.includes('string') || types.includes('any'));
  if (cell === null) return types.includes('null') ? null : isRequired && takesText && !isJson ? '' : undefined;
  if (typeof cell !== 'string' || (takesText && (isJson || isOnly('string'))) || first.enum?.includes(cell)) return cell;
  const text = withoutTextMarks(bare(cell));
  if (first.enum?.includes(text)) return text;
  if (!takesText && (text === '' || isPlaceholder(text))) return types.includes('null') ? null : undefined;
  if (isDate) return dateText(text, format, options);
  if (isOnly('string')) return text;
  if (isOnly('number', 'integer')) return numberIn('value', text, options.decimal);
  if (isOnly('boolean')) return booleanOf(text);
  if (isOnly('array') && !text.startsWith('[')) {
    const element = { schema: first.items ?? {}, isRequired: false };
    return postgresArray(text).map((one) => typedValue(one, element, { ...options, decimal: 'point' }, false) ?? null);
  }
  try {
    return JSON.parse(text);
  } catch {
    if (takesText) return cell;
    throw new SourceError(`${quoted(text)} is not valid JSON`);
  }
}

function booleanOf(text: string): boolean {
  if (/^(t|true|y|yes|on|1)$/i.test(text)) return true;
  if (/^(f|false|n|no|off|0)$/i.test(text)) return false;
  throw new SourceError(`${quoted(text)} is not a boolean: expected true, false, t, f, yes, no, 1 or 0`);
}

function dateText(text: string, format: 'date' | 'date-time', options: RecordOptions): string {
  const { timeZone, nowMs } = options;
  const { ms, hasZone } = readDate(text, options, typeof nowMs === 'number' ? nowMs : nowMs());
  // A day is the one that is written, whatever the offset.
  if (format === 'date') return /^\d{4}-\d\d-\d\d/.exec(text)?.[0] ?? new Date(ms).toISOString().slice(0, 10);
  return new Date(hasZone || timeZone === undefined ? ms : timeZone.toUtc(ms)).toISOString();
}
