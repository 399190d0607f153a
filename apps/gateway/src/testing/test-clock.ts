/**
 * The clock of an application whose store is in memory. Its test may replace the timers and never advance them, although the application
 * pauses briefly to merge lookups, to let other requests run, and to close.
 * These pauses therefore take real time. Timeouts and expiry follow the test's timers.
 */
import { clearTimeout, setTimeout } from 'node:timers';
import { type Clock, systemClock } from '@app/time';

const PAUSE_MAX_MS = 20;

export const testClock: Clock = {
  ...systemClock,
  after(delayMs, task) {
    if (globalThis.setTimeout === setTimeout || delayMs > PAUSE_MAX_MS) return systemClock.after(delayMs, task);
    const timer = setTimeout(task, delayMs);
    return () => clearTimeout(timer);
  },
};
