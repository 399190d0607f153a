/** Streams the changes to a row as server-sent events. A client can resume the stream on any gateway. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import type { ParameterObject } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import {
  catchError,
  concatMap,
  defaultIfEmpty,
  defer,
  finalize,
  ignoreElements,
  map,
  type Observable,
  of,
  retry,
  tap,
  throwError,
} from 'rxjs';
import { z } from 'zod';
import { detached, inCallerContext } from '@app/caller-context';
import { type AccessPolicy, type RowKey, sharedListOf } from '@app/contracts';
import { acceptsEvents, EVENT_STREAM_HEADERS, refusalOf } from '@app/http';
import { NoRoom, type SealSecret, TextBudget } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import type { Cancel, Clock, Random } from '@app/time';
import { AccessControl, isOpen } from '../access/access-control.js';
import { ownerOf } from '../access/owners.js';
import { requireAccess } from '../access/policy.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { Drain } from '../http/drain.js';
import { SESSION_TOKEN_HEADER } from '../openapi/documented-headers.js';
import { type Exchange, exchangeOf } from '../request/exchange.js';
import type { OperationOptions } from '../request/operation.js';
import { RequestContext } from '../request/request-context.js';
import { RequestScope } from '../request/request-scope.js';
import { ProtectedServices } from '../services/protected-services.js';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CLOCK, LOG, type Log, RANDOM } from '../tokens.js';
import { EVENT_ID_MAX_LENGTH, fittedToId, openEventId, sealEventId, versionOf } from './event-id.js';
import { EventStream, type Step } from './event-stream.js';
import { LongTasks } from './long-tasks.js';
import { endWithUnavailable } from './unavailable-event.js';

/** For all streams of a gateway: the lists that are being prepared, and the text that clients have not read yet. */
export const STREAM_BUDGET_BYTES = 64 * 1024 * 1024;
/** A list with more items than this is prepared in its own event loop iteration, because 1,000 items take about 2 ms. */
const LONG_LIST = 500;
/** A list of at most this many items is about one piece of text, and never waits for memory. */
const SHORT_LIST = 50;
/** The memory that an item may need until its text is known. */
const ITEM_BYTES = 1_536;
/** How long a stream stays open after a degraded event. The client then reconnects and receives the missing data. */
const DEGRADED_MS = 10_000;
/** How long a new stream stays open in a drained region. A device that cannot leave yet must not reconnect in a tight loop. */
const DRAINED_MS = 10_000;
/**
 * A stream is closed after a random time in this range. The client must then reconnect and have its token verified again, in case
 * the signing key was revoked. The time is random so that clients that connected together after a restart do not all reconnect
 * together.
 */
const CHECKED_AFTER_MS = [480_000, 600_000] as const;

/** The schema of the optional `lastEventId` query parameter, with which a client resumes an event stream. */
export const LastEventId = z
  .string()
  .max(EVENT_ID_MAX_LENGTH)
  .optional()
  .describe('Same as the `Last-Event-ID` header, for clients that cannot set headers.');

const LAST_EVENT_ID_HEADER: ParameterObject = {
  name: 'Last-Event-ID',
  in: 'header',
  required: false,
  description: 'Id of the last event received, from any gateway.',
  schema: { type: 'string', maxLength: EVENT_ID_MAX_LENGTH },
};

/** The `@Operation` options that all event streams share. */
export const EVENTS_OPERATION = {
  headers: [SESSION_TOKEN_HEADER, LAST_EVENT_ID_HEADER],
  output: z.string(),
  success: {
    description:
      'The stream stays open until the client disconnects or the gateway stops. ' +
      'With access control, it closes after at most ten minutes.',
  },
  direct: true,
} as const satisfies Partial<OperationOptions>;

export interface ClientEvents {
  readonly events: Step['events'];
  /** True if data is missing because another service was not available. */
  readonly degraded: boolean;
}

