/**
 * Admission control decides which requests to serve under overload. Writes take priority over reads, and reads over prefetches.
 * The concurrency limit adapts to the store's latency (see libs/circuit/src/limiter). Requests are rejected while the event loop
 * lags.
 *
 * Each request is checked twice. When its headers arrive, it is rejected if it has no chance of being served (early-refusal.ts).
 * When its body has arrived, it must acquire a permit. Waiting for the body keeps a slow sender from holding a permit. Only
 * routes that use the store are limited. An event stream needs a permit to start, and then counts towards a separate limit.
 *
 * A rejection must cost far less than a normal response, so it has a precomputed body and bypasses Nest. Retry-After is
 * randomized, so that clients do not all retry at once.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import {
  type AdmissionPolicy,
  type AdmissionPriority,
  AdmissionQueue,
  type AdmissionRefusal,
  type AdmissionState,
  gatewayAdmission,
  type Visit,
  type VisitEnd,
} from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { acceptsEvents } from '@app/http';
import type { Clock, Random } from '@app/time';
import { timeLimitOf, type TimeSettings } from '../request/deadline-header.js';
import { type Exchange, exchangeOf } from '../request/exchange.js';
import { EventLoopLag } from './event-loop-lag.js';
import { isEventStream, type PreparedProblem, preparedProblem, type Refusal, refusalOf, sendRefusal } from './refusal.js';
import { isPublic, routedPath } from './routed-path.js';

export interface GatewayAdmissionPolicy {
  readonly queue: AdmissionPolicy;
  /** For each priority, the event loop lag above which requests are rejected. */
  readonly maxLagMs: Readonly<Record<AdmissionPriority, number>>;
  readonly lagForMs: number;
  readonly streamsMax: number;
  /** Range of Retry-After, in whole seconds. */
  readonly retryAfterSeconds: readonly [number, number];
}

/** Clients time out after one or two seconds. Reads may spend a tenth of that on event loop lag, and writes a fifth. */
export const defaultAdmission: GatewayAdmissionPolicy = Object.freeze({
  queue: gatewayAdmission,
  maxLagMs: Object.freeze({ write: 200, read: 100, prefetch: 50 }),
  lagForMs: 500,
  streamsMax: 10_000,
  retryAfterSeconds: Object.freeze([1, 3] as const),
});

/** The priority is chosen before the route is known. Custom routes use POST for long queries, so it usually counts as a read. */
const READS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'POST']);
const USER_ROUTE = /\/v1\/users\/[^/]+\/([^/]+)$/;

type RefusalReason = AdmissionRefusal | 'late' | 'streams';

export interface GatewayAdmissionState extends AdmissionState {
  readonly latenessMs: number;
  readonly refusedLate: Readonly<Record<AdmissionPriority, number>>;
  readonly streams: { readonly open: number; readonly refused: number };
}

export interface AdmissionPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** A request's timeout is counted from its arrival. */
  readonly settings: { readonly current: TimeSettings };
}

export class Admission {
  readonly #queue: AdmissionQueue;
  readonly eventLoopLag: EventLoopLag;
  readonly #refusedLate: Record<AdmissionPriority, number> = { write: 0, read: 0, prefetch: 0 };
  readonly #streams = { open: 0, refused: 0 };
  /** The names under `/v1/users/:userId` at which a POST writes, such as those of declared lists. */
  readonly #bulkWrites: string[] = [];
  readonly #problems: Readonly<Record<AdmissionPriority, Readonly<Record<RefusalReason, PreparedProblem>>>>;

  constructor(
    private readonly ports: AdmissionPorts,
    private readonly policy: GatewayAdmissionPolicy = defaultAdmission,
  ) {
    this.#queue = new AdmissionQueue(policy.queue, ports.clock);
    this.eventLoopLag = new EventLoopLag(ports.clock, policy.lagForMs);
    const problemsOf = (priority: AdmissionPriority) =>
      Object.fromEntries(REFUSAL_REASONS.map((why) => [why, preparedProblem(refusalError(priority, why))])) as Record<
        RefusalReason,
        PreparedProblem
      >;
    this.#problems = { write: problemsOf('write'), read: problemsOf('read'), prefetch: problemsOf('prefetch') };
  }

