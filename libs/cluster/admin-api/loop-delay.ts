/** Measures how long the event loop keeps sockets and timers waiting. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { type AdminRoute, adminRoute } from './admin-route.js';
import type { LoopDelay } from './messages/process-messages.js';
import { ADMIN_API } from './route-table.js';

const PERIOD_MS = 10;

export function loopDelayRoute(): AdminRoute {
  let watch: ReturnType<typeof monitorEventLoopDelay> | null = null;
  return adminRoute(ADMIN_API.loopDelay, {
    isAudited: false,
    description:
      'Returns the event loop delay since the previous call, as `{"p50Ms": 0.1, "p99Ms": 2.3, "maxMs": 14.0}`. The ' +
      'first call starts the measurement and returns zeros.',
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
  });
}
