/**
 * Gives the devices of an existing application sessions, retry tokens and the protection against abandoned writes
 * (http/abandoned-writes.ts). It works on Node's own request and response, so it is the same on Express and Fastify, and the
 * application's exception filters cannot drop a header.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { type CallHandler, type ExecutionContext, Inject, Injectable, type NestInterceptor } from '@nestjs/common';
import { ApplicationConfig, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import type { FastifyInstance } from 'fastify';
import { Observable, switchMap } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { EXPOSED_HEADERS, hasHungUp, isSafeMethod, type TraceIdOf, traceIds, unlessHungUp } from '@app/http';
import type { SealSecret } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { ANYONE, NOBODY } from '../access/caller.js';
import { RequestCounters, type RouteCounter } from '../admin/request-counters.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { addGatewayTime, expiryOf, writeExpired } from '../http/abandoned-writes.js';
import { DRAINED, servedBy } from '../http/consistency-header.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { methodsWithContext } from '../request/context.decorator.js';
import { termsOf } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import {
  applicationContexts,
  contextOf,
  NO_CONTEXTS,
  type ReplyHeaders,
  RequestContexts,
  type RouteTerms,
} from '../request/request-contexts.js';
import { TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { CLOCK, ProcessName, RANDOM } from '../tokens.js';

/** What is known about a request in flight. */
interface Exchange {
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  /** When the whole request had arrived, in monotonic ms. */
  arrivedMs: number;
  terms?: RouteTerms | undefined;
  context?: RequestContext;
}

@Injectable()
export class DeviceRequests implements NestInterceptor {
  readonly #exchanges = new WeakMap<object, Exchange>();
  readonly #traceIdOf: TraceIdOf;
  /** Counts all requests that have a context. The application's routes are not known here. */
  readonly #counter: RouteCounter;

