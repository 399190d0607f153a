/** Describes the schemas of an OpenAPI document in Markdown. */
import { anchorOf } from '../doc-links.js';

export interface Described {
  readonly description?: string;
}

export interface Schema extends Described {
  readonly $ref?: string;
  readonly type?: string;
  readonly format?: string;
  readonly pattern?: string;
  readonly nullable?: boolean;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly minProperties?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly 'x-comma-separated'?: true;
}

/** A row of a table. Outside code, `<` is escaped, because GitHub would hide `<level>` as an unknown tag. */
export function row(...cells: readonly (string | undefined)[]): string {
  const escaped = (text: string): string =>
    text
      .replace(/`[^`]*`|</g, (found) => (found === '<' ? '\\<' : found))
      .replaceAll('|', '\\|')
      .replace(/\s*\n\s*/g, ' ');
  return `| ${cells.map((cell = '') => escaped(cell)).join(' | ')} |`;
}

/** The type in words, with its range and default, such as "integer (1 to 500, default `50`)". */
export function typeOf(schema: Schema): string {
  const notes = [
    rangeOf(schema),
    schema.maxLength !== undefined && `at most ${schema.maxLength} characters`,
    schema.maxItems !== undefined && `at most ${schema.maxItems}`,
    schema['x-comma-separated'] && 'comma-separated',
    schema.default !== undefined && `default \`${JSON.stringify(schema.default)}\``,
  ].filter(Boolean);
  const orNull = schema.nullable && !schema.enum?.includes(null) ? ' or `null`' : '';
  return `${bareTypeOf(schema)}${notes.length > 0 ? ` (${notes.join(', ')})` : ''}${orNull}`;
}

function bareTypeOf(schema: Schema): string {
  const name = schema.$ref?.split('/').at(-1);
  if (name !== undefined) return `[\`${name}\`](#${anchorOf(name)})`;
  if (schema.enum) return schema.enum.map((value) => `\`${String(value)}\``).join(' or ');
  const alternatives = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  if (alternatives) return alternatives.map(alternativeOf).join(schema.allOf ? ' and ' : ' or ');
  if (schema.items) return `array of ${typeOf(schema.items)}`;
  const values = valuesOf(schema);
  if (values) return `map of ${typeOf(values)}`;
  return isId(schema) ? 'id' : schema.type === 'string' ? (schema.format ?? 'string') : (schema.type ?? 'any JSON');
}

/** An object among several alternatives has no rows of its own, so its fields are given in place. */
function alternativeOf(schema: Schema): string {
  if (!schema.properties) return typeOf(schema);
  return `{ ${Object.entries(schema.properties)
    .map(([name, field]) => `\`${name}\`: ${typeOf(field)}`)
    .join(', ')} }`;
}

const valuesOf = ({ additionalProperties: values }: Schema): Schema | undefined =>
  typeof values === 'object' && Object.keys(values).length > 0 ? values : undefined;

/** Whether the pattern is that of an id, as the introduction of the page defines it. */
function isId({ pattern }: Schema): boolean {
  const accepts = (text: string): boolean => new RegExp(pattern!).test(text);
  return pattern !== undefined && ['a._~-', 'a'.repeat(128)].every(accepts) && !['', '..', 'a'.repeat(129)].some(accepts);
}

/** The bounds that zod gives to every integer are left out. */
function rangeOf({ minimum, maximum }: Schema): string | undefined {
  const [low, high] = [minimum, maximum].map((bound) => (Math.abs(bound ?? 0) === Number.MAX_SAFE_INTEGER ? undefined : bound));
  if (low === undefined) return high === undefined ? undefined : `at most ${high}`;
  return high === undefined ? `at least ${low}` : `${low} to ${high}`;
}

/** One row for each field, including the fields of nested objects that have no name, such as `missing[].slots`. */
export function fieldRows(schema: Schema, prefix = ''): string[] {
  if (schema.items) return fieldRows(schema.items, `${prefix}[]`);
  const values = valuesOf(schema);
  if (values && !schema.properties) return fieldRows(values, `${prefix}.*`);
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const path = prefix === '' ? name : `${prefix}.${name}`;
    const mark = schema.required?.includes(name) || schema.minProperties === Object.keys(schema.properties!).length ? '' : '?';
    return [row(`\`${path}${mark}\``, typeOf(field), field.description), ...fieldRows(field, path)];
  });
}
