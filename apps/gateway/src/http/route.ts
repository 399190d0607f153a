/**
 * A route defines the request, the response and their documentation. serve-routes.ts serves it, and openapi.ts describes it.
 * Every operation of the API is a route.
 */
import type { ParameterObject, ResponseObject } from '@nestjs/swagger';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { InputsOf, RouteInputs } from './route-inputs.js';

export interface Route<I extends RouteInputs = RouteInputs, O = unknown> {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  /** The path without a leading slash, such as `v1/users/:userId/favorites`. */
  readonly path: string;
  readonly tag: string;
  /** The method name in generated clients. */
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  readonly inputs: I;
  /**
   * Marks a route that was built from an endpoint. Its schemas are not compiled, because they may come from another release of
   * zod.
   */
  readonly isEndpoint?: true;
  /** The supported request headers, which `answer` must validate. */
  readonly headers: readonly ParameterObject[];
  /** The schema of the 200 response, or null for an empty 204 response. */
  readonly output: z.ZodType<O> | null;
  /** For server-sent events, the data schema of each event, keyed by name. It replaces `output` in the documentation. */
  readonly events?: Readonly<Record<string, z.ZodType>>;
  /** Additional documentation for the successful response. */
  readonly success?: Partial<ResponseObject>;
  /**
   * The route's own error statuses. Omit 500 and the statuses that any request can get (openapi-errors.ts). Empty if the route
   * cannot fail.
   */
  readonly refusals: readonly number[];
  /** The timeout, if it is shorter than the general request timeout. */
  readonly deadlineMs?: number;
  /** Returns a cold Observable that emits one value. It is unsubscribed if the client disconnects. */
  answer(inputs: InputsOf<I>, request: FastifyRequest, reply: FastifyReply): Observable<O>;
}

/** Infers the types of `answer` from the schemas. It has no effect at run time. */
export const defineRoute = <const I extends RouteInputs, O>(route: Route<I, O>): Route => route;
