import type { AdmissionPolicy, LinePolicy } from './admission-queue.js';
import type { LimitPolicy } from './concurrency-limit.js';

/**
 * For the requests of one gateway, which take a few to some tens of milliseconds on average. A mean of up to 100 ms is fine
 * whatever the baseline, because nobody notices it and concurrent requests are cheaper (writes share a sync, messages a packet).
 * Beyond that, up to twice the baseline is allowed, since latencies of mixed requests vary that much. The baseline never exceeds
 * 100 ms: a store that is slower is full.
 *
 * At most 512 in flight, which at 1,000 requests a second is half a second. At least 24: with fewer, three gateways leave a
 * one-core cluster idle at times. The limit starts below that, because a gateway that has just started is still compiling its code: requests
 * beyond its capacity should get a quick 503 instead of slowing down all others. Under load the limit reaches 24 within a second.
 */
export const gatewayLimit: LimitPolicy = Object.freeze({
  initial: 16,
  min: 24,
  max: 512,
  windowMs: 100,
  windowSamples: 10,
  tolerance: 2,
  toleratedMs: 100,
  smoothing: 0.2,
  baselineMaxMs: 100,
  measureEveryMs: 10_000,
  dropShare: 0.2,
});

/**
 * A quarter of a second absorbs the burst of a page or a restart. Under a lasting flood, 50 ms keep the permits busy; with longer waits,
 * devices hang up and reconnect, which costs more than a request.
 */
const line: LinePolicy = Object.freeze({ length: 256, standingLength: 8, burstWaitMs: 250, standingWaitMs: 50 });

export const gatewayAdmission: AdmissionPolicy = Object.freeze({
  limit: gatewayLimit,
  lines: Object.freeze({
    write: line,
    read: line,
    prefetch: Object.freeze({ length: 32, standingLength: 4, burstWaitMs: 100, standingWaitMs: 25 }),
  }),
  lowerEvery: 10,
});
