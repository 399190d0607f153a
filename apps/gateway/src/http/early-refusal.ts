/**
 * Refuses requests before they reach Fastify, as soon as Node has read their headers and with a prepared body, and drops those whose
 * device has hung up. Preflights are answered here too. At three times the capacity two of three requests are refused, so their cost
 * decides how many others can be served. Through Fastify's routing, hooks and reply a refusal would cost as much as a whole answer of a
 * bare server.
 */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Cors, TraceIdOf } from '@app/http';
import type { Authenticator } from '../access/caller.js';
import type { FairUse } from '../access/fair-use.js';
import type { RequestCounters } from '../admin/request-counters.js';
import type { Admission } from './admission.js';
import type { Drain } from './drain.js';
import type { Refusal } from './refusal.js';
import { echoRetryToken } from './retry-token-header.js';

export interface EarlyRefusalPorts {
  readonly admission: Admission;
  readonly fairUse: FairUse;
  /** Undefined without access control. */
  readonly authenticator: Authenticator | undefined;
  readonly counters: RequestCounters;
  readonly traceIdOf: TraceIdOf;
  readonly servedBy: string;
  readonly drain: Pick<Drain, 'begun'>;
  readonly cors: Cors;
}

/** @param server Fastify's server, with its one listener */
export function refuseEarly(
  server: Server,
  { admission, fairUse, authenticator, counters, traceIdOf, servedBy, drain, cors }: EarlyRefusalPorts,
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
    const traceId = traceIdOf(request.headers);
    counters.follow(response);
    const body = refusal.bodyFor(traceId);
    response.writeHead(refusal.status, {
      ...cors.headersFor(request.headers),
      'trace-id': traceId,
      'served-by': servedBy,
      'cache-control': 'no-store',
      ...refusal.headers,
      'content-length': Buffer.byteLength(body),
      ...echoRetryToken(request),
      ...(drain.begun && { connection: 'close' }),
    });
    // Node sends a text together with the headers, but a buffer as a second part.
    response.end(body);
  };
  server.on('request', (request, response) => {
    // Never refused for overload: browsers report a refused preflight as a network error, without status or Retry-After.
    const preflight = request.method === 'OPTIONS' ? cors.preflightHeaders(request) : null;
    if (preflight !== null) {
      response.writeHead(204, { ...preflight, ...(drain.begun && { connection: 'close' }) }).end();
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
 * A device may have hung up while its connection waited to be accepted. Node reads its request anyway and sees the hang-up one turn of the
 * event loop later, so this waits for two turns. On an idle event loop that takes microseconds.
 */
function ifStillConnected({ socket }: IncomingMessage, then: () => void, otherwise: () => void): void {
  setImmediate(() => setImmediate(() => (socket.destroyed ? otherwise() : then())));
}
