/** Tells background work whether clients are using this node, judging by the row requests that it receives from coordinators. */
import type { Clock } from '@app/time';

const WINDOW_MS = 250;
/** Well above the rate of the snitch's probes. */
const BUSY_PER_SECOND = 100;

export class RequestLoad {
  /** Requests since the current window began. The request path increments this field directly. */
  requestCount = 0;
  #windowStartMs: number;
  #isBusy = false;

  constructor(private readonly clock: Clock) {
    this.#windowStartMs = clock.monotonicMs();
  }

  /** Describes the last complete window. A window ends at the first call after its minimum length. */
  isBusy(): boolean {
    const elapsedMs = this.clock.monotonicMs() - this.#windowStartMs;
    if (elapsedMs < WINDOW_MS) return this.#isBusy;
    this.#isBusy = (1_000 * this.requestCount) / elapsedMs >= BUSY_PER_SECOND;
    this.#windowStartMs += elapsedMs;
    this.requestCount = 0;
    return this.#isBusy;
  }
}
