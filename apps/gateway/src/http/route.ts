/**
 * A route: what a request must look like, what the answer is, and how both are documented. serve-routes.ts serves it, and openapi.ts
 * describes it; there is no other way to answer a device.
 */
import type { ParameterObject, ResponseObject } from '@nestjs/swagger';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { InputsOf, RouteInputs } from './route-inputs.js';

export interface Route<I extends RouteInputs = RouteInputs, O = unknown> {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  /** No leading slash: `v1/users/:userId/favorites`. */
  readonly path: string;
  readonly tag: string;
  /** The name of its method in generated clients. */
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  readonly inputs: I;
  /** An endpoint's schemas may come from another release of zod, so they are not compiled. */
  readonly isEndpoint?: true;
  /** Request headers that it knows. `answer` validates them. */
  readonly headers: readonly ParameterObject[];
  /** What it answers with status 200. Null: nothing, with status 204. */
  readonly output: z.ZodType<O> | null;
  /** For a stream of server-sent events: the data of each event, by its name. Documented instead of `output`. */
  readonly events?: Readonly<Record<string, z.ZodType>>;
  /** Documents more of the successful answer than its schema. */
  readonly success?: Partial<ResponseObject>;
  /** Error statuses besides 500 and those that any request can get (openapi-errors.ts). Empty if the route cannot fail. */
  readonly refusals: readonly number[];
  /** Time limit, ms, if shorter than that of all requests. */
  readonly deadlineMs?: number;
  /** Returns a cold Observable of one value. It is unsubscribed when the device hangs up. */
  answer(inputs: InputsOf<I>, request: FastifyRequest, reply: FastifyReply): Observable<O>;
}

/** Only checks types: those of `answer` follow from the schemas. */
export const defineRoute = <const I extends RouteInputs, O>(route: Route<I, O>): Route => route;
