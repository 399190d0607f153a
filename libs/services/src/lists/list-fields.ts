/** Validates and encodes the fields of an update. Each field is checked alone, because the store merges it without the schema. */
import { z } from 'zod';
import { assert, checkJsonDepth, type FieldChange, type Operation, TriptychError, withFields } from '@app/contracts';
import { parsed } from '../client/call-steps.js';
import { storedChanges, type Upgraded, upgradedFields, upgradedInput } from './list-upgrade.js';
import { requireLossless } from './lossless-value.js';

type Declared = { readonly name: string; readonly list: Upgraded };

const shapeOf = (value: z.ZodType): Readonly<Record<string, z.ZodType>> => (value as z.ZodObject).shape;

/** @throws InvariantViolation unless valid fields always merge into a valid value */
export function requireIndependentFields(name: string, value: z.ZodType): void {
  const { type, checks = [] } = value.def;
  assert(type === 'object', `the list ${name} is updatable, so its value must be a z.object or a z.looseObject`);
  assert(
    checks.length === 0,
    `the list ${name} is updatable, so concurrent updates could break a rule that spans its fields: ` +
      'put those fields and the rule in a nested object, which is updated as a whole',
  );
  const [filled] = Object.keys(fieldsSchema(value).safeParse({}).data ?? {});
  assert(filled === undefined, `the list ${name} is updatable, so .default() must apply to the whole field ${filled}`);
}

/** Returns the schema of an update's fields. It has no defaults, which would overwrite the fields that an update omits. */
export function fieldsSchema(value: z.ZodType): z.ZodType<object> {
  const bare = (field: z.ZodType): z.ZodType => ('innerType' in field.def ? bare(field.def.innerType as z.ZodType) : field);
  const fields = Object.entries(shapeOf(value)).map(([name, field]) => {
    const takesNull = field.safeParse(null).success || isDeletedByNull(field);
    return [name, z.optional(takesNull ? z.nullable(bare(field)) : bare(field))];
  });
  return z.strictObject(Object.fromEntries(fields));
}

const isDeletedByNull = (field: z.ZodType): boolean => !field.safeParse(null).success && field.safeParse(undefined).success;

/** @throws TriptychError REQUEST_INVALID, or INTERNAL if a field's schema cannot read back its own output */
export function encodeFields({ name: list, list: options }: Declared, fields: unknown): FieldChange[] {
  checkJsonDepth(fields, `the update of ${list}`);
  const shape = shapeOf(options.value!);
  const given = Object.entries(Object(upgradedFields(options, fields)) as object).filter(([, input]) => input !== undefined);
  if (given.length === 0) throw new TriptychError('REQUEST_INVALID', 'fields: an update needs at least one field');
  return given.map(([name, input]) => {
    if (!Object.hasOwn(shape, name))
      throw new TriptychError('REQUEST_INVALID', `fields: ${list} has no field ${JSON.stringify(name)}`);
    const field = shape[name]!;
    const output =
      input === null && isDeletedByNull(field)
        ? undefined
        : parsed(field, input, 'REQUEST_INVALID', `the field ${name} of ${list}`);
    requireLossless(field, input, output, `fields.${name}`);
    return changeOf(list, name, field, output);
  });
}

/** @throws TriptychError as `encodeFields` does */
export function encodeUpdate(declaration: Declared, given: unknown, upsert: unknown): Operation {
  if (typeof (upsert ?? false) !== 'boolean') throw new TriptychError('REQUEST_INVALID', 'upsert: must be true or false');
  const named = encodeFields(declaration, given);
  const fields = storedChanges(declaration.list, named);
  return upsert ? { kind: 'update', fields, defaults: encodeDefaults(declaration, named, given) } : { kind: 'update', fields };
}

/** A missing required field is rejected even if the item exists, so that the mistake does not wait for an absent item to show. */
function encodeDefaults({ name: list, list: options }: Declared, named: readonly FieldChange[], given: unknown): Uint8Array {
  const computed = new Map(Object.entries(upgradedInput(options, given) as object));
  const omitted = Object.entries(shapeOf(options.value!)).filter(([name]) => !named.some((field) => field.name === name));
  const defaults = omitted.map(([name, field]) => {
    const { success, data } = field.safeParse(computed.get(name));
    // An `exactOptional` field may be missing, although it rejects undefined.
    if (success || field.def.type === 'optional') return changeOf(list, name, field, data);
    throw new TriptychError('REQUEST_INVALID', `fields.${name}: an upsert must include this field, because it has no default`);
  });
  return withFields(
    new Uint8Array(0),
    storedChanges(
      options,
      defaults.filter(({ json }) => json !== null),
    ),
  );
}

function changeOf(list: string, name: string, field: z.ZodType, output: unknown): FieldChange {
  const json = JSON.stringify(output) ?? null;
  if (json === null || JSON.stringify(field.safeParse(JSON.parse(json)).data) === json) return { name, json };
  throw new TriptychError('INTERNAL', `the value schema of ${list} must accept its own output as JSON, unchanged`);
}
