/** The REST route that lists genres. It reads the search index, so it makes no store call. */
import { defer, map } from 'rxjs';
import { ALL_FILMS } from '@app/films';
import type { GatewayPorts } from '../gateway-ports.js';
import { requireAccess } from '../access/policy.js';
import { PAGE_HEADERS, SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import { callOf } from '../http/request-context.js';
import { defineRoute, type Route } from '../http/route.js';
import { setSessionToken } from '../http/session-token-header.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { Genres } from './film-view.js';

export function genresRoute(ports: GatewayPorts, layer: ServiceLayer): Route {
  return defineRoute({
    method: 'GET',
    path: 'v1/genres',
    tag: 'films',
    operationId: 'listGenres',
    summary: 'Returns the genres of the catalog, largest first',
    inputs: {},
    headers: [SESSION_TOKEN_HEADER],
    output: Genres,
    success: { headers: PAGE_HEADERS },
    refusals: [400, 403, 503, 504],
    answer(_inputs, request, reply) {
      const { context, session } = callOf(request, 'read', ports);
      return defer(() => {
        requireAccess(ports.accessPolicy, 'read', ALL_FILMS, context);
        return layer.catalog.whenRead(context.deadlineMs).pipe(
          map((index) => {
            setSessionToken(reply, session, context, ports.secrets);
            return { items: [...index.genres()] };
          }),
        );
      });
    },
  });
}