  constructor(
    @Inject(TRIPTYCH_OPTIONS) private readonly options: TriptychModuleOptions,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) random: Random,
    private readonly process: ProcessName,
    private readonly settings: LiveSettings,
    private readonly contexts: RequestContexts,
    private readonly counters: RequestCounters,
    private readonly lateArrivals: LateArrivals,
    private readonly application: ApplicationConfig,
    private readonly adapterHost: HttpAdapterHost,
    private readonly modules: ModulesContainer,
  ) {
    this.#traceIdOf = traceIds(random);
    this.#counter = counters.routeOf('*', '*');
  }

  /**
   * Call it before the routes are registered. Without secrets, it leaves the application's responses as they are.
   * @throws Error if there are no secrets, but a controller uses `@Context()`
   */
  install(): void {
    if (this.secrets.length === 0) return this.#requireNoContexts();
    const { httpAdapter } = this.adapterHost;
    const server = httpAdapter.getHttpServer() as Server | undefined;
    if (server !== undefined) this.lateArrivals.follow(server);
    // The listener comes before all middleware. The platform's hook is for requests that bypass the server, as in `app.inject`.
    server?.prependListener('request', (raw, response) => this.#follow(raw, response));
    if (httpAdapter.getType() === 'fastify')
      httpAdapter
        .getInstance<FastifyInstance>()
        .addHook('onRequest', ({ raw }, reply, done) => (this.#follow(raw, reply.raw), done()));
    else
      httpAdapter.use(
        (raw: IncomingMessage, response: ServerResponse, next: () => void) => (this.#follow(raw, response), next()),
      );
    this.application.addGlobalInterceptor(this);
  }

  /** Stops an abandoned write just before its handler. Routes without `@Context()` are not affected. */
  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (execution.getType() !== 'http') return next.handle();
    const request = execution.getArgByIndex<IncomingMessage & { readonly raw?: IncomingMessage }>(0);
    const raw = this.#exchanges.has(request) ? request : request.raw!;
    const [controller, handler] = [execution.getClass(), execution.getHandler()];
    this.#exchanges.get(raw)!.terms = termsOf(handler);
    if (isSafeMethod(raw.method!) || !methodsWithContext(controller).some((name) => controller.prototype[name] === handler))
      return next.handle();
    const read$ = new Observable<void>((subscriber) => {
      const proceed = (): void => (subscriber.next(), subscriber.complete());
      // The socket of an HTTP/2 request is shared, and must not be read from here.
      const check = raw.httpVersionMajor === 1 ? (): void => unlessHungUp(raw.socket, proceed, proceed) : proceed;
      if (raw.headers['write-expires'] || !this.lateArrivals.hold(raw, check)) check();
    });
    return read$.pipe(
      switchMap(() => {
        const { scope, deadlineMs } = contextOf(request);
        scope.checkWrite();
        if (this.clock.monotonicMs() >= deadlineMs)
          throw new TriptychError('WRITE_EXPIRED', 'the deadline of the request has passed');
        return next.handle();
      }),
    );
  }

  #requireNoContexts(): void {
    const controllers = [...this.modules.values()].flatMap((module) => [...module.controllers.values()]);
    const user = controllers.find(({ metatype }) => metatype && methodsWithContext(metatype).length > 0);
    if (user !== undefined) throw new Error(`${user.name}: ${NO_CONTEXTS}`);
  }

  #follow(raw: IncomingMessage, response: ServerResponse): void {
    if (this.#exchanges.has(raw)) return;
    const exchange: Exchange = { raw, response, arrivedMs: this.clock.monotonicMs() };
    this.#exchanges.set(raw, exchange);
    applicationContexts.set(raw, (request) => (exchange.context = this.#contextOf(exchange, request)));
    // The time that a device needs to send its body does not count against the deadline.
    if (!isSafeMethod(raw.method!))
      setImmediate(() => raw.complete || raw.once('end', () => (exchange.arrivedMs = this.clock.monotonicMs())));
    beforeHeaders(response, (reply) => this.#addHeaders(exchange, reply));
  }

  /** @throws WRITE_EXPIRED, and the errors that `Context` lists */
  #contextOf({ raw, response, arrivedMs, terms }: Exchange, request: { readonly params?: unknown }): RequestContext {
    const { headers, socket } = raw;
    const expires = headers['write-expires'];
    const write = isSafeMethod(raw.method!)
      ? undefined
      : {
          expiresMs: expires ? expiryOf(expires, this.clock) : Infinity,
          isAbandoned: () => (raw.httpVersionMajor === 1 ? hasHungUp(socket) && !response.writableFinished : isCancelled(raw)),
        };
    if (write !== undefined && this.clock.monotonicMs() >= write.expiresMs) throw writeExpired(this.clock);
    const { principalOf } = this.options;
    const caller = principalOf === undefined ? ANYONE : { ...ANYONE, principal: principalOf(request) ?? NOBODY };
    const source = { id: this.#traceIdOf(headers), raw, headers, params: request.params ?? {}, caller, arrivedMs, terms, write };
    const context = this.contexts.create({ ...source, trace: undefined, requestContext: undefined });
    this.counters.follow(response).route = this.#counter;
    return context;
  }

  /** Every response gets `Served-By`, even a guard's 401. A device attributes a response without it to a captive portal. */
  #addHeaders({ raw: { headers }, context }: Exchange, reply: ReplyHeaders): void {
    reply.header('served-by', servedBy(this.process) + (this.settings.current.isDrained ? DRAINED : ''));
    if (context !== undefined) {
      reply.header('trace-id', context.traceId);
      // The response has the device's session token.
      if (reply.getHeader('cache-control') === undefined) reply.header('cache-control', 'no-store');
    }
    addGatewayTime(reply, this.clock);
    this.contexts.report({ headers, requestContext: context }, reply);
    if (reply.getHeader('access-control-allow-origin') === undefined) return;
    const exposed = [(reply.getHeader('access-control-expose-headers') ?? []) as string | string[], EXPOSED_HEADERS].flat();
    reply.header('access-control-expose-headers', exposed.join(', '));
  }
}

/** Whether an HTTP/2 stream was reset, or lost its connection, before its response had ended. */
const isCancelled = (request: IncomingMessage): boolean => (request as unknown as Http2ServerRequest).stream.aborted;

/** Calls `listener` when the status and the application's own headers are final. Node calls `writeHead` for every response. */
function beforeHeaders(response: ServerResponse, listener: (reply: ReplyHeaders) => void): void {
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
  response.writeHead = (statusCode: number, ...rest: unknown[]): ServerResponse => {
    const given = rest.at(-1);
    // Headers in an argument would replace those that the listener sets.
    if (typeof given === 'object' && given !== null && !Array.isArray(given)) {
      for (const [name, value] of Object.entries(given)) response.setHeader(name, value);
      rest.pop();
    }
    listener({
      statusCode,
      getHeader: (name) => response.getHeader(name),
      header: (name, value) => void response.setHeader(name, value),
    });
    return writeHead(statusCode, ...rest);
  };
}
