/**
 * Per-caller rate limits, which keep one noisy caller from slowing down the others. Requests are limited by rate, and event
 * streams by count. Idle callers are evicted.
 */
import { type Clock, RateLimit } from '@app/time';
import type { SharedUsage } from './shared-usage.js';

export interface CallerLimit {
  /** May change at any time. */
  readonly requestsPerSecond: number;
  /** Maximum number of open event streams. */
  readonly streams: number;
}

/** After an idle period, a caller may send this much time's worth of requests in one burst. */
const BURST_MS = 5_000;
/** Bounds memory to about 25 MB. Beyond this number, the oldest entries are evicted, which resets their limits. */
const CALLERS_MAX = 100_000;
/** Number of entries that each request checks for eviction. */
const SWEPT = 2;

interface Use {
  readonly requests: RateLimit;
  streams: number;
}

export class CallerLimits {
  readonly #callers = new Map<string, Use>();
  readonly #shared: SharedUsage | undefined;

  /** @param share connects this limit to the same limit of the host's other workers */
  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly limit: CallerLimit,
    share?: (charge: (caller: string, requests: number) => void) => SharedUsage,
  ) {
    this.#shared = share?.((caller, requests) => {
      this.#forgetQuiet(clock.monotonicMs());
      this.#count(caller, requests);
    });
  }

  /** Number of tracked callers, for tests. */
  get size(): number {
    return this.#callers.size;
  }

  /**
   * If the request is within the limits, counts it and returns 0. Otherwise, returns the time to wait, in ms.
   * @param streamEnds for an event stream, registers a task to run when the stream ends
   */
  admit(caller: string, streamEnds?: (task: () => void) => void): number {
    const nowMs = this.clock.monotonicMs();
    this.#forgetQuiet(nowMs);
    const use = this.#useOf(caller, nowMs);
    const waitMs = use.requests.waitMs(nowMs);
    if (waitMs > 0) return waitMs;
    if (streamEnds !== undefined) {
      // There is no exact time to wait, because the caller must close a stream first. Suggest a few seconds.
      if (use.streams + (this.#shared?.otherStreamsOf(caller) ?? 0) >= this.limit.streams) return BURST_MS;
      const addStreams = (count: number): void => {
        use.streams += count;
        this.#shared?.setStreams(caller, use.streams);
      };
      addStreams(1);
      streamEnds(() => addStreams(-1));
    }
    use.requests.spend(1, nowMs);
    this.#shared?.addRequests(caller, 1);
    return 0;
  }

  /**
   * Counts an admitted request as `extra` further requests, and returns 0. The caller may overdraw its allowance, so that a heavy
   * request is possible under any rate limit. If other requests have exceeded the limit since the admission, returns the time to
   * wait instead.
   */
  surcharge(caller: string, extra: number): number {
    const nowMs = this.clock.monotonicMs();
    const { requests } = this.#useOf(caller, nowMs);
    const requestMs = 1_000 / requests.perSecond;
    if (requests.waitMs(nowMs + requestMs) > 0) return requests.waitMs(nowMs);
    this.charge(caller, extra);
    return 0;
  }

  /** Counts work that has already been done as `requests` further requests, even if that overdraws the allowance. */
  charge(caller: string, requests: number): void {
    this.#count(caller, requests);
    this.#shared?.addRequests(caller, requests);
  }

  #count(caller: string, requests: number): void {
    const nowMs = this.clock.monotonicMs();
    this.#useOf(caller, nowMs).requests.spend(requests, nowMs);
  }

  /** Returns the time until the caller's next request is allowed, in ms, without counting a request. */
  waitMsOf(caller: string): number {
    const nowMs = this.clock.monotonicMs();
    return this.#callers.has(caller) ? this.#useOf(caller, nowMs).requests.waitMs(nowMs) : 0;
  }

  #useOf(caller: string, nowMs: number): Use {
    const { requestsPerSecond } = this.limit;
    let use = this.#callers.get(caller);
    if (use === undefined) {
      use = { requests: new RateLimit(requestsPerSecond, BURST_MS), streams: 0 };
      if (this.#callers.size >= CALLERS_MAX) this.#callers.delete(this.#callers.keys().next().value!);
      this.#callers.set(caller, use);
    } else use.requests.setRate(requestsPerSecond, nowMs);
    return use;
  }

  #forgetQuiet(nowMs: number): void {
    let left = SWEPT;
    for (const [caller, use] of this.#callers) {
      if (left-- === 0) return;
      this.#callers.delete(caller);
      if (!use.requests.isIdle(nowMs) || use.streams > 0) this.#callers.set(caller, use);
    }
  }
}
