/** Generates a small value for a schema of an OpenAPI description. It ignores patterns, for which the user must give a value. */

export interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly nullable?: boolean;
  readonly format?: string;
  readonly pattern?: string;
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly example?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean | Schema;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly minItems?: number;
  readonly minLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
}

const FORMATS: Readonly<Record<string, string>> = {
  'date-time': '2000-01-01T00:00:00.000Z',
  date: '2000-01-01',
  email: 'drill@example.com',
  uri: 'https://example.com/',
  uuid: '00000000-0000-4000-8000-000000000000',
};
/** Ends the recursion of a schema that refers to itself. */
const DEPTH_MAX = 16;

/** Optional fields and elements end earlier, because a recursive schema can have several at each level. */
const OPTIONAL_DEPTH_MAX = 4;

/**
 * @param named the schemas that `$ref` refers to
 * @param variant selects one of several different values. The odd variants also have the optional fields.
 */
export function sampleOf(
  schema: Schema | undefined,
  named: Readonly<Record<string, Schema>> = {},
  variant = 0,
  depth = 0,
): unknown {
  if (schema === undefined || depth > DEPTH_MAX) return null;
  const inner = (other: Schema | undefined): unknown => sampleOf(other, named, variant, depth + 1);
  const { type, minimum = -Infinity, maximum = Infinity, minLength = 1, properties = {} } = schema;
  const isFree = (schema.format ?? schema.pattern) === undefined;
  const given = schema.example ?? schema.default;
  const choices = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  const hasOptional = variant % 2 === 1 && depth <= OPTIONAL_DEPTH_MAX;
  if (given != null && (variant === 0 || (type === 'string' && !isFree))) return given;
  if (schema.enum !== undefined) return schema.enum[Math.ceil(variant / 2) % schema.enum.length];
  if (schema.$ref !== undefined) return inner(named[schema.$ref.split('/').at(-1)!]);
  if (choices !== undefined) return inner(choices[0]);
  if (type === 'object')
    return Object.fromEntries(
      (hasOptional ? Object.keys(properties) : (schema.required ?? [])).map((name) => [name, inner(properties[name])]),
    );
  if (type === 'array') return Array.from({ length: schema.minItems || Number(hasOptional) }, () => inner(schema.items));
  if (type === 'string')
    return FORMATS[schema.format ?? '']?.replace('1', String(1 + variant)) ?? 'xabcdefg'[variant]!.repeat(minLength);
  if (type === 'number' || type === 'integer') {
    const first = Math.min(maximum, Math.max(minimum, 1));
    return first + variant <= maximum ? first + variant : Math.max(minimum, maximum - variant);
  }
  return type === 'boolean' ? variant % 3 === 0 : null;
}

const VARIANTS = [1, 2, 3, 4, 5, 6, 7];

/**
 * Returns bodies of an add whose values differ from that of `body`. The application may reject some of them.
 * @param schema the schema of the body. Without it, only numbers and booleans vary, because a string may refer to real data.
 */
export function otherBodiesOf(body: string, schema?: Schema, named: Readonly<Record<string, Schema>> = {}): string[] {
  const sent = Object(JSON.parse(body)) as { readonly value?: unknown };
  if (sent.value === undefined) return [];
  const ofValue = (named[schema?.$ref?.split('/').at(-1) ?? ''] ?? schema)?.properties?.['value'];
  const values = VARIANTS.map((variant) => (ofValue ? sampleOf(ofValue, named, variant) : shifted(sent.value, variant)));
  return [...new Set(values.map((value) => JSON.stringify({ ...sent, value })))].filter((other) => other !== body);
}

function shifted(value: unknown, variant: number): unknown {
  if (typeof value === 'number') return value + (variant % 2 === 1 ? 1 : -1) * Math.ceil(variant / 2);
  if (typeof value === 'boolean') return variant % 3 === 0 ? value : !value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((one) => shifted(one, variant));
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, shifted(one, variant)]));
}

/** The number of fields that a drill updates. */
export const FIELDS_MAX = 3;

/** Returns two different values for each of the first fields of an object that allow it. */
export function fieldChoices({ properties = {} }: Schema): Record<string, readonly unknown[]> {
  const all = Object.entries(properties).map(([name, schema]) => [name, choicesOf(schema).slice(0, 2)] as const);
  return Object.fromEntries(all.filter(([, choices]) => choices.length === 2).slice(0, FIELDS_MAX));
}

function choicesOf(schema: Schema): readonly unknown[] {
  const { type, minimum = -Infinity, maximum = Infinity, minLength = 1 } = schema;
  const [first] = schema.anyOf ?? schema.oneOf ?? schema.allOf ?? [];
  if (first !== undefined) return choicesOf(first);
  if (schema.enum !== undefined) return schema.enum;
  if (type === 'boolean') return [true, false];
  if (type === 'string' && (schema.format ?? schema.pattern) === undefined)
    return ['x', 'y'].map((one) => one.repeat(minLength || 1));
  const low = Math.min(maximum - 1, Math.max(minimum, 1));
  return (type === 'number' || type === 'integer') && low >= minimum ? [low + 1, low] : [];
}

/** Returns other values that probably fit the unknown schema of a value. */
export function variantsOf(value: unknown): unknown[] {
  if (typeof value === 'boolean') return [!value];
  if (typeof value === 'number') return [value + 1, value - 1];
  if (typeof value !== 'string') return [];
  const withOtherDigit = value.replace(/\d(?=\D*$)/, (digit) => (digit === '1' ? '2' : '1'));
  return [withOtherDigit, `x${value.slice(1)}`, `y${value.slice(1)}`].filter((other) => other !== value);
}
