/**
 * Estimates a replica's response time: a moving average for ranking replicas, and quantiles for deciding when a response is late.
 *
 * The average weights samples by time, not by count. If a replica is only probed occasionally, each response therefore almost
 * replaces the average, and a recovery is noticed immediately.
 *
 * An outstanding request counts as a sample of its current age, but only in the average. The quantiles determine how long to wait
 * for a response, so counting outstanding requests there would keep extending that wait (scylladb#3746).
 *
 * Quantiles come from a histogram that is kept over two rotating windows. Each bucket's upper bound is an eighth higher than that
 * of the previous bucket.
 */
const AVERAGED_OVER_MS = 500;
const WINDOW_MS = 5_000;
/** Minimum number of samples for a meaningful quantile. */
const SAMPLES_MIN = 40;
const SHORTEST_MS = 0.05;
const BUCKET_RATIO = 1.125;
const BUCKET_COUNT = 120;

export class LatencyEstimate {
  #averageMs: number | null = null;
  #sampledAtMs = 0;
  #current = new Uint32Array(BUCKET_COUNT);
  #previous = new Uint32Array(BUCKET_COUNT);
  #windowStartMs = -Infinity;

  get averageMs(): number | null {
    return this.#averageMs;
  }

  answered(latencyMs: number, nowMs: number): void {
    this.#average(latencyMs, nowMs);
    this.#rotate(nowMs);
    this.#current[bucketOf(latencyMs)]!++;
  }

  /** Records that a request has been outstanding for `waitedMs`. Ignored if that is below the average. */
  unanswered(waitedMs: number, nowMs: number): void {
    if (this.#averageMs === null || waitedMs > this.#averageMs) this.#average(waitedMs, nowMs);
  }

  /** Returns the `fraction` quantile (0 to 1) of the last 5 to 10 s, in ms, or null if there are too few samples. */
  quantileMs(fraction: number, nowMs: number): number | null {
    this.#rotate(nowMs);
    let total = 0;
    for (let i = 0; i < BUCKET_COUNT; i++) total += this.#current[i]! + this.#previous[i]!;
    if (total < SAMPLES_MIN) return null;
    let left = Math.ceil(total * fraction);
    let bucket = 0;
    while ((left -= this.#current[bucket]! + this.#previous[bucket]!) > 0) bucket++;
    return SHORTEST_MS * BUCKET_RATIO ** bucket;
  }

  #average(latencyMs: number, nowMs: number): void {
    const weight = 1 - Math.exp(-(nowMs - this.#sampledAtMs) / AVERAGED_OVER_MS);
    this.#averageMs = this.#averageMs === null ? latencyMs : this.#averageMs + weight * (latencyMs - this.#averageMs);
    this.#sampledAtMs = nowMs;
  }

  #rotate(nowMs: number): void {
    const ageMs = nowMs - this.#windowStartMs;
    if (ageMs < WINDOW_MS) return;
    [this.#previous, this.#current] = [this.#current, this.#previous];
    this.#current.fill(0);
    if (ageMs >= 2 * WINDOW_MS) this.#previous.fill(0);
    this.#windowStartMs = nowMs;
  }
}

/** Returns the first bucket whose upper bound, SHORTEST_MS * BUCKET_RATIO^bucket, covers the latency. */
const bucketOf = (latencyMs: number): number =>
  Math.min(BUCKET_COUNT - 1, Math.max(0, Math.ceil(Math.log(latencyMs / SHORTEST_MS) / Math.log(BUCKET_RATIO))));
