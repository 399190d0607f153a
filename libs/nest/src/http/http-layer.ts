/**
 * Binds the request layer to a gateway's Fastify, and adds what only a gateway has: tracing, rate limits, authentication and admission
 * control. It uses hooks instead of Nest guards, so that a rejection is cheap and no controller can opt out.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import {
  BadRequestException,
  HttpException,
  Inject,
  Injectable,
  MethodNotAllowedException,
  type OnModuleInit,
  Optional,
} from '@nestjs/common';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import type { Logger } from 'pino';
import { from } from 'rxjs';
import type { Tracing, TriptychError } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import {
  acceptJsonOnly,
  Cors,
  isSafeMethod,
  PROBLEM_JSON,
  ProtocolErrors,
  respondAfterHalfClose,
  type TraceIdOf,
  traceIds,
} from '@app/http';
import type { Clock, Random } from '@app/time';
import { AccessControl } from '../access/access-control.js';
import { lock, rejectMe } from '../access/authenticate.js';
import { ANYONE } from '../access/caller.js';
import { clientAddressOf, FairUse } from '../access/fair-use.js';
import { type CountedRequest, RequestCounters } from '../admin/request-counters.js';
import { CONFIGURATION, GATEWAY_OPTIONS, type GatewayModuleOptions, LOGGER } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { type Exchange, exchangeOf, type PlatformRequest, type RequestHost } from '../request/exchange.js';
import type { RequestContext } from '../request/request-context.js';
import { RequestContexts } from '../request/request-contexts.js';
import { RequestLayer } from '../request/request-layer.js';
import { CLOCK, RANDOM, TRACING } from '../tokens.js';
import { AbandonedWrites } from './abandoned-writes.js';
import { Admission } from './admission.js';
import { allowCaching } from './caching.js';
import { compressLongAnswers } from './compression.js';
import { accidentOf } from './destructive-routes.js';
import { refuseEarly } from './early-refusal.js';
import { KnownRoutes } from './known-routes.js';
import { Listener } from './listener.js';
import { Preconditions } from './preconditions.js';
import { ProblemFilter } from './problem.filter.js';
import { preparedProblem, refusalOf, sendRefusal } from './refusal.js';
import { traceRequest } from './request-trace.js';
import { isPublic } from './routed-path.js';

declare module 'fastify' {
  interface FastifyRequest {
    counted: CountedRequest;
  }
}

const RESTORE_RETRY_SECONDS = 5;

@Injectable()
export class HttpLayer implements RequestHost, OnModuleInit {
  readonly traceIdOf: TraceIdOf;
  readonly protocolErrors: ProtocolErrors;
  readonly #cors: Cors;
  readonly #routes = new KnownRoutes();
  #isInstalled = false;

  constructor(
    @Inject(CONFIGURATION) private readonly configuration: GatewayConfiguration,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) random: Random,
    @Inject(LOGGER) private readonly log: Logger,
    @Inject(TRACING) private readonly tracing: Tracing | null,
    private readonly requests: RequestLayer,
    private readonly access: AccessControl,
    private readonly fairUse: FairUse,
    private readonly admission: Admission,
    private readonly counters: RequestCounters,
    private readonly contexts: RequestContexts,
    private readonly filter: ProblemFilter,
    private readonly readiness: Readiness,
    private readonly writes: AbandonedWrites,
    readonly listener: Listener,
    @Optional() @Inject(GATEWAY_OPTIONS) private readonly options?: GatewayModuleOptions,
  ) {
    this.traceIdOf = traceIds(random);
    this.protocolErrors = new ProtocolErrors(clock, () => this.traceIdOf({}));
    this.#cors = new Cors(configuration.corsOrigins);
  }

  /** Fails startup on any adapter other than `GatewayAdapter`, where the routes would be served without authentication. */
  onModuleInit(): void {
    if (!this.#isInstalled)
      throw new Error(
        'An application that imports GatewayModule must be created with runGateway, createGateway or createTestGateway.',
      );
  }

  install(server: FastifyInstance): void {
    const { access, admission, fairUse, counters, traceIdOf } = this;
    const { authenticator } = access;
    const preconditions = new Preconditions((raw, response) => server.routing(raw, response));
    this.#isInstalled = true;
    server.server.keepAliveTimeout = this.configuration.keepAliveMs;
    server.decorateRequest('caller');
    server.decorateRequest('counted');
    server.decorateRequest('requestContext');
    compressLongAnswers(server);
    acceptJsonOnly(server);
    server.addHook('onRoute', (route) => {
      this.#routes.add(route.url, route.method);
      labelRequests(route, counters);
      route.bodyLimit = route.config?.operation?.bodyMaxBytes ?? route.bodyLimit;
      if (route.method === 'GET') preconditions.addRead(route.url, route.config?.operation);
      if ([route.method].flat().every(isSafeMethod)) fairUse.weigh(route);
      else this.#guardWrites(route, preconditions);
      admission.guard(route);
      allowCaching(route);
      if (authenticator === undefined) rejectMe(route);
      else if (this.#needsToken(route.url)) lock(route, authenticator, fairUse);
      if (route.config?.operation?.destructive) guardDestructive(route);
    });
    refuseEarly(server.server, { admission, fairUse, authenticator, counters, traceIdOf, cors: this.#cors });
    this.requests.attach(server.server, this);
    respondAfterHalfClose(server.server, this.clock);
    this.protocolErrors.follow(server.server);
  }

  createContext(exchange: Exchange, request: PlatformRequest): RequestContext {
    return this.contexts.create(exchange, request);
  }

  /** The first checks precede admission control: a delayed or expired write needs no permit, and a condition's read needs its own. */
  #guardWrites(route: RouteOptions, preconditions: Preconditions): void {
    const { writes, admission } = this;
    addWriteHook(route, 'preValidation', (exchange, _, done) => writes.atBody(exchange, done));
    this.fairUse.weigh(route);
    addWriteHook(route, 'preValidation', (exchange, reply, done) => {
      if (!preconditions.applyTo(exchange, route.url, reply.request)) return done();
      from(preconditions.evaluate(exchange)).subscribe({
        // After a disconnect, an admission permit would never be released.
        next: (failure) => (failure === null ? exchange.isAbandoned() || done() : sendRefusal(reply.request, reply, failure)),
        error: done,
      });
    });
    addWriteHook(route, 'preHandler', (exchange, reply, done) =>
      writes.beforeHandler(exchange, (error) => {
        if (error !== undefined || !admission.refuseIfLate(exchange, reply.request, reply)) done(error);
      }),
    );
  }

  #needsToken(route: string): boolean {
    const { docs = {} } = this.options ?? {};
    return !isPublic(route) || (route.startsWith('/docs') && (docs === false || docs.public === false));
  }

  onRequest(request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void): void {
    this.requests.begin(request.raw, reply.raw, this).traceId = request.id;
    request.caller = ANYONE;
    if (this.configuration.limits.addressHeader !== undefined) setClientAddress(request, this.configuration.limits);
    request.counted = this.counters.follow(reply.raw);
    logRequest(request, reply, this.clock, this.log);
    if (this.tracing !== null) traceRequest(request, reply, this.tracing, this.traceIdOf);
    void reply.headers(this.#cors.headersFor(request.headers));
    const fault = faultOf(request.raw);
    if (fault !== null) return done(fault);
    const obstacle = this.readiness.pendingRestore() ?? this.readiness.unconfirmedAccess;
    if (obstacle !== null && !request.is404 && !isPublic(request.routeOptions.url!))
      return sendRefusal(request, reply, refusalOf(request.raw, preparedProblem(obstacle), RESTORE_RETRY_SECONDS));
    if (!request.is404) return done();
    const methods = this.#routes.methodsOf(request.url);
    if (methods.length === 0) return done();
    void reply.header('allow', methods.join(', '));
    done(new MethodNotAllowedException(`${request.method} is not allowed here; use ${methods.join(', ')}`));
  }

  /** Responds to a request that Fastify rejects before any hook runs, such as one with a malformed URL. */
  onFrameworkError(error: Error, request: FastifyRequest, reply: FastifyReply): void {
    this.requests.begin(request.raw, reply.raw, this).traceId = request.id;
    void reply.headers(this.#cors.headersFor(request.headers));
    this.filter.refuse(error, request, reply);
  }
}

type WriteHook = (exchange: Exchange, reply: FastifyReply, done: (error?: TriptychError) => void) => void;

function addWriteHook(route: RouteOptions, stage: 'preValidation' | 'preHandler', hook: WriteHook): void {
  const run = (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void): void => {
    const exchange = exchangeOf(request);
    if (!exchange.isWrite) return done();
    hook(exchange, reply, (error) => {
      if (error?.code !== 'WRITE_EXPIRED') return done(error);
      // Clients send expired writes on purpose, to learn the gateway's time, so these bypass the log and the exception filters.
      const { status, textFor } = preparedProblem(error);
      sendRefusal(request, reply, { status, headers: { 'content-type': PROBLEM_JSON }, bodyFor: textFor });
    });
  };
  route[stage] = [...[route[stage] ?? []].flat(), run];
}

function guardDestructive(route: RouteOptions): void {
  route.onRequest = [...[route.onRequest ?? []].flat(), ({ raw }, reply, done) => done(accidentOf(route.url, raw, reply))];
}

/** Makes `request.ip` the address that the rate limits use. Fastify's `trustProxy` would read only `X-Forwarded-For`. */
function setClientAddress(request: FastifyRequest, { addressHeader, trustedProxies }: GatewayConfiguration['limits']): void {
  const value = clientAddressOf(request.raw, addressHeader, trustedProxies);
  if (isIP(value) !== 0) Object.defineProperty(request, 'ip', { value, configurable: true });
}

/** Attaches the route's counter and operation to each request. This hook comes first, because the others may reject the request. */
function labelRequests(route: RouteOptions, counters: RequestCounters): void {
  const counter = counters.routeOf([route.method].flat().join(','), route.url);
  const operation = route.config?.operation;
  const label = (request: FastifyRequest, _: FastifyReply, done: () => void): void => {
    request.counted.route = counter;
    exchangeOf(request).operation = operation;
    done();
  };
  route.onRequest = [label, ...[route.onRequest ?? []].flat()];
}

/**
 * Detects invalid requests that Node accepts: a missing `Host` header, or an unsupported `Expect` header.
 * Returns null if the request is valid.
 */
function faultOf({ httpVersion, headers: { host, expect } }: IncomingMessage): HttpException | null {
  if (host === undefined && httpVersion === '1.1') return new BadRequestException('an HTTP/1.1 request must have a Host header');
  if (expect !== undefined && expect.toLowerCase() !== '100-continue') {
    return new HttpException('the only supported Expect header is 100-continue', 417);
  }
  return null;
}

/** Logs one line per request if the log level is debug. */
function logRequest({ id, method, url }: FastifyRequest, reply: FastifyReply, clock: Clock, log: Logger): void {
  if (!log.isLevelEnabled('debug')) return;
  const beganMs = clock.monotonicMs();
  reply.raw.once('close', () => {
    const status = reply.raw.writableFinished ? reply.statusCode : null;
    log.debug({ traceId: id, method, url, status, durationMs: clock.monotonicMs() - beganMs }, 'request');
  });
}
