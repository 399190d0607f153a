/**
 * Counts the gateway's requests since the process started, by route and status, for the admin API and the metrics.
 *
 * A request stops counting when it becomes an event stream. A stream's age is no latency, its end is no error, and its status is 200
 * even if it only reports a failure. A request for a stream counts as usual if it gets an error status, or no response.
 */
import type { ServerResponse } from 'node:http';
import { acceptsEvents, EVENT_STREAM } from '@app/http';
import { type Clock, type LatencyCounts, LatencyHistogram } from '@app/time';
import { isEventStream } from '../http/refusal.js';
import { beforeHead, type ReplyHeaders } from '../request/response-head.js';

export interface RequestCounts {
  readonly inFlight: number;
  /** Completed requests by status class, such as `2xx`. */
  readonly answered: Readonly<Record<string, number>>;
  readonly abandoned: number;
}

/** The responses of one route with one status. */
export interface StatusCount {
  count: number;
  /** Time from receiving the headers to writing the last byte. */
  readonly latencies: LatencyHistogram;
}

export class RouteCounter {
  readonly byStatus = new Map<number, StatusCount>();
  /** Requests whose client disconnected before the response was complete. */
  abandoned = 0;

  /** @param path the route pattern, such as `/v1/films/:filmId`, never a path with ids */
  constructor(
    readonly method: string,
    readonly path: string,
  ) {}

  answered(status: number): StatusCount {
    let counted = this.byStatus.get(status);
    if (counted === undefined) this.byStatus.set(status, (counted = { count: 0, latencies: new LatencyHistogram() }));
    return counted;
  }
}

/** A request in flight. */
export interface CountedRequest {
  /** Set when the router matches the request. */
  route: RouteCounter;
  /** Set when the headers of an event stream are sent. */
  isStream: boolean;
}

export class RequestCounters {
  #inFlight = 0;
  #streamCount = 0;
  readonly #routes: RouteCounter[] = [];
  /** Requests for unknown paths, and requests that were rejected or abandoned before routing. */
  readonly #unrouted = this.routeOf('', '');

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  routeOf(method: string, path: string): RouteCounter {
    const route = new RouteCounter(method, path);
    this.#routes.push(route);
    return route;
  }

  follow(response: ServerResponse): CountedRequest {
    const request: CountedRequest = { route: this.#unrouted, isStream: false };
    if (response.closed) {
      this.#unrouted.abandoned++;
      return request;
    }
    const beganMs = this.clock.monotonicMs();
    this.#inFlight++;
    // Node does not keep the headers that are passed to `writeHead`, so they cannot be read afterwards.
    if (acceptsEvents(response.req.headers) || isEventStream(response.req))
      beforeHead(response, (head) => this.#checkForStream(request, head));
    // Use `on`, because `once` costs several times as much and a response emits `close` only one time anyway.
    response.on('close', () => {
      this.#checkForStream(request, response);
      if (request.isStream) return;
      this.#inFlight--;
      const { route } = request;
      if (!response.writableFinished) {
        route.abandoned++;
        return;
      }
      const answered = route.answered(response.statusCode);
      answered.count++;
      answered.latencies.record(this.clock.monotonicMs() - beganMs);
    });
    return request;
  }

  #checkForStream(request: CountedRequest, head: Pick<ReplyHeaders, 'getHeader'>): void {
    if (request.isStream || !String(head.getHeader('content-type')).startsWith(EVENT_STREAM)) return;
    request.isStream = true;
    this.#inFlight--;
    this.#streamCount++;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Event streams, and completed and abandoned requests to any route except the health checks, which continue in a drained region. */
  get clientRequests(): number {
    return this.#routes
      .filter(({ path }) => path !== '' && !path.startsWith('/health/'))
      .flatMap(({ byStatus, abandoned }) => [abandoned, ...[...byStatus.values()].map(({ count }) => count)])
      .reduce((sum, count) => sum + count, this.#streamCount);
  }

  /** The routes that have received at least one request. */
  get routes(): readonly RouteCounter[] {
    return this.#routes.filter(({ byStatus, abandoned }) => byStatus.size > 0 || abandoned > 0);
  }

  counts(): RequestCounts {
    const answered: Record<string, number> = {};
    let abandoned = 0;
    for (const route of this.#routes) {
      abandoned += route.abandoned;
      for (const [status, { count }] of route.byStatus) answered[classOf(status)] = (answered[classOf(status)] ?? 0) + count;
    }
    return { inFlight: this.#inFlight, answered, abandoned };
  }

  /** Latencies by status class. */
  latencies(): Readonly<Record<string, LatencyCounts>> {
    const sums: Record<string, LatencyHistogram> = {};
    for (const { byStatus } of this.#routes) {
      for (const [status, { latencies }] of byStatus) (sums[classOf(status)] ??= new LatencyHistogram()).add(latencies);
    }
    return Object.fromEntries(
      Object.entries(sums)
        .filter(([, sum]) => sum.count > 0)
        .map(([status, sum]) => [status, sum.counts()]),
    );
  }
}

const classOf = (status: number): string => `${Math.floor(status / 100)}xx`;
