/**
 * Every request passes through this layer before it reaches Nest. The layer handles counting, tracing, rate limits,
 * authentication, admission control, abandoned writes and the common response headers. It uses Fastify hooks instead of Nest
 * guards, so that a rejection is cheap and no controller can opt out.
 */
import { isIP } from 'node:net';
import { Inject, Injectable, MethodNotAllowedException, type OnModuleInit, Optional } from '@nestjs/common';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import type { Logger } from 'pino';
import type { Tracing } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import {
  acceptJsonOnly,
  Cors,
  keepRequestOrder,
  ProtocolErrors,
  respondAfterHalfClose,
  type TraceIdOf,
  traceIds,
} from '@app/http';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { AccessControl } from '../access/access-control.js';
import { lock } from '../access/authenticate.js';
import { ANYONE } from '../access/caller.js';
import { clientAddressOf, FairUse } from '../access/fair-use.js';
import { type CountedRequest, RequestCounters } from '../admin/request-counters.js';
import { CONFIGURATION, GATEWAY_OPTIONS, type GatewayModuleOptions, LOGGER } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { RequestContexts } from '../request/request-contexts.js';
import { CLOCK, ProcessName, RANDOM, TRACING } from '../tokens.js';
import { AbandonedWrites } from './abandoned-writes.js';
import { Admission } from './admission.js';
import { allowCaching } from './caching.js';
import { compressLongAnswers } from './compression.js';
import { DRAINED, servedBy } from './consistency-header.js';
import { guardDestructive } from './destructive-routes.js';
import { Drain } from './drain.js';
import { allowDroppedResponse } from './dropped-response.js';
import { refuseEarly } from './early-refusal.js';
import { KnownRoutes } from './known-routes.js';
import { LateArrivals } from './late-arrivals.js';
import { Listener } from './listener.js';
import { Preconditions } from './preconditions.js';
import { ProblemFilter } from './problem.filter.js';
import { preparedProblem, refusalOf, sendRefusal } from './refusal.js';
import { faultOf } from './request-fault.js';
import { logRequest } from './request-log.js';
import { traceRequest } from './request-trace.js';
import { echoRetryToken } from './retry-token-header.js';
import { isPublic } from './routed-path.js';

declare module 'fastify' {
  interface FastifyRequest {
    counted: CountedRequest;
  }
}

const RESTORE_RETRY_SECONDS = 5;

@Injectable()
export class HttpLayer implements OnModuleInit {
  readonly traceIdOf: TraceIdOf;
  readonly protocolErrors: ProtocolErrors;
  readonly #cors: Cors;
  readonly #servedBy: string;
  readonly #routes = new KnownRoutes();
  #isInstalled = false;

