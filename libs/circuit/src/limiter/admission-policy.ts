import type { AdmissionPolicy, LinePolicy } from './admission-queue.js';
import type { LimitPolicy } from './concurrency-limit.js';

/**
 * The concurrency limit of a gateway, whose requests take from a few to tens of milliseconds on average. A mean latency of up to
 * 100 ms is always acceptable, because users do not notice it, and concurrent requests are cheaper: writes share a sync, and
 * messages share a packet. Above that, up to twice the baseline is tolerated, because the latency of mixed requests varies that
 * much. The baseline is capped at 100 ms, because a slower store is saturated.
 *
 * The maximum of 512 is half a second's worth at 1,000 requests per second. The minimum is 24, because with fewer, three gateways
 * cannot keep a one-core cluster busy. The limit starts lower, because a new gateway is still compiling its code, and should
 * reject excess requests quickly instead of slowing down all of them. Under load, the limit reaches 24 within a second.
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
 * A wait of 250 ms absorbs the burst from a page or a restart. Under sustained overload, 50 ms is enough to keep the permits in
 * use. Longer waits make clients disconnect and reconnect, which costs more than a request.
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
