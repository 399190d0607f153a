import type { Cancel, Clock } from './clock.js';

/** Simulates a machine whose clock is set incorrectly: wall time is off by `wallSkewMs`, but durations are correct. */
export class SkewedClock implements Clock {
  /** Offset added to the wall time, in whole milliseconds. */
  wallSkewMs = 0;

  readonly activity?: Clock['activity'];

  constructor(private readonly clock: Clock) {
    this.activity = clock.activity;
  }

  wallMs(): number {
    return this.clock.wallMs() + this.wallSkewMs;
  }

  monotonicMs(): number {
    return this.clock.monotonicMs();
  }

  after(delayMs: number, task: () => void): Cancel {
    return this.clock.after(delayMs, task);
  }
}