  constructor(
    @Inject(CONFIGURATION) private readonly configuration: GatewayConfiguration,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) random: Random,
    @Inject(LOGGER) private readonly log: Logger,
    @Inject(TRACING) private readonly tracing: Tracing | null,
    name: ProcessName,
    private readonly access: AccessControl,
    private readonly fairUse: FairUse,
    private readonly admission: Admission,
    private readonly counters: RequestCounters,
    private readonly contexts: RequestContexts,
    private readonly filter: ProblemFilter,
    private readonly drain: Drain,
    private readonly readiness: Readiness,
    private readonly settings: LiveSettings,
    private readonly lateArrivals: LateArrivals,
    readonly listener: Listener,
    @Optional() @Inject(GATEWAY_OPTIONS) private readonly options?: GatewayModuleOptions,
  ) {
    this.traceIdOf = traceIds(random);
    this.protocolErrors = new ProtocolErrors(clock, () => this.traceIdOf({}));
    this.#cors = new Cors(configuration.corsOrigins);
    this.#servedBy = servedBy(name);
  }

  /** Fails startup on any adapter other than `GatewayAdapter`, where the routes would be served without authentication. */
  onModuleInit(): void {
    if (!this.#isInstalled)
      throw new Error(
        'An application that imports GatewayModule must be created with runGateway, createGateway or createTestGateway.',
      );
  }

  install(server: FastifyInstance): void {
    const { access, admission, fairUse, counters, traceIdOf, drain } = this;
    const { authenticator } = access;
    const abandonedWrites = new AbandonedWrites(this.clock, admission, this.lateArrivals);
    const preconditions = new Preconditions();
    this.#isInstalled = true;
    server.server.keepAliveTimeout = this.configuration.keepAliveMs;
    server.decorateRequest('arrivedMs', 0);
    server.decorateRequest('caller');
    server.decorateRequest('counted');
    server.decorateRequest('trace');
    this.contexts.install(server);
    compressLongAnswers(server);
    acceptJsonOnly(server);
    server.addHook('onRoute', (route) => {
      this.#routes.add(route.url, route.method);
      labelRequests(route, counters);
      route.bodyLimit = route.config?.operation?.bodyMaxBytes ?? route.bodyLimit;
      abandonedWrites.guard(route);
      fairUse.weigh(route);
      preconditions.guard(route);
      admission.guard(route);
      allowCaching(route);
      allowDroppedResponse(route);
      if (authenticator !== undefined && this.#needsToken(route.url)) lock(route, authenticator, fairUse);
      guardDestructive(route, this.#cors);
    });
    const [cors, servedBy] = [this.#cors, this.#servedBy];
    refuseEarly(server.server, { admission, fairUse, authenticator, counters, traceIdOf, servedBy, drain, cors });
    keepRequestOrder(server.server);
    respondAfterHalfClose(server.server, this.clock);
    this.protocolErrors.follow(server.server);
    abandonedWrites.install(server);
  }

  #needsToken(route: string): boolean {
    const { docs = {} } = this.options ?? {};
    return !isPublic(route) || (route.startsWith('/docs') && (docs === false || docs.public === false));
  }

  onRequest(request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void): void {
    request.arrivedMs = this.clock.monotonicMs();
    request.caller = ANYONE;
    if (this.configuration.limits.addressHeader !== undefined) setClientAddress(request, this.configuration.limits);
    request.counted = this.counters.follow(reply.raw);
    logRequest(request, reply, this.clock, this.log);
    if (this.tracing !== null) traceRequest(request, reply, this.tracing, this.traceIdOf);
    // Responses contain the client's session token, so caches must not store them unless caching.ts allows it.
    void reply.header('trace-id', request.id).header('served-by', this.#servedBy).header('cache-control', 'no-store');
    void reply.headers(this.#cors.headersFor(request.headers));
    if (this.drain.announced) void reply.header('connection', 'close');
    // A device resolves the name again only when it opens a new connection.
    if (this.settings.current.isDrained) void reply.headers({ connection: 'close', 'served-by': this.#servedBy + DRAINED });
    const fault = faultOf(request.raw);
    if (fault !== null) return done(fault);
    const restore = this.readiness.pendingRestore();
    if (restore !== null && !request.is404 && !isPublic(request.routeOptions.url!))
      return sendRefusal(request, reply, refusalOf(request.raw, preparedProblem(restore), RESTORE_RETRY_SECONDS));
    if (!request.is404) return done();
    const methods = this.#routes.methodsOf(request.url);
    if (methods.length === 0) return done();
    void reply.header('allow', methods.join(', '));
    done(new MethodNotAllowedException(`${request.method} is not allowed here; use ${methods.join(', ')}`));
  }

  /** Responds to a request that Fastify rejects before any hook runs, such as one with a malformed URL. */
  onFrameworkError(error: Error, request: FastifyRequest, reply: FastifyReply): void {
    void reply.header('trace-id', request.id).headers({ ...this.#cors.headersFor(request.headers), ...echoRetryToken(request) });
    this.filter.refuse(error, request, reply);
  }
}

/** Makes `request.ip` the address that the rate limits use. Fastify's `trustProxy` would read only `X-Forwarded-For`. */
function setClientAddress(request: FastifyRequest, { addressHeader, trustedProxies }: GatewayConfiguration['limits']): void {
  const value = clientAddressOf(request.raw, addressHeader, trustedProxies);
  if (isIP(value) !== 0) Object.defineProperty(request, 'ip', { value, configurable: true });
}

/** Attaches the route's counter and terms to each request. This hook comes first, because the others may reject the request. */
function labelRequests(route: RouteOptions, counters: RequestCounters): void {
  const counter = counters.routeOf([route.method].flat().join(','), route.url);
  const terms = route.config?.operation;
  const label = (request: FastifyRequest, _: FastifyReply, done: () => void): void => {
    request.counted.route = counter;
    request.terms = terms;
    done();
  };
  route.onRequest = [label, ...[route.onRequest ?? []].flat()];
}
