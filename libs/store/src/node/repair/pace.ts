/** Limits the network or disk traffic of background work to a number of bytes per second, allowing short bursts. */
const BURST_MS = 100;

export class Pace {
  #paidUntilMs = 0;

  constructor(public bytesPerSecond: number) {}

  /** Raising the rate also shortens the delay caused by bytes that were already sent. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    if (bytesPerSecond > this.bytesPerSecond)
      this.#paidUntilMs = nowMs + (this.#paidUntilMs - nowMs) * (this.bytesPerSecond / bytesPerSecond);
    this.bytesPerSecond = bytesPerSecond;
  }

  delayMs(nowMs: number): number {
    return Math.max(0, this.#paidUntilMs - BURST_MS - nowMs);
  }

  sent(byteCount: number, nowMs: number): void {
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs) + (byteCount / this.bytesPerSecond) * 1_000;
  }
}
