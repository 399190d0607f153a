/**
 * Measures how long a request was in transit. A request carries its remaining timeout, which would restart if TCP
 * delivered it late or a frozen process read it late. It therefore also carries a timestamp from its sender's monotonic clock.
 *
 * The two clocks need not agree. The smallest recent difference between the arrival time and the stamp belongs to a prompt
 * request, and any excess over it is delay. Older differences are forgotten, because clocks drift.
 *
 * A paused virtual machine may stop all its clocks, so that it cannot notice the pause, and resumes its abandoned writes. Its
 * peers notice instead, because its requests suddenly appear late. They keep treating them as late, on new connections too, until
 * the writes from before the pause have reached the default timeout on the sender's clock. A prompt round trip then resets the
 * baseline.
 */
import { WRITE_BUDGET } from '@app/contracts';

/** Longer than a silent connection stays open, so that all frames delayed by a partition arrive within one window. */
const WINDOW_MS = 5_000;
/** Stamps are rounded down to whole milliseconds. */
const ROUNDING_MS = 1;
/** The budget of a write allows for a shorter delay or pause. */
export const LATE_MS = WRITE_BUDGET.exchangeMs;
/** Far more than the processes of a cluster. The others are commands that have ended. */
const SENDERS_MAX = 4_096;

export const STAMP_BYTES = 4;

/** Converts a monotonic time in ms to a stamp, which wraps around after 49 days. */
export const stampOf = (monotonicMs: number): number => monotonicMs >>> 0;

/** The delays of one sender. */
export class TransitDelay {
  /** The first difference. All others are relative to it. */
  readonly #origin: number;
  /** The smallest differences in the current and the previous window. */
  #least = 0;
  #leastBefore = 0;
  #windowEndMs: number;
  /** The delay of the recent stamps, and since when it has been about the same. */
  #steadyDelayMs = 0;
  #steadySinceMs = 0;

  /** @param stamp the stamp in the peer's HELLO */
  constructor(stamp: number, nowMs: number) {
    this.#origin = stampOf(nowMs) - stamp;
    this.#windowEndMs = nowMs + WINDOW_MS;
  }

  /** The earliest time at which a round trip can reset the baseline of a late sender. */
  get lateUntilMs(): number {
    return this.#steadySinceMs + WRITE_BUDGET.settleMs;
  }

  /**
   * Records the arrival of a stamp, and returns its delay in ms, >= 0.
   * @param roundTripMs if the stamp is the response to a PING, the time since that was sent
   */
  observe(stamp: number, nowMs: number, roundTripMs = Infinity): number {
    const difference = (stampOf(nowMs) - stamp - this.#origin) | 0;
    // However long this process was frozen, only one window ends, so that the waiting frames are compared with prompt ones.
    if (nowMs >= this.#windowEndMs) {
      this.#leastBefore = this.#least;
      this.#least = difference;
      this.#windowEndMs = nowMs + WINDOW_MS;
    } else if (difference < this.#least) this.#least = difference;
    const delayMs = Math.max(0, difference - Math.min(this.#least, this.#leastBefore) - ROUNDING_MS);
    if (Math.abs(delayMs - this.#steadyDelayMs) > LATE_MS) {
      this.#steadyDelayMs = delayMs;
      this.#steadySinceMs = nowMs;
    }
    if (delayMs <= LATE_MS || roundTripMs > LATE_MS || nowMs < this.lateUntilMs) return delayMs;
    this.#least = this.#leastBefore = difference;
    return (this.#steadyDelayMs = 0);
  }
}

/** Remembers each sender beyond the end of its connection, because a pause usually breaks the connection. */
export class TransitDelays {
  /** In the order of their last connections. */
  readonly #senders = new Map<string, TransitDelay>();

  /** Returns the delays of a sender that has just connected. One that sends no `clockId` is not remembered. */
  connected(name: string, clockId: number | undefined, stamp: number, nowMs: number): TransitDelay {
    if (clockId === undefined) return new TransitDelay(stamp, nowMs);
    const key = `${name} ${clockId}`;
    const transit = this.#senders.get(key) ?? new TransitDelay(stamp, nowMs);
    this.#senders.delete(key);
    this.#senders.set(key, transit);
    if (this.#senders.size > SENDERS_MAX) this.#senders.delete(this.#senders.keys().next().value!);
    return transit;
  }
}
