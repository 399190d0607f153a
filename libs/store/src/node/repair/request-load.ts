/** Tells background work whether clients are using this node, based on the row requests that it receives from coordinators. */
import type { Clock } from '@app/time';

const WINDOW_MS = 250;
/** The request rate at which the node counts as busy. It is well above the rate of the snitch's probes. */
const BUSY_PER_SECOND = 100;

export class RequestLoad {
  /** Requests since the current window began. The request path increments this field directly. */
  requestCount = 0;
  #windowStartMs: number;
  #isBusy = false;

  constructor(private readonly clock: Clock) {
    this.#windowStartMs = clock.monotonicMs();
  }

  /** Returns whether the node was busy in the last complete window. A window ends at the first call after WINDOW_MS. */
  isBusy(): boolean {
    const elapsedMs = this.clock.monotonicMs() - this.#windowStartMs;
    if (elapsedMs < WINDOW_MS) return this.#isBusy;
    this.#isBusy = (1_000 * this.requestCount) / elapsedMs >= BUSY_PER_SECOND;
    this.#windowStartMs += elapsedMs;
    this.requestCount = 0;
    return this.#isBusy;
  }
}
