/**
 * Limits extra attempts (retries and hedges) to a fraction of all requests. Extra attempts help when one node is down or slow,
 * but hurt when all are overloaded: three attempts per request triple the load (scylladb#7342). Each request therefore earns a
 * fraction of a token, and an extra attempt costs a whole token:
 *
 *     extra attempts <= burst + perRequest x requests        over any interval
 *
 * Tokens are counted in integer millionths to avoid rounding errors. A rate over a time window was rejected because it needs a
 * clock and forgets a burst at the window's edge. Source: the retry budgets of Finagle and Envoy.
 */
export interface TokenBucketPolicy {
  /** Extra attempts earned per request, in (0, 1], in steps of a millionth. */
  readonly perRequest: number;
  /** Maximum number of saved tokens, >= 1. The bucket starts full. */
  readonly burst: number;
}

const MICROS = 1_000_000;

export class TokenBucket {
  readonly #earnedMicros: number;
  readonly #burstMicros: number;
  #savedMicros: number;

  constructor(readonly policy: TokenBucketPolicy) {
    this.#earnedMicros = Math.round(policy.perRequest * MICROS);
    this.#burstMicros = policy.burst * MICROS;
    this.#savedMicros = this.#burstMicros;
  }

  get available(): boolean {
    return this.#savedMicros >= MICROS;
  }

  /** Call once per request. @param share the part of `perRequest` that this request earns, 0 to 1 */
  earn(share = 1): void {
    this.#savedMicros = Math.min(this.#burstMicros, this.#savedMicros + Math.round(share * this.#earnedMicros));
  }

  /** Takes a token for one extra attempt. Returns false if none is available. */
  spend(): boolean {
    if (!this.available) return false;
    this.#savedMicros -= MICROS;
    return true;
  }
}
