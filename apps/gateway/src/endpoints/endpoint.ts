/**
 * An endpoint composes services. It consists of input and output schemas, a deadline, and a pure function from the services to an
 * Observable. `defineEndpoint` validates it, endpoints.ts lists it, and endpoint-route.ts turns it into a route.
 *
 * Endpoints are read-only. A write involves a session, a retry token and a single row, so it needs its own route. See
 * docs/extend/endpoints.md.
 */
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import { assert } from '@app/contracts';
import type { InputsOf, RouteInputs } from '../http/route-inputs.js';
import type { RequestServices } from '../services/request-services.js';

export type { InputsOf, RouteInputs as EndpointInputs };

export interface Endpoint<I extends RouteInputs = RouteInputs, O = unknown> {
  /** Use POST for queries that are too long for a URL. A POST endpoint is read-only too. */
  readonly method: 'GET' | 'POST';
  /** The path without a leading slash, such as `v1/users/:userId/home`. Its parameters must match `inputs.path`. */
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  readonly inputs: I;
  readonly output: z.ZodType<O>;
  /** Timeout in ms, counted from the request's arrival, after which the response is 504. A client can request a shorter one. */
  readonly deadlineMs: number;
  /** Error statuses besides the usual 400, 403, 503 and 504. */
  readonly refusals?: readonly number[];
  /**
   * Returns a cold Observable that emits one value. It must be pure, so that tests can run it in virtual time.
   * @param services the services, bound to this request
   */
  respond(services: RequestServices, inputs: InputsOf<I>): Observable<O>;
}

/** @throws InvariantViolation if the definition is inconsistent, which stops the process at startup */
export function defineEndpoint<const I extends RouteInputs, O>(endpoint: Endpoint<I, O>): Endpoint<I, O> {
  const { method, path, inputs, deadlineMs } = endpoint;
  const named = path
    .split('/')
    .filter((part) => part.startsWith(':'))
    .map((part) => part.slice(1));
  const taken = Object.keys(inputs.path?.shape ?? {});
  assert(!path.startsWith('/'), `the path of an endpoint must not start with a slash: ${path}`);
  assert(
    named.toSorted().join() === taken.toSorted().join(),
    `${path} has the parameters ${named.join()}, but its schema has ${taken.join()}`,
  );
  assert(method === 'POST' || inputs.body === undefined, `${method} ${path} cannot have a body`);
  assert(deadlineMs > 0 && deadlineMs <= 60_000, `the deadline of ${path} must be in (0, 60,000] ms, got ${deadlineMs}`);
  return endpoint;
}
