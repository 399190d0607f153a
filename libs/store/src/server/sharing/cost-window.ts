/**
 * Limits the total cost of the calls in flight. A call that is still in flight after one or two periods stops counting, because it
 * is then waiting for a disk, a zone or its client instead of using this node. No fault can therefore keep a window shut.
 */
export interface WindowPolicy {
  /** In the units of call-costs.ts. A call of any cost may begin while less than this is in flight. */
  readonly size: number;
  readonly periodMs: number;
}

export class CostWindow {
  #period = 0;
  #current = 0;
  #previous = 0;
  #round = 0;
  #spentInRound = 0;

  constructor(private readonly policy: WindowPolicy) {}

  /** @param round changes whenever the event loop has had time for other callers */
  hasRoom(nowMs: number, round: number): boolean {
    const period = Math.floor(nowMs / this.policy.periodMs);
    if (period !== this.#period || round !== this.#round) this.#spentInRound = 0;
    if (period !== this.#period) {
      this.#previous = period === this.#period + 1 ? this.#current : 0;
      this.#current = 0;
    }
    this.#period = period;
    this.#round = round;
    return this.#current + this.#previous + this.#spentInRound < this.policy.size;
  }

  /** Call `hasRoom` first. */
  get isEmpty(): boolean {
    // Costs are fractions, so their sum can leave a rounding error.
    return this.#current + this.#previous < 1;
  }

  /** Call `hasRoom` first. Returns the period to pass to `release`. */
  take(cost: number): number {
    this.#current += cost;
    return this.#period;
  }

  /** @param spent the cost that counts until the next round. Otherwise, calls that end synchronously would never fill the window. */
  release(cost: number, period: number, spent: number): void {
    if (period === this.#period) this.#current -= cost;
    else if (period === this.#period - 1) this.#previous -= cost;
    this.#spentInRound += spent;
  }
}
