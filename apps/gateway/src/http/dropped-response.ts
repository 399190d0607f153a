/**
 * Lets a drill find out whether a load balancer repeats writes. With the header `Drop-Response`, a write is applied, and its
 * connection is then closed without a response. A real fault rarely loses the response to an applied write, so a drill cannot wait
 * for one.
 *
 * Only a success is dropped, so the repetition of a conditional write gets its 412. A lost connection can make a load balancer
 * avoid the gateway, so the header is ignored unless the caller may act for every user.
 */
import type { onSendHookHandler, RouteOptions } from 'fastify';
import { isSafeMethod } from '@app/http';
import { ANYONE } from '../access/caller.js';

const drop: onSendHookHandler = ({ headers, caller, raw }, reply, payload, done) => {
  if (headers['drop-response'] && reply.statusCode < 300 && (caller === ANYONE || caller.principal.kind !== 'device'))
    raw.socket.destroy();
  done(null, payload);
};

/** Call it when Fastify registers a route. */
export function allowDroppedResponse(route: RouteOptions): void {
  if (![route.method].flat().every(isSafeMethod)) route.onSend = [...[route.onSend ?? []].flat(), drop];
}
