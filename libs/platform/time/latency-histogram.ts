/**
 * A latency histogram with logarithmic buckets (8 per doubling). It uses bounded memory, costs one logarithm per request and
 * gives percentiles accurate to 10%. Counts are cumulative since startup; subtract two readings to get an interval. It exposes
 * counts instead of percentiles, because only counts can be aggregated across gateways.
 */
export interface LatencyCounts {
  /** Upper bound of the first bucket, in ms. Bucket i ends at lowestMs * 2 ** (i / perDoubling). */
  readonly lowestMs: number;
  readonly perDoubling: number;
  /** Trailing empty buckets are omitted. */
  readonly counts: readonly number[];
}

const LOWEST_MS = 0.1;
const PER_DOUBLING = 8;
/** The last bucket also counts everything longer than 28 minutes. */
const LAST = 24 * PER_DOUBLING;

export class LatencyHistogram {
  readonly #counts = new Array<number>(LAST + 1).fill(0);
  #last = -1;
  #count = 0;
  #sumMs = 0;

  record(ms: number): void {
    const bucket = ms <= LOWEST_MS ? 0 : Math.min(LAST, Math.ceil(PER_DOUBLING * Math.log2(ms / LOWEST_MS)));
    this.#counts[bucket]!++;
    if (bucket > this.#last) this.#last = bucket;
    this.#count++;
    this.#sumMs += ms;
  }

  /** Merges another histogram into this one. */
  add(other: LatencyHistogram): void {
    for (let bucket = 0; bucket <= other.#last; bucket++) this.#counts[bucket]! += other.#counts[bucket]!;
    this.#last = Math.max(this.#last, other.#last);
    this.#count += other.#count;
    this.#sumMs += other.#sumMs;
  }

  get count(): number {
    return this.#count;
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  counts(): LatencyCounts {
    return { lowestMs: LOWEST_MS, perDoubling: PER_DOUBLING, counts: this.#counts.slice(0, this.#last + 1) };
  }
}