/** Tells `RowEvents.serve` how to watch one row, and how to turn its events into server-sent events. */
export interface RowFeed<E extends { readonly seen: Uint8Array }> {
  readonly row: RowKey;
  /** The `lastEventId` of the query. The header takes precedence. */
  readonly lastEventId: string | undefined;
  /** Watches the row after the state `seen`, starting with a state that is at least as recent as `atLeast`. */
  watch(from: { readonly seen?: Uint8Array; readonly atLeast?: Uint8Array }, context: RequestContext): Observable<E>;
  /** Returns the number of items in an event that contains the whole list, or 0. */
  lengthOf(event: E): number;
  /** Converts an event of the row into client events. `context` has a new deadline for each event. */
  eventsOf(event: E, context: RequestContext): Observable<ClientEvents>;
}

const exchangeOfReply = (reply: FastifyReply | ServerResponse): Exchange =>
  exchangeOf('hijack' in reply ? reply.request : reply.req);

@Injectable()
export class RowEvents {
  /** These two are injected as properties, because the constructor's signature was released. */
  @Inject(ProtectedServices) private readonly layer!: ProtectedServices;
  @Inject(StoreConnection) private readonly connection!: StoreConnection;
  /** @internal */
  readonly memory = new TextBudget(STREAM_BUDGET_BYTES);
  readonly #longTasks: LongTasks;
  /** A function for each open stream that ends the stream. */
  readonly #open = new Set<() => void>();

  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) private readonly random: Random,
    @Inject(LOG) private readonly log: Log,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    @Inject(ACCESS_POLICY) private readonly accessPolicy: AccessPolicy,
    private readonly access: AccessControl,
    private readonly settings: LiveSettings,
    private readonly readiness: Readiness,
    private readonly drain: Drain,
  ) {
    this.#longTasks = new LongTasks(clock);
    settings.versions$.subscribe(() => {
      if (settings.current.isDrained) for (const end of this.#open) end();
    });
  }

  /**
   * Writes the stream to `reply`, which can also be a response of Express. Cold; emits once when the stream ends. Unsubscribing ends the watch.
   * @throws ACCESS_DENIED
   */
  serve<E extends { readonly seen: Uint8Array }>(
    feed: RowFeed<E>,
    context: RequestContext,
    reply: FastifyReply | ServerResponse,
  ): Observable<null> {
    if (sharedListOf(feed.row) === null) {
      requireAccess(this.accessPolicy, 'read', feed.row, context);
      return this.#stream(feed, context, reply);
    }
    // The watch checks access too, but the stream may have sent its status by the time that a slow policy denies it.
    const { raw: request } = exchangeOfReply(reply);
    return this.layer.sharedLists.check('read', feed.row, context).pipe(
      map(() => feed),
      catchError((error: unknown) => {
        if (request.method === 'HEAD' || refusalOf(error).status < 500) throw error;
        // The stream reports a temporary failure in a way that lets an EventSource reconnect.
        return of<RowFeed<E>>({ ...feed, watch: () => throwError(() => error) });
      }),
      concatMap((allowed) => this.#stream(allowed, context, reply)),
    );
  }

  #stream<E extends { readonly seen: Uint8Array }>(
    feed: RowFeed<E>,
    context: RequestContext,
    reply: FastifyReply | ServerResponse,
  ): Observable<null> {
    const { clock, random, memory } = this;
    const { raw: request, response, caller, traceId } = exchangeOfReply(reply);
    // After a disconnect during a guard or a policy, nothing would end the stream.
    if (request.socket.destroyed) return of(null);
    const takeOver = (): OutgoingHttpHeaders => {
      if ('hijack' in reply) reply.hijack();
      // An application's server does not close a connection that becomes idle during its shutdown.
      if (this.access.isExternal) response.shouldKeepAlive = false;
      return reply.getHeaders() as OutgoingHttpHeaders;
    };
    if (request.method === 'HEAD') {
      response.writeHead(200, { ...takeOver(), ...EVENT_STREAM_HEADERS }).end();
      return of(null);
    }
    const header = request.headers['last-event-id'];
    const lastId = typeof header === 'string' && header !== '' ? header : feed.lastEventId;
    // Readiness is checked only when the stream starts. The store client then keeps the stream alive through short failures.
    const unavailable = this.readiness.unavailableReason();
    const steps$ =
      unavailable === null
        ? this.#stepsOf(feed, this.#lastSeenOf(lastId, feed.row, context), context)
        : throwError(() => unavailable);
    const feed$ = acceptsEvents(request.headers) ? steps$.pipe(endWithUnavailable(traceId!, this.log)) : steps$;
    const [least, most] = CHECKED_AFTER_MS;
    const checkedInMs = isOpen(this.access) ? Infinity : least + random.fraction() * (most - least);
    const drainedInMs = this.settings.current.isDrained ? DRAINED_MS : Infinity;
    const endsInMs = Math.min(caller.expiresAtMs - clock.wallMs(), checkedInMs, drainedInMs);
    const drain = { onBegin: (end: () => void) => this.#endOnDrain(end) };
    return defer(() =>
      new EventStream(response, { clock, random, drain, memory, feed: () => feed$, endsInMs }).start(takeOver),
    ).pipe(ignoreElements(), defaultIfEmpty(null));
  }

  /** Calls `end` when the gateway shuts down or its region is drained. */
  #endOnDrain(end: () => void): Cancel {
    const cancel = this.drain.onBegin(end);
    if (!this.drain.begun) this.#open.add(end);
    return () => {
      cancel();
      this.#open.delete(end);
    };
  }

  /** Returns the state of the row that the client last received, or undefined if it is unknown or belongs to another caller. */
  #lastSeenOf(lastId: string | undefined, row: RowKey, { scope }: RequestContext): Uint8Array | undefined {
    if (lastId === undefined) return undefined;
    for (const owner of scope.owners()) {
      const seen = openEventId(lastId, row, owner, this.secrets);
      if (seen !== undefined) return seen;
    }
    return undefined;
  }

  /** Returns the stream's steps, which are groups of events. Each new subscription resumes after the last step emitted. */
  #stepsOf<E extends { readonly seen: Uint8Array }>(
    feed: RowFeed<E>,
    lastSeen: Uint8Array | undefined,
    context: RequestContext,
  ): Observable<Step> {
    const { row } = feed;
    const atLeast = context.scope.session.seenOf(row);
    let seen = lastSeen;
    let isDegraded = false;
    const claim = this.memory.claim();
    const stepOf = (event: E): Observable<Step> =>
      feed.eventsOf(event, this.#renewed(context, this.settings.current.requestTimeoutMs)).pipe(
        inCallerContext,
        map(({ events, degraded }) => {
          seen = Uint8Array.from(event.seen);
          isDegraded ||= degraded;
          if (isDegraded) return { events, id: null, endsInMs: DEGRADED_MS };
          const id = sealEventId(fittedToId(seen, this.connection.sessionMemory), row, ownerOf(context.principal), this.secrets);
          return { events, id, version: versionOf(seen, this.connection.sessionMemory) };
        }),
      );
    return defer(() => feed.watch({ ...(seen && { seen }), ...(atLeast && { atLeast }) }, this.#renewed(context, Infinity))).pipe(
      inCallerContext,
      concatMap((event) => {
        const length = feed.lengthOf(event);
        claim.require(length > SHORT_LIST ? length * ITEM_BYTES : 0);
        const step$ = length > LONG_LIST ? this.#longTasks.next$().pipe(concatMap(() => stepOf(event))) : stepOf(event);
        // By then, the stream has counted the step's text instead.
        return step$.pipe(tap({ complete: () => claim.hold(0) }));
      }),
      // A stream that finds no room has dropped the list, and reads it again once it has room.
      retry({
        delay: (error: unknown) =>
          error instanceof NoRoom ? claim.reserve(error.bytes).pipe(detached) : throwError(() => error),
      }),
      finalize(() => claim.hold(0)),
    );
  }

  /** Creates a new context, because a stream outlives its request's deadline and must not fill the request's cache. */
  #renewed({ traceId, span, priority, principal, scope }: RequestContext, timeoutMs: number): RequestContext {
    const nowMs = this.clock.monotonicMs();
    return new RequestContext(
      { deadlineMs: nowMs + timeoutMs, traceId, span, priority, principal },
      new RequestScope(scope.terms),
      nowMs,
    );
  }
}
