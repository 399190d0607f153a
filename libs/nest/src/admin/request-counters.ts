/** Counts the gateway's requests since the process started, by route and status, for the admin API and the metrics. */
import type { ServerResponse } from 'node:http';
import { type Clock, type LatencyCounts, LatencyHistogram } from '@app/time';

export interface RequestCounts {
  readonly inFlight: number;
  /** Completed requests by status class, such as `2xx`. */
  readonly answered: Readonly<Record<string, number>>;
  readonly abandoned: number;
}

/** The responses of one route with one status. */
export interface StatusCount {
  count: number;
  /** Time from receiving the headers to writing the last byte. Excludes event streams, whose duration is not a latency. */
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
}

export class RequestCounters {
  #inFlight = 0;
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
    const request: CountedRequest = { route: this.#unrouted };
    if (response.closed) {
      this.#unrouted.abandoned++;
      return request;
    }
    const beganMs = this.clock.monotonicMs();
    this.#inFlight++;
    // Use `on`, because `once` costs several times as much and a response emits `close` only one time anyway.
    response.on('close', () => {
      this.#inFlight--;
      const { route } = request;
      if (!response.writableFinished) {
        route.abandoned++;
        return;
      }
      const answered = route.answered(response.statusCode);
      answered.count++;
      if (response.getHeader('content-type')?.toString().startsWith('text/event-stream')) return;
      answered.latencies.record(this.clock.monotonicMs() - beganMs);
    });
    return request;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Completed and abandoned requests to any route except the health checks, which continue in a drained region. */
  get clientRequests(): number {
    return this.#routes
      .filter(({ path }) => path !== '' && !path.startsWith('/health/'))
      .flatMap(({ byStatus, abandoned }) => [abandoned, ...[...byStatus.values()].map(({ count }) => count)])
      .reduce((sum, count) => sum + count, 0);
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
