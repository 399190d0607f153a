/**
 * Rejects a write that would succeed without storing all of its value. `z.object` strips unknown fields, such as a new field that
 * reaches an old replica during a rollout, and JSON turns NaN into null. The schema cannot simply be strict, because reads must accept
 * the fields of newer replicas.
 */
import type { z } from 'zod';
import { TriptychError } from '@app/contracts';

/** The parts of zod's definitions that lead to nested schemas. */
type Definition = Partial<Record<'innerType' | 'element' | 'keyType' | 'valueType', z.ZodType>> & {
  readonly type?: string;
  readonly shape?: Readonly<Record<string, z.ZodType>>;
};

/**
 * @param output the result of parsing `input` with `schema`
 * @param path the name of the value in the error
 * @throws TriptychError REQUEST_INVALID
 */
export function requireLossless(schema: z.ZodType | undefined, input: unknown, output: unknown, path: string): void {
  if ((typeof output === 'number' || output instanceof Date) && !Number.isFinite(Number(output)))
    throw new TriptychError('REQUEST_INVALID', `${path}: ${String(output)} cannot be stored as JSON`);
  if (!isObject(input) || !isObject(output)) return;
  const { type, innerType, shape, element, keyType, valueType } = (schema?.def ?? {}) as Definition;
  // `z.preprocess` and `catch` replace their input on purpose.
  if (type === 'pipe' || type === 'catch') return;
  if (innerType !== undefined) return requireLossless(innerType, input, output, path);
  for (const [key, given] of Object.entries(input)) {
    const nested = shape?.[key] ?? element ?? valueType;
    if (Object.hasOwn(output, key)) requireLossless(nested, given, output[key], `${path}.${key}`);
    else if (given !== undefined && (keyType ?? element) === undefined && !Object.hasOwn(shape ?? {}, key))
      throw new TriptychError('REQUEST_INVALID', `${path}.${key}: the schema of the list has no such field`);
  }
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> => typeof value === 'object' && value !== null;
