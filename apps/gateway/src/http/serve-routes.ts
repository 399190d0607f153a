/**
 * Serves every route: validates the inputs, and sends the response or a problem. The work is cancelled if the client disconnects.
 *
 * Nest wires up the gateway but does not handle its requests, because its pipeline costs five promises per request, plus two per
 * validated parameter.
 */
import type { Socket } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteHandlerMethod } from 'fastify';
import { EmptyError, Subscription, type Observer } from 'rxjs';
import { z, type ZodType } from 'zod';
import { requestInvalid } from '@app/http';
import { assert } from '@app/contracts';
import { type InFlightEntry, InFlightList } from '@app/time';
import type { ProblemFilter } from './problem.filter.js';
import type { Route } from './route.js';
import type { InputsOf, RouteInputs } from './route-inputs.js';

export function serveRoutes(server: FastifyInstance, routes: readonly Route[], filter: ProblemFilter): void {
  for (const route of routes) {
    const { method, path, deadlineMs } = route;
    server.route({ method, url: `/${path}`, config: { deadlineMs }, handler: handlerOf(route, filter) });
  }
}

function handlerOf(route: Route, filter: ProblemFilter): RouteHandlerMethod {
  const status = route.output === null ? 204 : 200;
  let inputs: RouteInputs | undefined;
  return (request, reply) => {
    if (hasEmptySegment(request.params as Record<string, string>)) {
      reply.callNotFound();
      return;
    }
    if (request.raw.socket.destroyed) return;
    try {
      route
        .answer(inputsOf((inputs ??= route.isEndpoint ? route.inputs : compiled(route.inputs)), request), request, reply)
        .subscribe(new PendingResponse(request, reply, status, filter));
    } catch (error) {
      filter.refuse(error, request, reply);
    }
  };
}

/** Detects an empty path parameter, which Fastify's router accepts. */
function hasEmptySegment(params: Readonly<Record<string, string>>): boolean {
  for (const name in params) if (params[name] === '') return true;
  return false;
}

/** Compiled schemas validate correct input much faster, and fall back to the original schemas for invalid input. */
function compiled({ path, query, body }: RouteInputs): RouteInputs {
  return {
    ...(path && { path: z.compile(path) }),
    ...(query && { query: z.compile(query) }),
    ...(body && { body: z.compile(body) }),
  };
}

/** @throws REQUEST_INVALID */
function inputsOf({ path, query, body }: RouteInputs, request: FastifyRequest): InputsOf<RouteInputs> {
  return {
    path: path && validated(path, request.params),
    query: query && validated(query, request.query),
    body: body && validated(body, request.body),
  } as InputsOf<RouteInputs>;
}

function validated(schema: ZodType, value: unknown): unknown {
  const result = schema['~standard'].validate(value);
  assert(!(result instanceof Promise), 'schemas must validate synchronously');
  if (result.issues !== undefined) throw requestInvalid(result.issues);
  return result.value;
}

/** Observes the result of one request and sends the response. If the client disconnects, it is unsubscribed and sends nothing. */
class PendingResponse extends Subscription implements Observer<unknown> {
  #isAnswered = false;
  #value: unknown;
  readonly #neighbours: InFlightList<PendingResponse>;
  readonly #entry: InFlightEntry<PendingResponse>;

  constructor(
    private readonly request: FastifyRequest,
    private readonly reply: FastifyReply,
    private readonly status: number,
    private readonly filter: ProblemFilter,
  ) {
    super();
    this.#neighbours = pendingOn(request.raw.socket);
    this.#entry = this.#neighbours.add(this);
  }

  override unsubscribe(): void {
    this.#neighbours.remove(this.#entry);
    super.unsubscribe();
  }

  next(value: unknown): void {
    if (this.closed) return;
    this.#isAnswered = true;
    this.#value = value;
  }

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.filter.refuse(error, this.request, this.reply);
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.#send();
    }
  }

  #send(): void {
    const { request, reply, filter } = this;
    if (reply.sent) return;
    try {
      if (!this.#isAnswered) throw new EmptyError();
      void reply.code(this.status).send(this.#value);
    } catch (error) {
      filter.refuse(error, request, reply);
    }
  }
}

/**
 * Returns the requests in flight on a connection. With pipelining, there can be several. They share one `close` listener on the
 * socket, because a response that is queued behind another one is not notified of a disconnect.
 */
function pendingOn(socket: Socket): InFlightList<PendingResponse> {
  let pending = connections.get(socket);
  if (pending === undefined) {
    const responses = new InFlightList<PendingResponse>();
    socket.once('close', () => responses.values().forEach((each) => each.unsubscribe()));
    connections.set(socket, (pending = responses));
  }
  return pending;
}

const connections = new WeakMap<Socket, InFlightList<PendingResponse>>();
