/**
 * Limits anything that is counted per second, such as requests or bytes. It is a leaky bucket that stores one time: when everything
 * spent so far would have ended at exactly the allowed rate. Spending never fails, so an amount of any size can pass, and can be
 * charged after it is known. The next caller then waits longer. All times are monotonic.
 *
 * Source: the generic cell rate algorithm (GCRA) of ITU-T I.371.
 */
export class RateLimit {
  #perSecond: number;
  #paidUntilMs = -Infinity;

  /**
   * @param perSecond above 0; Infinity for no limit
   * @param burstMs after an idle period, this much time's worth may be spent at once
   */
  constructor(
    perSecond: number,
    private readonly burstMs = 0,
  ) {
    this.#perSecond = perSecond;
  }

  get perSecond(): number {
    return this.#perSecond;
  }

  /** Raising the rate also shortens the wait for what has already been spent. */
  setRate(perSecond: number, nowMs: number): void {
    if (perSecond > this.#perSecond && this.#paidUntilMs > nowMs)
      this.#paidUntilMs = nowMs + (this.#paidUntilMs - nowMs) * (this.#perSecond / perSecond);
    this.#perSecond = perSecond;
  }

  /**
   * Returns the time until more may be spent, or 0.
   * @param burstMs a smaller burst, for a caller that must leave the rest to others
   */
  waitMs(nowMs: number, burstMs = this.burstMs): number {
    return Math.max(0, this.#paidUntilMs - burstMs - nowMs);
  }

  spend(amount: number, nowMs: number): void {
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs) + (amount / this.#perSecond) * 1_000;
  }

  /** Spends the amount in advance, and returns how long the caller must wait before using it. Concurrent callers form a queue. */
  reserve(amount: number, nowMs: number): number {
    const waitMs = this.waitMs(nowMs);
    this.spend(amount, nowMs);
    return waitMs;
  }

  /** Whether the whole burst is available, as in a new limit. */
  isIdle(nowMs: number): boolean {
    return this.#paidUntilMs <= nowMs;
  }
}
