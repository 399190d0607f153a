/**
 * Detects that the round robin cannot keep up. The gateways' admission control cannot help then, because the requests wait in the round robin,
 * until their clients time out and reconnect, which adds to the load.
 *
 * Many pending requests alone are a burst, and a slow response alone is a slow request. Only both together count, and only while responses
 * keep arriving, so that a paused gateway does not look like overload.
 */
import type { Clock } from '@app/time';

const PENDING_MAX = 32;
/** Longer than a gateway lets a burst wait for admission, ms. */
const SLOW_MS = 300;

/** The requests that wait for the response of one gateway. */
export class Backlog {
  #pending = 0;
  /** When the latest response arrived if it was slow, monotonic, ms. */
  #slowAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  get isFull(): boolean {
    return this.#pending >= PENDING_MAX && this.clock.monotonicMs() - this.#slowAtMs < SLOW_MS;
  }

  /** Counts a request as pending. Call the result when its response begins or it fails; further calls have no effect. */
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
