/**
 * Per-caller rate limits, which keep one noisy caller from slowing down the others. Requests are limited by a leaky bucket (GCRA,
 * ITU-T I.371), which stores one number per caller. Event streams are limited by count. Idle callers are evicted.
 */
import type { Clock } from '@app/time';
import type { SharedUsage } from './shared-usage.js';

export interface CallerLimit {
  /** May change at any time. */
  readonly requestsPerSecond: number;
  /** Maximum number of open event streams. */
  readonly streams: number;
}

/** After an idle period, a caller may send this many seconds' worth of requests in one burst. */
const BURST_SECONDS = 5;
/** Bounds memory to about 20 MB. Beyond this number, the oldest entries are evicted, which resets their limits. */
const CALLERS_MAX = 100_000;
/** Number of entries that each request checks for eviction. */
const SWEPT = 2;

interface Use {
  /** The time at which the requests so far would have finished if they had arrived at exactly the allowed rate. */
  busyUntilMs: number;
  streams: number;
}

const waitMsOf = ({ busyUntilMs }: Use, nowMs: number): number => Math.max(0, busyUntilMs - nowMs - 1_000 * BURST_SECONDS);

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
    const { requestsPerSecond, streams } = this.limit;
    const waitMs = waitMsOf(use, nowMs);
    if (waitMs > 0) return waitMs;
    if (streamEnds !== undefined) {
      // There is no exact time to wait, because the caller must close a stream first. Suggest a few seconds.
      if (use.streams + (this.#shared?.otherStreamsOf(caller) ?? 0) >= streams) return 1_000 * BURST_SECONDS;
      const addStreams = (count: number): void => {
        use.streams += count;
        this.#shared?.setStreams(caller, use.streams);
      };
      addStreams(1);
      streamEnds(() => addStreams(-1));
    }
    use.busyUntilMs = Math.max(use.busyUntilMs, nowMs) + 1_000 / requestsPerSecond;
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
    const use = this.#useOf(caller, nowMs);
    const requestMs = 1_000 / this.limit.requestsPerSecond;
    if (waitMsOf(use, nowMs + requestMs) > 0) return waitMsOf(use, nowMs);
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
    const use = this.#useOf(caller, nowMs);
    use.busyUntilMs = Math.max(use.busyUntilMs, nowMs) + (requests * 1_000) / this.limit.requestsPerSecond;
  }

  /** Returns the time until the caller's next request is allowed, in ms, without counting a request. */
  waitMsOf(caller: string): number {
    const use = this.#callers.get(caller);
    return use === undefined ? 0 : waitMsOf(use, this.clock.monotonicMs());
  }

  #useOf(caller: string, nowMs: number): Use {
    let use = this.#callers.get(caller);
    if (use === undefined) {
      use = { busyUntilMs: nowMs, streams: 0 };
      if (this.#callers.size >= CALLERS_MAX) this.#callers.delete(this.#callers.keys().next().value!);
      this.#callers.set(caller, use);
    }
    return use;
  }

  #forgetQuiet(nowMs: number): void {
    let left = SWEPT;
    for (const [caller, use] of this.#callers) {
      if (left-- === 0) return;
      this.#callers.delete(caller);
      if (use.busyUntilMs > nowMs || use.streams > 0) this.#callers.set(caller, use);
    }
  }
}
