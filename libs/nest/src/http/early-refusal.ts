/**
 * Rejects requests as soon as Node has parsed their headers, before they reach Fastify. The response bodies are precomputed. This
 * module also drops requests whose client has disconnected, and responds to CORS preflights.
 *
 * When the load is three times the gateway's capacity, two of every three requests are rejected, so the cost of a rejection
 * determines the throughput. A rejection that went through Fastify's routing, hooks and reply would cost as much as a full
 * response from a bare server.
 */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
// An application's tests may replace the global function.
import { setImmediate } from 'node:timers';
import type { Cors, TraceIdOf } from '@app/http';
import type { Authenticator } from '../access/caller.js';
import type { FairUse } from '../access/fair-use.js';
import type { RequestCounters } from '../admin/request-counters.js';
import { exchangeOf } from '../request/exchange.js';
import type { Admission } from './admission.js';
import type { Refusal } from './refusal.js';

export interface EarlyRefusalPorts {
  readonly admission: Admission;
  readonly fairUse: FairUse;
  /** Undefined without access control. */
  readonly authenticator: Authenticator | undefined;
  readonly counters: RequestCounters;
  readonly traceIdOf: TraceIdOf;
  readonly cors: Cors;
}

/** @param server Fastify's HTTP server, which must have exactly one request listener */
export function refuseEarly(
  server: Server,
  { admission, fairUse, authenticator, counters, traceIdOf, cors }: EarlyRefusalPorts,
): void {
  const [handle] = server.listeners('request') as RequestListener[];
  server.removeAllListeners('request');
  const knownSockets = new WeakSet<Socket>();
  const isFirstOf = (socket: Socket): boolean => {
    if (knownSockets.has(socket)) return false;
    knownSockets.add(socket);
    return true;
  };
  const refusalOfUser = (request: IncomingMessage): Refusal | null => {
    const caller = authenticator?.recall(request.headers.authorization);
    return caller ? fairUse.refusalOfBusyUser(caller.principal, request) : null;
  };
  const admitOrRefuse = (request: IncomingMessage, response: ServerResponse): void => {
    const refusal = fairUse.refusalOfAddress(request, response) ?? refusalOfUser(request) ?? admission.refusalAtHead(request);
    if (refusal === null) return handle!(request, response);
    const traceId = (exchangeOf(request).traceId = traceIdOf(request.headers));
    counters.follow(response);
    const body = refusal.bodyFor(traceId);
    response.writeHead(refusal.status, {
      ...cors.headersFor(request.headers),
      ...refusal.headers,
      'content-length': Buffer.byteLength(body),
    });
    // Pass a string, because Node sends it in the same write as the headers. A buffer would need a second write.
    response.end(body);
  };
  server.on('request', (request, response) => {
    // Preflights are exempt from load shedding, because browsers report a rejected preflight as a network error, without a status
    // or Retry-After.
    const preflight = request.method === 'OPTIONS' ? cors.preflightHeaders(request) : null;
    if (preflight !== null) {
      response.writeHead(204, preflight).end();
      return;
    }
    if (!admission.isLimited(request)) return handle!(request, response);
    if (!isFirstOf(request.socket)) return admitOrRefuse(request, response);
    ifStillConnected(
      request,
      () => admitOrRefuse(request, response),
      () => counters.follow(response),
    );
  });
}

/**
 * A client may have disconnected while its connection was waiting to be accepted. Node still reads the request, and notices the
 * disconnect one iteration of the event loop later. This function therefore waits two iterations, which takes microseconds on an idle loop.
 */
function ifStillConnected({ socket }: IncomingMessage, then: () => void, otherwise: () => void): void {
  setImmediate(() => setImmediate(() => (socket.destroyed ? otherwise() : then())));
}
