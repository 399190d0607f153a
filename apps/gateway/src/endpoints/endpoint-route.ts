/**
 * Turns an endpoint into a route. The route provides the call context, the request-bound services and the session, and cancels
 * the work when the deadline passes or the client disconnects.
 */
import { defer, tap } from 'rxjs';
import { withDeadline } from '@app/circuit';
import type { Cancel, Clock } from '@app/time';
import type { GatewayPorts } from '../gateway-ports.js';
import { CONSISTENCY_HEADER, PAGE_HEADERS, SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import { callOf, contextOf } from '../http/request-context.js';
import type { Route } from '../http/route.js';
import { setSessionToken } from '../http/session-token-header.js';
import { servicesFor } from '../services/bound-services.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { DEADLINE_HEADER, timeLeftMs } from './deadline-header.js';
import type { Endpoint } from './endpoint.js';

export function endpointRoute(endpoint: Endpoint, ports: GatewayPorts, layer: ServiceLayer): Route {
  const { method, path, inputs, deadlineMs, refusals = [] } = endpoint;
  // The services have the same deadline. They must time out first, so that the page can still respond without their data.
  const clock = runningLast(ports.clock);
  return {
    ...endpoint,
    isEndpoint: true,
    operationId: operationIdOf(method, path),
    headers: [CONSISTENCY_HEADER, SESSION_TOKEN_HEADER, DEADLINE_HEADER],
    success: { headers: PAGE_HEADERS },
    refusals: [400, 403, 503, 504, ...(inputs.body ? [413, 415] : []), ...refusals],
    answer(given, request, reply) {
      const call = callOf(
        request,
        'read',
        ports,
        timeLeftMs(request.headers['deadline-ms'], ports.settings.current.pageTime * deadlineMs),
      );
      const services = servicesFor(layer, contextOf(call, layer.ports.clock.monotonicMs()));
      return defer(() => endpoint.respond(services, given)).pipe(
        withDeadline(clock, call.context.deadlineMs),
        tap(() => setSessionToken(reply, services.session, call.context, ports.secrets)),
      );
    },
  };
}

/** Wraps a clock so that its tasks run after all other tasks that are due at the same time. */
function runningLast(clock: Clock): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after(delayMs, task): Cancel {
      let cancel = clock.after(delayMs, () => (cancel = clock.after(0, task)));
      return () => cancel();
    },
  };
}

/** Derives a method name for generated clients, such as `getSimilarFilms` for v1/films/:filmId/similar. */
function operationIdOf(method: Endpoint['method'], path: string): string {
  const words = path
    .split('/')
    .filter((part) => !/^(?:v1|users|:.*)$/.test(part))
    .toReversed()
    .flatMap((part) => part.split(/\W+/));
  return method.toLowerCase() + words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('');
}
