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
  #turn = 0;
  #spentInTurn = 0;

  constructor(private readonly policy: WindowPolicy) {}

  /** @param turn changes whenever the event loop has had time for other callers */
  hasRoom(nowMs: number, turn: number): boolean {
    const period = Math.floor(nowMs / this.policy.periodMs);
    if (period !== this.#period || turn !== this.#turn) this.#spentInTurn = 0;
    if (period !== this.#period) {
      this.#previous = period === this.#period + 1 ? this.#current : 0;
      this.#current = 0;
    }
    this.#period = period;
    this.#turn = turn;
    return this.#current + this.#previous + this.#spentInTurn < this.policy.size;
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

  /** @param spent the cost that counts until the next turn. Otherwise, calls that end synchronously would never fill the window. */
  release(cost: number, period: number, spent: number): void {
    if (period === this.#period) this.#current -= cost;
    else if (period === this.#period - 1) this.#previous -= cost;
    this.#spentInTurn += spent;
  }
}
