/** Configures Fastify: the hooks that run before a route, and the headers of every response. */
import type { Server } from 'node:http';
import { MethodNotAllowedException } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import { acceptJsonOnly, Cors, keepRequestOrder, ProtocolErrors, traceIds } from '@app/http';
import { lock } from '../access/authenticate.js';
import { ANYONE } from '../access/caller.js';
import { FairUse } from '../access/fair-use.js';
import type { CountedRequest, RequestCounters } from '../admin/request-counters.js';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Admission } from './admission.js';
import { compressLongAnswers } from './compression.js';
import { servedBy } from './consistency-header.js';
import type { Drain } from './drain.js';
import { refuseEarly } from './early-refusal.js';
import { KnownRoutes } from './known-routes.js';
import type { ProblemFilter } from './problem.filter.js';
import { parseQuery } from './query.js';
import { faultOf } from './request-fault.js';
import { logRequest } from './request-log.js';
import { traceRequest } from './request-trace.js';

export const BODY_MAX_BYTES = 8 * 1024;
/** Room for the longest retry token (16 KiB) and ordinary headers. */
const HEADERS_MAX_BYTES = 32 * 1024;
/** Timeout for receiving a request. It allows for slow clients, but frees sockets that are deliberately held open. */
const RECEIVE_TIMEOUT_MS = 15_000;

declare module 'fastify' {
  interface FastifyRequest {
    counted: CountedRequest;
  }
}

export function httpAdapter(
  ports: GatewayPorts,
  filter: ProblemFilter,
  drain: Drain,
  counters: RequestCounters,
  admission: Admission,
): FastifyAdapter {
  const traceIdOf = traceIds(ports.random);
  const cors = new Cors(ports.corsOrigins);
  const protocolErrors = new ProtocolErrors(ports.clock, () => traceIdOf({}));
  const options: FastifyHttpOptions<Server> & { skipMiddie: boolean } = {
    logger: false,
    skipMiddie: true,
    genReqId: ({ headers }) => traceIdOf(headers),
    requestIdHeader: false,
    bodyLimit: BODY_MAX_BYTES,
    requestTimeout: RECEIVE_TIMEOUT_MS,
    keepAliveTimeout: ports.keepAliveMs,
    // By default, Node checks for timed-out requests only every 30 s.
    http: {
      maxHeaderSize: HEADERS_MAX_BYTES,
      headersTimeout: RECEIVE_TIMEOUT_MS,
      connectionsCheckingInterval: 1_000,
      requireHostHeader: false,
    },
    // Accept long path parameters here. The schemas limit the length of ids, and give a better message than the router's 414.
    routerOptions: { maxParamLength: HEADERS_MAX_BYTES, ignoreTrailingSlash: true, querystringParser: parseQuery },
    frameworkErrors: (error, request, reply) => {
      void reply.header('trace-id', request.id).headers(cors.headersFor(request.headers));
      filter.refuse(error, request, reply);
    },
    clientErrorHandler: protocolErrors.answer,
  };
  const adapter = new FastifyAdapter(options);
  const server = adapter.getInstance();

  compressLongAnswers(server);
  acceptJsonOnly(server);

  const routes = new KnownRoutes();
  const fairUse = new FairUse(ports);
  server.decorateRequest('arrivedMs', 0);
  server.decorateRequest('caller');
  server.decorateRequest('counted');
  server.decorateRequest('trace');
  server.addHook('onRoute', (route) => {
    routes.add(route.url, route.method);
    countRoute(route, counters);
    admission.guard(route);
    if (ports.authenticator !== undefined) lock(route, ports.authenticator, fairUse);
  });
  const gateway = servedBy(ports);
  refuseEarly(server.server, {
    admission,
    fairUse,
    authenticator: ports.authenticator,
    counters,
    traceIdOf,
    servedBy: gateway,
    drain,
    cors,
  });
  keepRequestOrder(server.server);
  protocolErrors.follow(server.server);
  server.addHook('onRequest', (request, reply, done) => {
    request.arrivedMs = ports.clock.monotonicMs();
    request.caller = ANYONE;
    request.counted = counters.follow(reply.raw);
    logRequest(request, reply, ports);
    if (ports.tracing !== undefined) traceRequest(request, reply, ports.tracing, traceIdOf);
    // Responses contain the client's session token, so caches must not store them.
    void reply.header('trace-id', request.id).header('served-by', gateway).header('cache-control', 'no-store');
    void reply.headers(cors.headersFor(request.headers));
    if (drain.begun) void reply.header('connection', 'close');
    const fault = faultOf(request.raw);
    if (fault !== null) return done(fault);
    if (!request.is404) return done();
    const methods = routes.methodsOf(request.url);
    if (methods.length === 0) return done();
    void reply.header('allow', methods.join(', '));
    done(new MethodNotAllowedException(`${request.method} is not allowed here; use ${methods.join(', ')}`));
  });
  return adapter;
}

/** Installs the counting hook first, because the route's other hooks may reject the request. */
function countRoute(route: RouteOptions, counters: RequestCounters): void {
  const counter = counters.routeOf([route.method].flat().join(','), route.url);
  const count = (request: FastifyRequest, _: FastifyReply, done: () => void): void => {
    request.counted.route = counter;
    done();
  };
  route.onRequest = [count, ...[route.onRequest ?? []].flat()];
}
