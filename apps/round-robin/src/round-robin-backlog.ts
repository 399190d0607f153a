/**
 * Detects when the round robin is overloaded. The gateways' admission control cannot help in that case: requests queue in the
 * round robin until their clients time out and reconnect, which adds to the load.
 *
 * The round robin counts as overloaded only if many requests are pending and the latest response was slow. Many pending requests
 * alone are just a burst, and a slow response alone is just a slow request. The slow response must also be recent, so that a
 * paused gateway is not mistaken for overload.
 */
import type { Clock } from '@app/time';

/** A gateway's concurrency limit under overload and one standing queue. With fewer, its permits would be unused between requests. */
const PENDING_MAX = 32;
/**
 * A response that takes longer than this is slow. With a higher threshold, clients with a one-second timeout would time out
 * before any request is rejected.
 */
const SLOW_MS = 200;

/** The requests that are waiting for one gateway to respond. */
export class Backlog {
  #pending = 0;
  /** Monotonic time of the latest response, if that response was slow. */
  #slowAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  get isFull(): boolean {
    return this.#pending >= PENDING_MAX && this.clock.monotonicMs() - this.#slowAtMs < SLOW_MS;
  }

  /**
   * Counts a request as pending. Call the returned function when the response begins or the request fails. Further calls have no
   * effect.
   */
  add(): (outcome: 'response' | 'failure') => void {
    const beganMs = this.clock.monotonicMs();
    let isPending = true;
    this.#pending++;
    return (outcome) => {
      if (!isPending) return;
      isPending = false;
      this.#pending--;
      const nowMs = this.clock.monotonicMs();
      if (outcome === 'response') this.#slowAtMs = nowMs - beganMs > SLOW_MS ? nowMs : -Infinity;
    };
  }
}
