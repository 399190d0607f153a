/**
 * Measures how long the event loop of a process keeps sockets and timers waiting, from the first call on:
 *
 *     POST /admin/loop-delay  ->  {"p50Ms": 0.1, "p99Ms": 2.3, "maxMs": 14.0}, since the last call
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { AdminRoute } from './admin-server.js';

const PERIOD_MS = 10;

/** Delay in ms since the last call; zeros at the first one. */
export interface LoopDelay {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export function loopDelayRoute(): AdminRoute {
  let watch: ReturnType<typeof monitorEventLoopDelay> | null = null;
  return {
    method: 'POST',
    path: 'loop-delay',
    handle: (): LoopDelay => {
      if (watch === null) {
        watch = monitorEventLoopDelay({ resolution: PERIOD_MS });
        watch.enable();
        return { p50Ms: 0, p99Ms: 0, maxMs: 0 };
      }
      const delayMs = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e6 - PERIOD_MS);
      const found = { p50Ms: delayMs(watch.percentile(50)), p99Ms: delayMs(watch.percentile(99)), maxMs: delayMs(watch.max) };
      watch.reset();
      return found;
    },
  };
}