  /** Adds admission control to a route, unless the route is public. Call it when Fastify registers the route. */
  guard(route: RouteOptions): void {
    if (isPublic(route.url)) return;
    const name = USER_ROUTE.exec(route.url)?.[1];
    if (name !== undefined && route.config?.operation?.destructive) this.#bulkWrites.push(name);
    const isStream = route.url.endsWith('/events');
    const weight = route.config?.operation?.weight;
    const { settings } = this.ports;
    const atBody = (request: FastifyRequest, reply: FastifyReply, done: () => void): void => {
      const priority = priorityOf(request.raw, this.#bulkWrites);
      const exchange = exchangeOf(request);
      if (!exchange.isWrite) exchange.arrivedMs = this.ports.clock.monotonicMs();
      const timeMs = timeLimitOf(exchange, settings.current);
      const patienceMs = timeoutMsOf(request, timeMs);
      const visit = this.#queue.enter(priority, exchange.arrivedMs + patienceMs, (why) => {
        if (why !== null) return sendRefusal(request, reply, this.#refusal(priority, why, request.raw));
        // A client disconnect also ends the other requests on the connection, which can free a permit for this one. Do not run
        // the request in that case.
        if (!request.raw.socket.destroyed) done();
      });
      const { raw } = reply;
      const isWeighty = weight !== undefined && weight(request.body) > 1;
      raw.on('close', () => {
        const isHeavy = isWeighty || exchange.context?.scope.isHeavy === true;
        const isImpatient = patienceMs < timeMs || exchange.expiresMs < exchange.arrivedMs + timeMs;
        visit.leave(raw.writableFinished ? visitEndOf(raw.statusCode, isImpatient, isHeavy) : 'left');
      });
      if (isStream || acceptsEvents(request.headers)) this.#followStream(reply, visit);
    };
    route.preValidation = [...[route.preValidation ?? []].flat(), atBody];
  }

