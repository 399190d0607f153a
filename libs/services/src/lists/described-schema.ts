/**
 * Carries a list's schema to commands as JSON Schema, and rebuilds it there. JSON Schema loses parts of Zod's rules for strings, such
 * as the flags of a pattern and the protocols of a URL, so `x-checks` adds their definitions. Earlier releases ignore that keyword.
 */
import { z } from 'zod';
import { requireLossless } from './lossless-value.js';

/** The name of a class in Zod's core with its definition, or the name of a method such as `trim`. */
type StringCheck = readonly [name: string, definition?: Readonly<Record<string, unknown>>];

export interface DescribedSchema {
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly pattern?: string;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly DescribedSchema[];
  readonly oneOf?: readonly DescribedSchema[];
  readonly allOf?: readonly DescribedSchema[];
  readonly items?: DescribedSchema | false;
  readonly prefixItems?: readonly DescribedSchema[];
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly properties?: Readonly<Record<string, DescribedSchema>>;
  readonly additionalProperties?: DescribedSchema | false;
  readonly propertyNames?: DescribedSchema;
  readonly required?: readonly string[];
  readonly 'x-checks'?: readonly StringCheck[];
  /** Set at the root if the schema has a function or a pipe, which the description lacks. */
  readonly 'x-partial'?: true;
}

export function describeSchema(value: z.ZodType): object {
  let isPartial = false;
  const described = z.toJSONSchema(value, {
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      const { def } = zodSchema._zod;
      const all = [...('check' in def ? [zodSchema as z.core.$ZodCheck] : []), ...(def.checks ?? [])];
      // Without its flags, a pattern would make an earlier release reject valid values.
      if (all.some((check) => (check._zod.def as { pattern?: RegExp }).pattern?.flags)) {
        delete jsonSchema.pattern;
        delete jsonSchema.allOf;
      }
      const checks = all.map(describeCheck);
      isPartial ||= def.type === 'pipe' || checks.includes(null);
      if (def.type === 'string' && all.some((check) => !check._zod.def.check.includes('length')))
        jsonSchema['x-checks'] = checks.filter((check) => check !== null);
    },
  });
  return isPartial ? { ...described, 'x-partial': true } : described;
}

/** Returns null for a function of the application. */
function describeCheck({ _zod }: z.core.$ZodCheck): StringCheck | null {
  const { def, traits } = _zod as unknown as { def: Record<string, unknown>; traits?: Set<string> };
  const method = /^\(?(\w+)\)? ?=> ?\1\.(trim|toLowerCase|toUpperCase)\(\)$/.exec(String(def['tx']))?.[2];
  if (method !== undefined) return [method];
  if (def['check'] === 'custom' || def['tx'] || (def['fn'] && !def['pattern'])) return null;
  const name = def['fn'] ? '$ZodCheckRegex' : ([...(traits ?? [])].find((trait) => trait.startsWith('$')) ?? '');
  // The long patterns of dates and times follow from their other options.
  const isNeeded = (key: string): boolean => key !== 'checks' && (key !== 'pattern' || !name.startsWith('$ZodISO'));
  const options = Object.entries(def).filter(([key, option]) => isNeeded(key) && typeof option !== 'function');
  return [name, Object.fromEntries(options.map(([key, one]) => [key, one instanceof RegExp ? [one.source, one.flags] : one]))];
}

function withCheck(text: z.ZodString, [name, definition]: StringCheck): z.ZodString {
  if (definition === undefined) return text[name as 'trim']();
  const options = Object.entries(definition).map(([key, one]) => [key, Array.isArray(one) ? new RegExp(one[0], one[1]) : one]);
  // The application may have a later version of Zod.
  const Check = name.startsWith('$Zod') && name !== '$ZodCheck' ? z.core[name as '$ZodCheck'] : undefined;
  return Check ? text.check(new Check(Object.fromEntries(options))) : text;
}

/** Returns a copy in which each `$ref` is replaced by its target. The copy can have cycles. */
export function resolvedSchema(schema: object): DescribedSchema {
  const references: { $ref?: string }[] = [];
  const { $defs, ...root } = JSON.parse(JSON.stringify(schema), (_, node) => {
    if (typeof node?.$ref === 'string') references.push(node);
    return node;
  });
  const resolve = (node: { $ref?: string } = {}): object => {
    const path = node.$ref?.split('/');
    delete node.$ref;
    const name = path?.slice(2).join('/').replaceAll('~1', '/').replaceAll('~0', '~');
    return path ? Object.assign(node, { ...resolve(name ? $defs?.[name] : root), ...node }) : node;
  };
  for (const node of references) resolve(node);
  return resolve(root);
}

/** Returns why a write of this JSON would be rejected, or null. */
export function misfitOf(schema: DescribedSchema, json: string): string | null {
  const value: unknown = JSON.parse(json);
  const { data, error } = validatorOf(schema).safeParse(value);
  const issue = error?.issues[0];
  if (issue) return `${['value', ...issue.path].join('.')} does not fit the list's schema in ${json}: ${issue.message}`;
  try {
    // A function may consume fields that the description lacks.
    if (!schema['x-partial']) requireLossless(undefined, value, data, 'value');
    return null;
  } catch (loss) {
    return (loss as Error).message;
  }
}

const validators = new WeakMap<DescribedSchema, z.ZodType>();

/** @param schema any part of a resolved schema */
export function validatorOf(schema: DescribedSchema | false = {}): z.ZodType {
  if (schema === false) return z.never();
  if (!validators.has(schema))
    validators.set(
      schema,
      z.lazy(() => rebuilt(schema)),
    );
  return validators.get(schema)!;
}

/** `z.fromJSONSchema` has no hook for `x-checks`, so it builds only the plain values. */
function rebuilt(schema: DescribedSchema): z.ZodType {
  const { type, anyOf, oneOf, allOf, required = [], minItems = 0, maxItems = Infinity } = schema;
  if (schema['x-checks']) return schema['x-checks'].reduce(withCheck, z.string());
  if (anyOf) return z.union(anyOf.map(validatorOf));
  if (oneOf) return z.xor(oneOf.map(validatorOf));
  if (allOf && type === undefined) return allOf.map(validatorOf).reduce((all, one) => z.intersection(all, one));
  if (type === 'array') {
    const first = (schema.prefixItems ?? []).map((one, at) => (at < minItems ? validatorOf(one) : validatorOf(one).optional()));
    return z.tuple(first as [z.ZodType], validatorOf(schema.items)).check(z.minLength(minItems), z.maxLength(maxItems));
  }
  if (type === 'object') {
    const { properties = {}, additionalProperties, propertyNames = { type: 'string' } } = schema;
    const fields = [...required, ...Object.keys(properties)].map((name) => {
      const field = validatorOf(properties[name] ?? additionalProperties);
      return [name, required.includes(name) ? field : field.optional()];
    });
    const object = z.object(Object.fromEntries(fields));
    if (additionalProperties === undefined) return object;
    const hasValidKeys = (all: object): boolean =>
      Object.keys(all).every((key) => validatorOf(propertyNames).safeParse(key).success);
    return object.catchall(validatorOf(additionalProperties)).refine(hasValidKeys, 'Invalid key');
  }
  // Earlier releases describe a GUID as a UUID with a wider pattern, and an emoji with a pattern that needs a flag.
  const exact = schema.format === 'emoji' ? { pattern: undefined } : schema.format === 'uuid' && { format: undefined };
  return z.fromJSONSchema({ ...schema, ...exact } as Parameters<typeof z.fromJSONSchema>[0], { registry: z.registry() });
}
