import type { CallUsage } from './store-usage.js';

const PERIOD_MS = 5_000;

/** Counts the calls of one application to one list. */
export class CallCounter {
  delayed = 0;
  rejected = 0;
  watches = 0;
  #calls = 0;
  #period = 0;
  #current = 0;
  #previous = 0;

  constructor(
    readonly application: string | null,
    readonly list: string,
  ) {}

  count(nowMs: number, calls = 1): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period !== this.#period) {
      this.#previous = period === this.#period + 1 ? this.#current : 0;
      this.#current = 0;
      this.#period = period;
    }
    this.#current += calls;
    this.#calls += calls;
  }

  usage(nowMs: number): CallUsage {
    this.count(nowMs, 0);
    const { application, list, delayed, rejected, watches } = this;
    const callsPerSecond = (1_000 * (this.#previous + this.#current)) / (PERIOD_MS + (nowMs % PERIOD_MS));
    return { application, list, calls: this.#calls, callsPerSecond, delayed, rejected, watches };
  }
}
