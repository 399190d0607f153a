import type { AdmissionPolicy, LinePolicy } from './admission-queue.js';
import type { LimitPolicy } from './concurrency-limit.js';

/**
 * The concurrency limit of a gateway, whose requests take from a few to tens of milliseconds on average. A mean latency of up to
 * 100 ms is always acceptable. Users do not notice it, and requests cost less when they run concurrently: writes share a sync,
 * and messages share a packet. Above 100 ms, up to twice the baseline is tolerated, because the latency of a mix of requests
 * varies that much. The baseline is capped at 100 ms, because a store that is slower than that is saturated.
 *
 * The maximum of 512 is half a second of traffic at 1,000 requests per second. The minimum is 24, because with a lower limit,
 * three gateways cannot keep a one-core cluster busy. The initial limit is below the minimum, because a new gateway is still
 * compiling its code. During that time, it should reject excess requests quickly instead of slowing down every request. Under
 * load, the limit reaches 24 within a second.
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
