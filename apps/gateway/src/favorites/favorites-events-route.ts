/** Streams changes to a list as server-sent events. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { ParameterObject } from '@nestjs/swagger';
import type { FastifyRequest } from 'fastify';
import { concatMap, defer, EMPTY, ignoreElements, map, type Observable, of, throwError } from 'rxjs';
import { z } from 'zod';
import { acceptsEvents, EVENT_STREAM_HEADERS } from '@app/http';
import type { SealSecret } from '@app/list-store';
import { favoritesRow } from '@app/services';
import { Include } from '../films/include-films.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { ownersOf } from '../access/owners.js';
import { requireAccess } from '../access/policy.js';
import { SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import type { Drain } from '../http/drain.js';
import { EventStream, type Step } from '../http/event-stream.js';
import { type Call, callOf } from '../http/request-context.js';
import { defineRoute, type Route } from '../http/route.js';
import { Turns } from '../http/turns.js';
import { endWithUnavailable } from '../http/unavailable-event.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { EVENT_ID_MAX_LENGTH, openEventId, sealEventId } from './event-id.js';
import { FAVORITES_EVENTS } from './event-views.js';
import { ListPath } from './favorite-view.js';
import { eventsOf, eventsWithFilms } from './list-events.js';

/**
 * A list with more films than this is prepared in its own turn of the event loop, because that takes about 2 ms per thousand
 * films.
 */
const LONG_LIST = 500;
/**
 * How long a stream stays open after an event had to be sent without film data. The client then reconnects and receives the data.
 */
const DEGRADED_MS = 10_000;
/**
 * A stream is closed after a random time in this range. The client must then reconnect and have its token verified again, in case
 * the signing key was revoked. The time is random so that clients that connected together after a restart do not all reconnect
 * together.
 */
const CHECKED_AFTER_MS = [480_000, 600_000] as const;

const EventsQuery = z.strictObject({
  include: Include,
  lastEventId: z
    .string()
    .max(EVENT_ID_MAX_LENGTH)
    .optional()
    .describe('Same as the `Last-Event-ID` header, for clients that cannot set headers.'),
});

const LAST_EVENT_ID_HEADER: ParameterObject = {
  name: 'Last-Event-ID',
  in: 'header',
  required: false,
  description: 'Id of the last event received, from any gateway.',
  schema: { type: 'string', maxLength: EVENT_ID_MAX_LENGTH },
};

