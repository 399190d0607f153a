/**
 * The port for time. All code that waits or reads the time takes a `Clock`, so that one `SimClock` can drive a whole simulated
 * cluster deterministically. Only system-clock.ts and adapters use real timers.
 *
 * The wall clock can jump or be wrong, so it is used only for human-readable timestamps and the hybrid logical clock. Durations
 * are always measured in monotonic time.
 */
export interface Clock {
  /** Returns Unix time in whole milliseconds. It can jump in either direction. */
  wallMs(): number;
  /**
   * Returns milliseconds since an arbitrary origin, including any time for which the machine was suspended. It never decreases, and
   * only differences are meaningful.
   */
  monotonicMs(): number;
  /**
   * Runs `task` once after `delayMs` (>= 0) of monotonic time, never synchronously, and in the async context of this call.
   * Tasks that are due at the same time run in the order they were scheduled. Delays longer than 24 days, including Infinity,
   * are capped at 24 days.
   * @returns an idempotent function that cancels the task if it has not run yet
   * @throws RangeError if the delay is NaN
   */
  after(delayMs: number, task: () => void): Cancel;
  /** Tracks whether the process is idle. If absent, polls always keep their intervals. */
  readonly activity?: ProcessActivity | undefined;
}

/** See activity.ts. */
export interface ProcessActivity {
  readonly isIdle: boolean;
  /** Records work: a request, a write, or a change in the cluster. */
  note(): void;
  /** Calls `task` each time that the process becomes idle. */
  onIdle(task: () => void): Cancel;
  /** Moves a delay to the nearest tick, on which the process wakes anyway. A delay that is shorter than a tick stays as it is. */
  toTick(delayMs: number): number;
  /** Like `afterNoticing` with `toTick`. While the process is idle, the task waits for the round that is nearest to `idleDelayMs`. */
  poll(delayMs: number, idleDelayMs: number, task: (stoodStillMs: number) => void): Cancel;
}

export type Cancel = () => void;
