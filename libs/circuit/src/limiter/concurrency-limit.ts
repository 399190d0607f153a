/**
 * Finds out from latency how many requests may be in flight at once. A server with spare capacity answers equally fast whatever is in
 * flight; a full one answers ever later, but no more often. So the mean latency is compared with a baseline, that of a server with spare
 * capacity. Up to `tolerance` times the baseline, or `toleratedMs` if that is more, the limit grows; beyond that it shrinks in proportion:
 *
 *     fine     = max(tolerance * baseline, tolerated)
 *     gradient = clamp(fine / latency, 1/2, 1)
 *     limit    <- (1 - smoothing) * limit + smoothing * (gradient * limit + sqrt(limit))
 *
 * This is Gradient2 of Netflix's concurrency-limits, except for the baseline. Theirs is a long average of all latencies, which
 * rises during a lasting flood until the limit reaches its maximum. TCP Vegas takes the minimum, which one cheap request makes too
 * small. Ours is a mean that falls with every faster window, but rises only in windows that hardly used the limit. If a flood
 * leaves none, the limit is lowered for a few requests now and then to measure it, as in BBR and brpc. The wall clock sets those
 * moments, so that gateways sharing a store measure together; a wrong clock only makes the measurement worse.
 *
 * It has no timers: every decision is made when a sample arrives.
 *
 * Sources: Netflix concurrency-limits (Gradient2Limit, VegasLimit); Brakmo and Peterson, TCP Vegas (1995); Cardwell et al., BBR
 * (ACM Queue 2016), ProbeRTT; Apache brpc, auto_concurrency_limiter.
 */
import { assert } from '@app/contracts';
import type { Clock } from '@app/time';
import { assertCounts, assertDurations, assertRates } from '../circuit-policy.js';

export interface LimitPolicy {
  /**
   * Initial value and bounds of the limit, counts of requests in flight. An `initial` below `min` is a slow start: the limit then grows by
   * one in every window that uses it, whatever the latency, until it reaches `min`.
   */
  readonly initial: number;
  readonly min: number;
  readonly max: number;
  /** The limit changes at most once per `windowMs`, and only after `windowSamples` samples. */
  readonly windowMs: number;
  readonly windowSamples: number;
  /** How many times the baseline the mean latency may be, >= 1. */
  readonly tolerance: number;
  /** A mean latency that is fine whatever the baseline, ms; 0 for none. */
  readonly toleratedMs: number;
  /** Weight of the latest window, in (0, 1], in the limit and in the baseline. */
  readonly smoothing: number;
  /** Upper bound of the baseline, ms, in case it is measured wrongly. */
  readonly baselineMaxMs: number;
  /** How often the baseline is measured while latencies exceed it, ms. */
  readonly measureEveryMs: number;
  /** Share of a window's requests that were dropped at which the limit backs off, in (0, 1]. */
  readonly dropShare: number;
}

export interface LimitSample {
  /** From admission to the end, ms. */
  readonly latencyMs: number;
  /** Requests in flight when this one was admitted, including itself. */
  readonly inFlight: number;
  /** It ran out of time, or was refused further back for lack of capacity. */
  readonly isDropped: boolean;
}

/** The limit is divided by this while the baseline is measured; a window with so little in flight measures it anyway. */
const MEASURE_DIVISOR = 4;
/** A measurement that takes longer is given up, ms; an idle moment will do it better. */
const MEASURE_MAX_MS = 1_000;
const BACK_OFF = 0.9;

