/** The input types of a route. Custom endpoints use them, so this file may import only the package's dependencies. */
import type { z } from 'zod';

/** Strict zod schemas, which validate, type and document the inputs. All are optional. */
export interface RouteInputs {
  readonly path?: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodType;
}

export type InputsOf<I extends RouteInputs> = { readonly [K in keyof I]: I[K] extends z.ZodType ? z.output<I[K]> : never };