export function favoritesEventsRoute(ports: GatewayPorts, layer: ServiceLayer, drain: Drain): Route {
  const { accessPolicy, clock, random, log, secrets } = ports;
  const turns = new Turns(clock);
  return defineRoute({
    method: 'GET',
    path: 'v1/users/:userId/favorites/events',
    tag: 'favorites',
    operationId: 'watchFavorites',
    summary: 'Streams changes to the list as server-sent events',
    description:
      'The first event is `list`, with `{"items": [favorite, ...]}`. It is followed by `added` and `moved`, each with a favorite, and ' +
      '`removed`, with `{"filmId"}`. Favorites have an additional `position`: sort the list by `position`, then `filmId`, both as ' +
      'plain ASCII. `added` replaces a film that is already known. After a reconnect with the id of the last event, the stream ' +
      'continues with the changes missed, or starts again with `list` if they are no longer known. Requests with `Accept: ' +
      'text/event-stream`, which EventSource sends, receive temporary errors (5xx) as status 200 with an `unavailable` event that contains ' +
      'the problem and ends the stream; `retry` gives the reconnection delay. With `include=film` each favorite has its `film`, and the data ' +
      'has `degraded`: true if the catalog was not available. Such a stream ends after ten seconds, and the next one starts with `list`.',
    inputs: { path: ListPath, query: EventsQuery },
    headers: [SESSION_TOKEN_HEADER, LAST_EVENT_ID_HEADER],
    output: z.string(),
    events: FAVORITES_EVENTS,
    success: {
      description:
        'The stream stays open until the client disconnects or the gateway stops. ' +
        'With access control, it closes after at most ten minutes.',
    },
    refusals: [400, 403, 503],
    answer({ path: { userId }, query: { lastEventId, include } }, request, reply) {
      const call = callOf(request, 'read', ports);
      requireAccess(accessPolicy, 'read', favoritesRow(userId), call.context);
      const header = request.headers['last-event-id'];
      const lastId = typeof header === 'string' && header !== '' ? header : lastEventId;
      // Readiness is checked only when the stream starts. After that, the store client keeps the stream alive through short
      // failures.
      const obstacle = ports.obstacle();
      const steps$ =
        obstacle === null
          ? stepsOf(userId, lastSeenOf(request, lastId, userId, secrets), include !== undefined, call, ports, layer, turns)
          : throwError(() => obstacle);
      const feed$ = acceptsEvents(request.headers) ? steps$.pipe(endWithUnavailable(request.id, log)) : steps$;
      const takeOver = (): OutgoingHttpHeaders => {
        reply.hijack();
        return reply.getHeaders() as OutgoingHttpHeaders;
      };
      if (request.method === 'HEAD') {
        reply.raw.writeHead(200, { ...takeOver(), ...EVENT_STREAM_HEADERS }).end();
        return EMPTY;
      }
      const [least, most] = CHECKED_AFTER_MS;
      const checkedInMs = ports.authenticator === undefined ? Infinity : least + random.fraction() * (most - least);
      const endsInMs = Math.min(request.caller.expiresAtMs - clock.wallMs(), checkedInMs);
      return defer(() => new EventStream(reply.raw, { clock, random, drain, feed: () => feed$, endsInMs }).start(takeOver)).pipe(
        ignoreElements(),
      );
    },
  });
}

/** Returns the state of the list that the client last received, or undefined if it is unknown or belongs to another caller. */
function lastSeenOf(
  request: FastifyRequest,
  lastId: string | undefined,
  userId: string,
  secrets: readonly SealSecret[],
): Uint8Array | undefined {
  if (lastId === undefined) return undefined;
  for (const owner of ownersOf(request)) {
    const seen = openEventId(lastId, favoritesRow(userId), owner, secrets);
    if (seen !== undefined) return seen;
  }
  return undefined;
}

/**
 * Returns the stream's steps, which are groups of events. Each new subscription resumes after the last step that the previous
 * subscription emitted.
 */
function stepsOf(
  userId: string,
  lastSeen: Uint8Array | undefined,
  withFilms: boolean,
  call: Call,
  ports: GatewayPorts,
  layer: ServiceLayer,
  turns: Turns,
): Observable<Step> {
  const { secrets, services, clock, settings } = ports;
  const { context, session } = call;
  const { principal } = context;
  const row = favoritesRow(userId);
  const atLeast = session.seenOf(row);
  let seen = lastSeen;
  let isDegraded = false;
  const events$ = defer(() =>
    services.favorites.watch(
      { user: userId, ...(seen && { seen }), ...(atLeast && { atLeast }) },
      { ...context, deadlineMs: Infinity },
    ),
  );
  const callNow = (): Call => ({
    ...call,
    context: { ...context, deadlineMs: clock.monotonicMs() + settings.current.requestTimeoutMs },
  });
  return events$.pipe(
    concatMap((event) =>
      event.kind === 'list' && event.favorites.length > LONG_LIST ? turns.next$().pipe(map(() => event)) : of(event),
    ),
    concatMap((event) =>
      (withFilms ? eventsWithFilms(event, layer, callNow()) : of(eventsOf(event))).pipe(
        map((step) => ({ ...step, seen: event.seen })),
      ),
    ),
    map((step) => {
      seen = Uint8Array.from(step.seen);
      isDegraded ||= step.degraded;
      if (isDegraded) return { events: step.events, id: null, endsInMs: DEGRADED_MS };
      return { events: step.events, id: sealEventId(seen, row, principal.name, secrets) };
    }),
  );
}
