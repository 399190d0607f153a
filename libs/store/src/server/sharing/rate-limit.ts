const BURST_MS = 1_000;

/** Spaces an application's calls evenly, after a burst of one second's calls. */
export class RateLimit {
  perSecond = Infinity;
  /** The monotonic time from which the next call may begin. */
  nextMs = -Infinity;

  spend(nowMs: number): void {
    this.nextMs = Math.max(this.nextMs, nowMs - BURST_MS) + 1_000 / this.perSecond;
  }
}
