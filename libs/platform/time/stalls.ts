/**
 * Detects process stalls from timers that fire late. Code that is waiting for a response must not count a stall as silence,
 * because the response may have arrived and not yet been read.
 */
import type { Cancel, Clock } from './clock.js';

/** A timer that fires this late indicates a stall. */
export const STOOD_STILL_MS = 20;
/** Long enough for the other overdue timers to finish, since they all run before any socket is read. */
const READING_MS = 10;

/** Like `clock.after`, but passes `task` the length of the preceding stall in ms, or 0 if the timer was on time. */
export function afterNoticing(
  clock: Pick<Clock, 'after' | 'monotonicMs'>,
  delayMs: number,
  task: (stoodStillMs: number) => void,
): Cancel {
  const dueMs = clock.monotonicMs() + delayMs;
  return clock.after(delayMs, () => task(stoodStillSince(dueMs, clock.monotonicMs())));
}

/** Returns the length of the stall in ms if a timer due at `dueMs` fires at `nowMs`, or 0 if it was on time. */
export function stoodStillSince(dueMs: number, nowMs: number): number {
  return nowMs - dueMs >= STOOD_STILL_MS ? nowMs - dueMs : 0;
}

/**
 * Sets a response timeout. After a stall, timers run before sockets are read, so a response that has already arrived would look
 * late. If this timer fires late, it therefore waits briefly once more.
 */
export function afterReading(clock: Clock, nowMs: number, delayMs: number, task: () => void): Cancel {
  const dueMs = nowMs + delayMs;
  let cancel = clock.after(delayMs, () => {
    if (stoodStillSince(dueMs, clock.monotonicMs()) === 0) task();
    else cancel = clock.after(READING_MS, task);
  });
  return () => cancel();
}
