/**
 * Measures how long a request was in transit. A request carries its remaining timeout, which would restart if TCP
 * delivered it late or a frozen process read it late. It therefore also carries a timestamp from its sender's monotonic clock.
 *
 * The two clocks need not agree. The smallest recent difference between the arrival time and the stamp belongs to a prompt
 * request, and any excess over it is delay. Older differences are forgotten, because clocks drift.
 */

/** Longer than a silent connection stays open, so that all frames delayed by a partition arrive within one window. */
const WINDOW_MS = 5_000;
/** Stamps are rounded down to whole milliseconds. */
const ROUNDING_MS = 1;

export const STAMP_BYTES = 4;

/** Converts a monotonic time in ms to a stamp, which wraps around after 49 days. */
export const stampOf = (monotonicMs: number): number => monotonicMs >>> 0;

export class TransitDelay {
  /** The first difference. All others are relative to it. */
  readonly #origin: number;
  /** The smallest differences in the current and the previous window. */
  #least = 0;
  #leastBefore = 0;
  #windowEndMs: number;

  /** @param stamp the stamp in the peer's HELLO */
  constructor(stamp: number, nowMs: number) {
    this.#origin = stampOf(nowMs) - stamp;
    this.#windowEndMs = nowMs + WINDOW_MS;
  }

  /** Records the arrival of a stamp, and returns its delay in ms, >= 0. */
  observe(stamp: number, nowMs: number): number {
    const difference = (stampOf(nowMs) - stamp - this.#origin) | 0;
    // However long this process was frozen, only one window ends, so that the waiting frames are compared with prompt ones.
    if (nowMs >= this.#windowEndMs) {
      this.#leastBefore = this.#least;
      this.#least = difference;
      this.#windowEndMs = nowMs + WINDOW_MS;
    } else if (difference < this.#least) this.#least = difference;
    return Math.max(0, difference - Math.min(this.#least, this.#leastBefore) - ROUNDING_MS);
  }
}
