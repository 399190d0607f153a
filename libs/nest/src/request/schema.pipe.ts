import type { ParsedUrlQuery } from 'node:querystring';
import type { ArgumentMetadata, PipeTransform } from '@nestjs/common';
import { z } from 'zod';
import { checkJsonDepth } from '@app/contracts';
import { requestInvalid } from '@app/http';
import { withoutUnset } from '../http/query.js';

type Schema = NonNullable<ArgumentMetadata['schema']>;
type Result = Awaited<ReturnType<Schema['~standard']['validate']>>;

/** Validates every `@Param`, `@Query` and `@Body` that has a `schema`. Errors: REQUEST_INVALID. */
export class SchemaPipe implements PipeTransform {
  readonly #compiled = new WeakMap<Schema, Schema>();

  /**
   * @param schema for the pipe of one parameter, which then needs no `schema` option
   * @param check compares a valid input with the output of a synchronous schema, and throws to reject it
   */
  constructor(
    readonly schema?: Schema,
    private readonly check?: (input: unknown, output: unknown) => void,
  ) {}

  transform(value: unknown, { schema = this.schema, data: name, type }: ArgumentMetadata): unknown {
    if (schema === undefined) return value;
    if (type === 'body') checkJsonDepth(value, 'the body');
    let compiled = this.#compiled.get(schema);
    if (compiled === undefined) this.#compiled.set(schema, (compiled = isOurZod(schema) ? z.compile(schema) : schema));
    const result = compiled['~standard'].validate(
      this.schema && type === 'query' ? withoutUnset(value as ParsedUrlQuery) : value,
    );
    if (result instanceof Promise) return result.then((settled) => valueOf(settled, name));
    const output = valueOf(result, name);
    this.check?.(value, output);
    return output;
  }
}

/** Compiled schemas validate correct input much faster, but a schema from another copy of zod cannot be compiled safely. */
const isOurZod = (schema: Schema): schema is z.ZodType => (schema as Partial<z.ZodType>)._zod?.version === z.core.version;

/** @param name the name of a single parameter, as in `@Param('userId')` */
function valueOf(result: Result, name: string | undefined): unknown {
  if (result.issues === undefined) return result.value;
  const prefix = name === undefined ? [] : [name];
  throw requestInvalid(result.issues.map(({ message, path = [] }) => ({ message, path: [...prefix, ...path] })));
}