export class ConcurrencyLimit {
  #limit: number;
  /** Mean latency of a server with spare capacity, ms; null before the first window. */
  baselineMs: number | null = null;
  #isMeasuring = false;
  #window: Window;
  #nextMeasureWallMs: number;

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    readonly policy: LimitPolicy,
    private readonly clock: Clock,
  ) {
    const { initial, min, max } = policy;
    assertCounts({ min, max });
    assert(min <= max, `min must be at most max, is ${min}`);
    assert(1 <= initial && initial <= max, `initial must be from 1 to max, is ${initial}`);
    assertDurations({ windowMs: policy.windowMs, measureEveryMs: policy.measureEveryMs });
    assertCounts({ windowSamples: policy.windowSamples });
    assertRates({ smoothing: policy.smoothing, dropShare: policy.dropShare });
    assert(policy.tolerance >= 1, `tolerance must be at least 1, is ${policy.tolerance}`);
    assert(policy.toleratedMs >= 0, `toleratedMs must be 0 or more, is ${policy.toleratedMs}`);
    assert(policy.baselineMaxMs > 0, `baselineMaxMs must be > 0, is ${policy.baselineMaxMs}`);
    this.#limit = initial;
    this.#window = new Window(clock.monotonicMs());
    this.#nextMeasureWallMs = this.#momentAfter(clock.wallMs());
  }

  /** Requests that may be in flight now, a count >= 1. */
  get limit(): number {
    return this.#isMeasuring ? Math.max(1, Math.floor(this.#limit / MEASURE_DIVISOR)) : Math.floor(this.#limit);
  }

  /** The mean latency up to which the limit grows, ms; Infinity before the first window if `toleratedMs` is 0. */
  get fineMs(): number {
    const { tolerance, toleratedMs } = this.policy;
    return this.baselineMs === null ? toleratedMs || Infinity : Math.max(tolerance * this.baselineMs, toleratedMs);
  }

  sample(sample: LimitSample): void {
    const { windowMs, windowSamples } = this.policy;
    const window = this.#window;
    const ageMs = this.clock.monotonicMs() - window.beganMs;
    if (this.#isMeasuring) {
      // Requests admitted before the measurement began ran beside the full load.
      if (sample.inFlight <= this.limit) window.add(sample);
      if (window.count >= windowSamples) this.#updateBaseline(window.meanMs);
      else if (ageMs <= MEASURE_MAX_MS) return;
      return this.#startWindow(false);
    }
    window.add(sample);
    if (ageMs >= windowMs && window.count >= windowSamples) this.#adjust(window);
  }

  #adjust({ meanMs, inFlightMax, count, dropped }: Window): void {
    const { smoothing, dropShare } = this.policy;
    const limit = this.#limit;
    if (dropped / count >= dropShare) {
      if (inFlightMax >= limit / 2) this.#setLimit(limit * BACK_OFF);
      this.#startWindow(false);
      return;
    }
    if (this.baselineMs === null || meanMs < this.baselineMs || inFlightMax <= limit / MEASURE_DIVISOR)
      this.#updateBaseline(meanMs);
    if (inFlightMax < limit / 2) return this.#startWindow(false);
    const gradient = meanMs <= this.fineMs ? 1 : Math.max(0.5, this.fineMs / meanMs);
    this.#setLimit((1 - smoothing) * limit + smoothing * (gradient * limit + Math.sqrt(limit)));
    this.#startWindow(gradient < 1 && this.#isMomentToMeasure());
  }

  #updateBaseline(meanMs: number): void {
    const { smoothing, baselineMaxMs } = this.policy;
    const learntMs = this.baselineMs === null ? meanMs : this.baselineMs + smoothing * (meanMs - this.baselineMs);
    this.baselineMs = Math.min(baselineMaxMs, learntMs);
  }

  #setLimit(limit: number): void {
    const { min, max } = this.policy;
    this.#limit = Math.min(max, Math.max(Math.min(min, this.#limit + 1), limit));
  }

  #startWindow(isMeasuring: boolean): void {
    this.#isMeasuring = isMeasuring;
    this.#window = new Window(this.clock.monotonicMs());
  }

  #isMomentToMeasure(): boolean {
    const wallMs = this.clock.wallMs();
    const untilMs = this.#nextMeasureWallMs - wallMs;
    // If the clock was set back, do not wait for the old moment.
    if (untilMs > 0 && untilMs <= this.policy.measureEveryMs) return false;
    this.#nextMeasureWallMs = this.#momentAfter(wallMs);
    return true;
  }

  #momentAfter(wallMs: number): number {
    const { measureEveryMs } = this.policy;
    return (Math.floor(wallMs / measureEveryMs) + 1) * measureEveryMs;
  }
}

class Window {
  count = 0;
  dropped = 0;
  inFlightMax = 0;
  #sumMs = 0;

  constructor(readonly beganMs: number) {}

  get meanMs(): number {
    return this.#sumMs / this.count;
  }

  add({ latencyMs, inFlight, isDropped }: LimitSample): void {
    this.count++;
    this.#sumMs += latencyMs;
    if (isDropped) this.dropped++;
    if (inFlight > this.inFlightMax) this.inFlightMax = inFlight;
  }
}