  /** Rejects a request whose deadline has passed before its handler began, and returns whether it did. */
  refuseIfLate(exchange: Exchange, request: FastifyRequest, reply: FastifyReply): boolean {
    const { clock, settings } = this.ports;
    if (clock.monotonicMs() < exchange.arrivedMs + timeLimitOf(exchange, settings.current)) return false;
    const priority = priorityOf(request.raw, this.#bulkWrites);
    this.#refusedLate[priority]++;
    sendRefusal(request, reply, this.#refusal(priority, 'deadline', request.raw));
    return true;
  }

  /** Whether a request can be rejected before it is routed. */
  isLimited({ url = '' }: IncomingMessage): boolean {
    return url.startsWith('/v1/') || !/^\/(?:health|docs)(?:\/|$)/.test(routedPath(url));
  }

  /** Checks a limited request using only its headers. Returns null if it may proceed. */
  refusalAtHead(request: IncomingMessage): Refusal | null {
    this.ports.clock.activity?.note();
    const priority = priorityOf(request, this.#bulkWrites);
    const why = this.#refusalReason(priority, isEventStream(request));
    return why === null ? null : this.#refusal(priority, why, request);
  }

  state(): GatewayAdmissionState {
    return {
      ...this.#queue.state(),
      latenessMs: this.eventLoopLag.lagMs,
      refusedLate: { ...this.#refusedLate },
      streams: { ...this.#streams },
    };
  }

  /** Returns the reason to reject a request immediately, or null. */
  #refusalReason(priority: AdmissionPriority, isStream: boolean): RefusalReason | null {
    if (this.eventLoopLag.sheds(this.policy.maxLagMs[priority])) {
      this.#refusedLate[priority]++;
      return 'late';
    }
    if (isStream && this.#streams.open >= this.policy.streamsMax) {
      this.#streams.refused++;
      return 'streams';
    }
    if (!this.#queue.isFull(priority)) return null;
    this.#queue.countRefused(priority);
    return 'line-full';
  }

  /** Releases the permit and counts the stream as open once its headers are written, regardless of which code writes them. */
  #followStream({ raw }: FastifyReply, visit: Visit): void {
    const started = (): void => {
      // Do not report a latency to the limiter. Headers are sent with the first event or after a short delay, so their timing
      // does not reflect the store's capacity.
      visit.leave('declined');
      this.#streams.open++;
      raw.once('close', () => this.#streams.open--);
    };
    // A stream that was admitted immediately may have started already.
    if (raw.headersSent && visit.state === 'inside') return started();
    const writeHead = raw.writeHead.bind(raw);
    raw.writeHead = ((...args: Parameters<typeof writeHead>) => {
      raw.writeHead = writeHead;
      started();
      return writeHead(...args);
    }) as typeof writeHead;
  }

  #refusal(priority: AdmissionPriority, why: RefusalReason, request: IncomingMessage): Refusal {
    const [least, most] = this.policy.retryAfterSeconds;
    const seconds = least + Math.floor(this.ports.random.fraction() * (most - least + 1));
    return refusalOf(request, this.#problems[priority][why], seconds);
  }
}

const REFUSAL_REASONS: readonly RefusalReason[] = ['line-full', 'waited', 'deadline', 'late', 'streams'];
const DETAILS: Readonly<Record<RefusalReason, string>> = {
  'line-full': 'too many requests are waiting',
  waited: 'the request waited too long to be served',
  deadline: 'the deadline passed while the request was waiting',
  late: 'the gateway process is overloaded',
  streams: 'too many event streams are open',
};

function refusalError(priority: AdmissionPriority, why: RefusalReason): TriptychError {
  return new TriptychError('GATEWAY_OVERLOADED', DETAILS[why], { priority, why });
}

export function priorityOf(request: IncomingMessage, bulkWrites: readonly string[] = []): AdmissionPriority {
  const { method, url } = request;
  if (!READS.has(method!) || (method === 'POST' && bulkWrites.includes(USER_ROUTE.exec(routedPath(url!))?.[1] ?? '')))
    return 'write';
  return isPrefetch(request) ? 'prefetch' : 'read';
}

/**
 * Classifies a response for the concurrency limiter. Client errors and rejections do not reflect the store's capacity.
 * @param isImpatient whether the client shortened the deadline, in which case a timeout counts as a cancellation
 * @param isHeavy whether the request does the work of several, so that its latency would be mistaken for congestion
 */
function visitEndOf(status: number, isImpatient: boolean, isHeavy: boolean): VisitEnd {
  if (status === 504) return isImpatient ? 'left' : 'dropped';
  return status < 400 && !isHeavy ? 'served' : 'declined';
}

/** Returns the client's timeout or `timeMs`, whichever is shorter. The route validates the header later. */
function timeoutMsOf({ headers }: FastifyRequest, timeMs: number): number {
  const asked = Number(headers['deadline-ms']);
  return asked > 0 ? Math.min(asked, timeMs) : timeMs;
}

/**
 * RFC 9218 defines urgencies from 0 (highest) to 7. A request counts as a prefetch at 5 or above, because Firefox sends 4 for an
 * ordinary fetch(). The header cannot raise a request's priority.
 */
const URGENCY = /(?:^|[,\s])u=([0-7])(?![0-9])/;
const PREFETCH_URGENCY = 5;

export function isPrefetch({ headers: { priority } }: Pick<FastifyRequest, 'headers'>): boolean {
  if (priority === undefined) return false;
  const urgency = URGENCY.exec(String(priority))?.[1];
  return urgency !== undefined && Number(urgency) >= PREFETCH_URGENCY;
}
