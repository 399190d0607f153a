/**
 * Derives a concurrency limit from latency. A server with spare capacity has the same latency at any concurrency, while a
 * saturated server gets slower without gaining throughput. The mean latency is therefore compared with a baseline, the latency of
 * an unsaturated server. The limit grows while the latency is within `tolerance` times the baseline, or within `toleratedMs`, and
 * shrinks proportionally above that:
 *
 *     fine     = max(tolerance * baseline, tolerated)
 *     gradient = clamp(fine / latency, 1/2, 1)
 *     limit    <- (1 - smoothing) * limit + smoothing * (gradient * limit + sqrt(limit))
 *
 * This is Gradient2 from Netflix's concurrency-limits, with a different baseline. Gradient2 uses a long-term average latency,
 * which rises under sustained overload until the limit reaches its maximum. TCP Vegas uses the minimum latency, but a single
 * cheap request can make that too small.
 *
 * Here, the baseline is a moving average over windows of samples. Any faster window lowers it, but a slower window raises it only
 * if little of the limit was in use. Under sustained overload there may be no such window, so the limit is periodically lowered
 * for a few requests to measure the baseline, as in BBR and brpc. These measurements are aligned to the wall clock, so that
 * gateways that share a store measure at the same time. Clock skew only makes the measurements less accurate. None begins soon
 * after a light load: the latency may then be due to a brief stall, and a lower limit would reject the requests that it has delayed.
 *
 * There are no timers. Every decision is made when a sample arrives.
 *
 * Sources: Netflix concurrency-limits (Gradient2Limit, VegasLimit); Brakmo and Peterson, TCP Vegas (1995); Cardwell et al., BBR
 * (ACM Queue 2016), ProbeRTT; Apache brpc, auto_concurrency_limiter.
 */
import { assert } from '@app/contracts';
import type { Clock } from '@app/time';
import { assertCounts, assertDurations, assertRates } from '../circuit-policy.js';

export interface LimitPolicy {
  /**
   * The initial value and the bounds of the limit, in concurrent requests. An `initial` below `min` enables slow start: until the
   * limit reaches `min`, it grows by one per window regardless of latency, provided that at least half of the limit was in use.
   */
  readonly initial: number;
  readonly min: number;
  readonly max: number;
  /** The limit changes at most once per `windowMs`, and only after `windowSamples` samples. */
  readonly windowMs: number;
  readonly windowSamples: number;
  /** The acceptable ratio of the mean latency to the baseline, >= 1. */
  readonly tolerance: number;
  /** A mean latency that is always acceptable, in ms, or 0 for none. */
  readonly toleratedMs: number;
  /** The weight of the latest window when the limit and the baseline are updated, in (0, 1]. */
  readonly smoothing: number;
  /** Upper bound of the baseline, in ms, as a guard against bad measurements. */
  readonly baselineMaxMs: number;
  /** Interval between baseline measurements while the latency is too high, in ms. */
  readonly measureEveryMs: number;
  /** The fraction of dropped requests in a window at which the limit backs off, in (0, 1]. */
  readonly dropShare: number;
}

export interface LimitSample {
  /** Time from admission to the end of the request. */
  readonly latencyMs: number;
  /** Requests in flight when this one was admitted, including itself. */
  readonly inFlight: number;
  /** Whether the request timed out, or was rejected downstream for lack of capacity. */
  readonly isDropped: boolean;
}

/**
 * During a baseline measurement, the limit is divided by this number. An ordinary window also updates the baseline if its
 * concurrency stays that low.
 */
const MEASURE_DIVISOR = 4;
/** A baseline measurement that takes longer than this is abandoned, because an idle period will give a better result. */
const MEASURE_MAX_MS = 1_000;
const BACK_OFF = 0.9;

export class ConcurrencyLimit {
  #limit: number;
  /** Mean latency of a server with spare capacity, ms; null before the first window. */
  baselineMs: number | null = null;
  #isMeasuring = false;
  #window: Window;
  #nextMeasureWallMs: number;
  /** When a window last showed a light load. */
  #calmMs = -Infinity;

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    readonly policy: LimitPolicy,
    private readonly clock: Clock,
  ) {
    const { initial, min, max } = policy;
    assertCounts({ min, max });
    assert(min <= max, `min must be at most max, got ${min}`);
    assert(1 <= initial && initial <= max, `initial must be from 1 to max, got ${initial}`);
    assertDurations({ windowMs: policy.windowMs, measureEveryMs: policy.measureEveryMs });
    assertCounts({ windowSamples: policy.windowSamples });
    assertRates({ smoothing: policy.smoothing, dropShare: policy.dropShare });
    assert(policy.tolerance >= 1, `tolerance must be at least 1, got ${policy.tolerance}`);
    assert(policy.toleratedMs >= 0, `toleratedMs must be 0 or more, got ${policy.toleratedMs}`);
    assert(policy.baselineMaxMs > 0, `baselineMaxMs must be > 0, got ${policy.baselineMaxMs}`);
    this.#limit = initial;
    this.#window = new Window(clock.monotonicMs());
    this.#nextMeasureWallMs = this.#momentAfter(clock.wallMs());
  }

  /** The current number of permits, >= 1. */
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
      // Skip requests that were admitted before the measurement, because they ran under full load.
      if (sample.inFlight <= this.limit) window.add(sample);
      if (window.count >= windowSamples) this.#updateBaseline(window.meanMs);
      else if (ageMs <= MEASURE_MAX_MS) return;
      return this.#startWindow(false);
    }
    window.add(sample);
    if (ageMs >= windowMs && window.count >= windowSamples) this.#adjust(window);
  }

  #adjust({ meanMs, inFlightMax, count, dropped, beganMs }: Window): void {
    const { smoothing, dropShare, measureEveryMs } = this.policy;
    const limit = this.#limit;
    const nowMs = this.clock.monotonicMs();
    if (inFlightMax < limit / 2 || nowMs - beganMs > measureEveryMs) this.#calmMs = nowMs;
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
    this.#startWindow(gradient < 1 && this.#isMomentToMeasure() && nowMs - this.#calmMs >= measureEveryMs);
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
    // If the clock was set back, do not wait for the previously scheduled time.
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
