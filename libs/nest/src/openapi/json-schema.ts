/**
 * Converts the schemas of routes to OpenAPI 3.0. All routes share one document, so a conversion never throws: what cannot be
 * expressed is described as any value.
 */
import type { SchemaObject } from '@nestjs/swagger';
import { z } from 'zod';

export interface ConvertedSchema {
  readonly schema: SchemaObject;
  /** The schemas that have an id. */
  readonly components: Record<string, SchemaObject>;
}

const TARGET = 'openapi-3.0';
/** The JSON that stands for a type which JSON lacks. */
const AS_JSON: Readonly<Record<string, object>> = { date: { type: 'string', format: 'date-time' }, bigint: { type: 'integer' } };
const unrepresentable = ({ zodSchema }: { readonly zodSchema: z.core.$ZodType }): object =>
  AS_JSON[zodSchema._zod.def.type] ?? {};

/**
 * @param given any Standard Schema
 * @returns undefined if the schema's library cannot convert it, as with Zod 3
 */
export function convertSchema(given: unknown, io: 'input' | 'output'): ConvertedSchema | undefined {
  try {
    const { jsonSchema } = (given as z.ZodType)['~standard'] as Partial<z.ZodType['~standard']>;
    // Zod Mini has no converter of its own.
    const converted =
      jsonSchema?.[io]({ target: TARGET, libraryOptions: { unrepresentable } }) ??
      z.toJSONSchema(given as z.ZodType, { target: TARGET, io, unrepresentable: 'any' });
    const { definitions = {}, ...schema } = JSON.parse(JSON.stringify(converted));
    return { schema, components: definitions };
  } catch {
    return undefined;
  }
}

/** Assumes that a value is required if the schema can decide only asynchronously, or throws. */
export function isRequired(schema: z.ZodType): boolean {
  try {
    const result = schema['~standard'].validate(undefined);
    if (result instanceof Promise) result.catch(() => {});
    return result instanceof Promise || result.issues !== undefined;
  } catch {
    return true;
  }
}

/** Returns a schema that `z.object` accepts as a field. For one of Zod Mini or another library, it has only the same description. */
export function asZodField(schema: z.ZodType): z.ZodType {
  if ('_zod' in (schema as object) && 'jsonSchema' in (schema['~standard'] as object)) return schema;
  const converted = convertSchema(schema, 'input');
  // A field cannot bring along the schemas that it refers to.
  const isWhole = converted !== undefined && !JSON.stringify(converted.schema).includes('"$ref"');
  const field = z.unknown().meta(isWhole ? { ...converted.schema } : {});
  return isRequired(schema) ? field : field.optional();
}
