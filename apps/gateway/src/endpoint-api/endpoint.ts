/**
 * An endpoint composes services. It consists of input and output schemas, a deadline, and a pure function from the services to an
 * Observable. It needs no Nest project. `defineEndpoint` validates it, and `EndpointsModule` serves it. See
 * docs/extend/endpoints.md.
 */
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import { assert } from '@app/contracts';
import type { RequestServices } from './request-services.js';

/** Strict zod schemas, which validate, type and document the inputs. All are optional. */
export interface EndpointInputs {
  readonly path?: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodType;
}

/** The validated `path`, `query` and `body` that an endpoint's `respond` receives, inferred from its schemas. */
export type InputsOf<I extends EndpointInputs> = { readonly [K in keyof I]: I[K] extends z.ZodType ? z.output<I[K]> : never };

export interface Endpoint<I extends EndpointInputs = EndpointInputs, O = unknown> {
  /** Under overload, GET and POST requests are rejected before the others. */
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** The path without a leading slash, such as `v1/users/:userId/home`. Its parameters must match `inputs.path`. */
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  readonly inputs: I;
  /** The schema of the 200 response, or null for an empty 204 response. */
  readonly output: z.ZodType<O> | null;
  /** Timeout in ms, counted from the request's arrival, after which the response is 504. A client can request a shorter one. */
  readonly deadlineMs: number;
  /**
   * For GET: adds an `ETag`, and responds to a matching `If-None-Match` with 304. Use `private` for a user's data, and `shared` for
   * data that is the same for all callers and may be five seconds old. A body whose `degraded` is true or a non-empty array is never
   * cached.
   */
  readonly cache?: 'private' | 'shared';
  /** Error statuses besides the usual 400, 403, 503 and 504. */
  readonly refusals?: readonly number[];
  /**
   * Returns a cold Observable that emits one value. It must be pure, so that tests can run it in virtual time.
   * @param services the services, bound to this request
   */
  respond(services: RequestServices, inputs: InputsOf<I>): Observable<O>;
}

/**
 * Declares a route of a gateway, and infers its types from its schemas.
 * @throws InvariantViolation if the definition is inconsistent, which stops the process at startup
 */
export function defineEndpoint<const I extends EndpointInputs, O>(endpoint: Endpoint<I, O>): Endpoint<I, O> {
  const { method, path, inputs, deadlineMs } = endpoint;
  const named = path
    .split('/')
    .filter((part) => part.startsWith(':'))
    .map((part) => part.slice(1));
  assert(
    named.length === 0 || inputs.path === undefined || 'shape' in inputs.path,
    `the path schema of ${path} must be a z.object of Zod 4`,
  );
  const taken = Object.keys(inputs.path?.shape ?? {});
  assert(!path.startsWith('/'), `the path of an endpoint must not start with a slash: ${path}`);
  assert(
    named.toSorted().join() === taken.toSorted().join(),
    `${path} has the parameters ${named.join()}, but its schema has ${taken.join()}`,
  );
  assert(method !== 'GET' || inputs.body === undefined, `${method} ${path} cannot have a body`);
  assert(method === 'GET' || endpoint.cache === undefined, `${method} ${path} cannot be cached`);
  assert(deadlineMs > 0 && deadlineMs <= 60_000, `the deadline of ${path} must be in (0, 60,000] ms, got ${deadlineMs}`);
  return endpoint;
}
