/**
 * An endpoint composed of services: its inputs, its output, its deadline, and a pure function from services to an Observable.
 * `defineEndpoint` checks it, endpoints.ts lists it, and endpoint-route.ts turns it into a route like every other.
 *
 * Endpoints only read. A write involves a session, a retry token and a single row, and needs a route of its own. docs/ENDPOINTS.md is the
 * guide.
 */
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import { assert } from '@app/contracts';
import type { InputsOf, RouteInputs } from '../http/route-inputs.js';
import type { RequestServices } from '../services/request-services.js';

export type { InputsOf, RouteInputs as EndpointInputs };

export interface Endpoint<I extends RouteInputs = RouteInputs, O = unknown> {
  /** POST is for queries that are too long for a URL; it does not change anything either. */
  readonly method: 'GET' | 'POST';
  /** No leading slash. The parameters are those of `inputs.path`: `v1/users/:userId/home`. */
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  readonly inputs: I;
  readonly output: z.ZodType<O>;
  /** Time limit from the request's arrival to its answer, ms. After it the answer is 504. A device can ask for less. */
  readonly deadlineMs: number;
  /** Error statuses besides the usual 400, 403, 503 and 504. */
  readonly refusals?: readonly number[];
  /**
   * Returns a cold Observable of one value. Must be pure, so that tests can run it in virtual time. @param services bound to this request
   */
  respond(services: RequestServices, inputs: InputsOf<I>): Observable<O>;
}

/** @throws InvariantViolation if the definition is inconsistent; this stops the process at start */
export function defineEndpoint<const I extends RouteInputs, O>(endpoint: Endpoint<I, O>): Endpoint<I, O> {
  const { method, path, inputs, deadlineMs } = endpoint;
  const named = path
    .split('/')
    .filter((part) => part.startsWith(':'))
    .map((part) => part.slice(1));
  const taken = Object.keys(inputs.path?.shape ?? {});
  assert(!path.startsWith('/'), `the path of an endpoint has no leading slash: ${path}`);
  assert(
    named.toSorted().join() === taken.toSorted().join(),
    `${path} has the parameters ${named.join()}, and its schema ${taken.join()}`,
  );
  assert(method === 'POST' || inputs.body === undefined, `${method} ${path} takes no body`);
  assert(deadlineMs > 0 && deadlineMs <= 60_000, `the deadline of ${path} is in (0, 60,000] ms, is ${deadlineMs}`);
  return endpoint;
}
