/**
 * The settings of a circuit as plain data, so that a policy can be named, compared, overridden field by field and displayed.
 *
 * Sources: Hystrix (`HystrixCommandProperties`: volume, error percentage, sleep window, semaphore), resilience4j
 * (`CircuitBreakerConfig`: both windows, slow-call rate, number of half-open permits).
 */
import { assert } from '@app/contracts';
import { judgeCoordinator, judgeReader, type ErrorVerdict } from './call-outcome.js';

export interface CircuitPolicy {
  /**
   * Timeout of a call, in ms, > 0. Keep it below the callers' deadlines, or a hanging dependency never opens the circuit. This
   * field and `slow.callMs` are read for each call, so a getter can change them while calls are in flight.
   */
  readonly timeoutMs: number;
  /**
   * What must happen within `timeoutMs`. With 'end', the call must complete; use this for single values and short streams. With
   * 'first-value', the call must emit a value or complete, and later events do not affect the circuit; use this for endless
   * streams. In both cases, the call holds its permit until it ends.
   */
  readonly timeoutUntil: 'end' | 'first-value';
  /**
   * Maximum number of concurrent calls (permits), >= 1. Further calls are rejected. When a dependency hangs, the number of
   * permits in use reaches the call rate times `timeoutMs`.
   */
  readonly capacity: number;
  /**
   * The window over which the rates are computed. A shorter window reacts faster, but is also more sensitive to small
   * disturbances.
   */
  readonly window: CallWindowPolicy;
  /** Minimum number of calls in the window before the circuit can open, >= 1. */
  readonly volumeThreshold: number;
  /** The fraction of failures and timeouts that opens the circuit, in (0, 1]. */
  readonly failureRateThreshold: number;
  /** Opens the circuit when the fraction of calls that take `callMs` or longer reaches `rateThreshold`, in (0, 1]. */
  readonly slow?: { readonly callMs: number; readonly rateThreshold: number };
  /** How long an open circuit rejects all calls before it admits probes, in ms, > 0. */
  readonly openMs: number;
  /**
   * Number of probe calls in the half-open state, >= 1. The circuit closes if all succeed, and reopens if one fails or is slow.
   * If a probe has a neutral outcome (call-outcome.ts), another call takes its place.
   */
  readonly probeCount: number;
  /** Classifies an error of the call; `judgeByErrorTable` by default. If it throws, the call counts as a failure. */
  readonly judge?: (error: unknown) => ErrorVerdict;
}

/** All buckets are allocated at once, so a mistaken count would exhaust the memory of every process. */
const BUCKETS_MAX = 100_000;

/** Selects the recent calls, by age or by number, over which a circuit computes its failure and slow-call rates. */
export type CallWindowPolicy =
  /** The last `durationMs`, in `bucketCount` equal buckets that expire one by one. */
  | { readonly kind: 'time'; readonly durationMs: number; readonly bucketCount: number }
  /** The last `callCount` calls, regardless of their age. */
  | { readonly kind: 'count'; readonly callCount: number };

/**
 * For reads from one store node. The client hedges after about 60 ms, so callers do not wait for the 1.5 s timeout. The timeout
 * only determines when the node is considered faulty. If it were 0.5 s, a brief stall of the local machine would time out the
 * calls to every replica. The 512 permits are enough for 340 reads per second to a hanging node. The circuit stays open for only
 * a second, so that a restarted node is soon used again.
 */
export const storeRead: CircuitPolicy = Object.freeze({
  timeoutMs: 1_500,
  timeoutUntil: 'end',
  capacity: 512,
  window: Object.freeze({ kind: 'time', durationMs: 10_000, bucketCount: 10 }),
  volumeThreshold: 10,
  failureRateThreshold: 0.5,
  openMs: 1_000,
  probeCount: 3,
  judge: judgeReader,
});

/**
 * For writes to one store node. The settings match `storeRead`, but writes have their own circuit, because a node with a failing
 * disk may still serve reads. Slow calls are ignored, because another replica may be the cause.
 */
export const storeWrite: CircuitPolicy = Object.freeze({ ...storeRead, judge: judgeCoordinator });

/**
 * For a lookup, or a batch of lookups, within a page's 300 ms deadline. A call that uses most of that time is as bad as a
 * failure, because the page could have been served without that part.
 */
export const serviceRead: CircuitPolicy = Object.freeze({
  timeoutMs: 250,
  timeoutUntil: 'end',
  capacity: 128,
  window: Object.freeze({ kind: 'time', durationMs: 5_000, bucketCount: 10 }),
  volumeThreshold: 20,
  failureRateThreshold: 0.5,
  slow: Object.freeze({ callMs: 200, rateThreshold: 0.5 }),
  openMs: 1_000,
  probeCount: 3,
  judge: judgeCoordinator,
});

/** The policy for a dependency whose latency is unknown. `CircuitModule` uses it by default. */
export const generalCall: CircuitPolicy = Object.freeze({
  timeoutMs: 10_000,
  timeoutUntil: 'end',
  capacity: 1_000,
  window: Object.freeze({ kind: 'time', durationMs: 30_000, bucketCount: 10 }),
  volumeThreshold: 10,
  failureRateThreshold: 0.5,
  openMs: 5_000,
  probeCount: 3,
});

/** @throws InvariantViolation if the policy is invalid, which is a programming error that surfaces at startup */
export function assertPolicy(policy: CircuitPolicy): void {
  const { timeoutMs, openMs, capacity, volumeThreshold, probeCount, failureRateThreshold, window, slow } = policy;
  assertDurations({ timeoutMs, openMs });
  assertCounts({ capacity, volumeThreshold, probeCount });
  assertRates({ failureRateThreshold });
  if (slow !== undefined) {
    assert(slow.callMs > 0 && slow.callMs <= timeoutMs, `slow.callMs must be in (0, timeoutMs], got ${slow.callMs}`);
    assertRates({ 'slow.rateThreshold': slow.rateThreshold });
  }
  if (window.kind === 'time') {
    assertDurations({ 'window.durationMs': window.durationMs });
    assertCounts({ 'window.bucketCount': window.bucketCount });
    assert(window.bucketCount <= BUCKETS_MAX, `window.bucketCount must be at most ${BUCKETS_MAX}, got ${window.bucketCount}`);
  } else {
    assertCounts({ 'window.callCount': window.callCount });
    assert(volumeThreshold <= window.callCount, 'volumeThreshold exceeds window.callCount: the circuit would never open');
  }
}

/** Node's timers support at most 2^31 - 1 ms. A longer delay would fire immediately. */
export const isDuration = (ms: number): boolean => ms > 0 && ms <= 2_147_483_647;
export const isCount = (count: number): boolean => Number.isInteger(count) && count >= 1;
const isRate = (rate: number): boolean => rate > 0 && rate <= 1;

type Settings = Readonly<Record<string, number>>;
export const assertDurations = (settings: Settings): void => assertEach(settings, isDuration, 'between 0 and 2^31 - 1 ms');
export const assertCounts = (settings: Settings): void => assertEach(settings, isCount, 'an integer of at least 1');
export const assertRates = (settings: Settings): void => assertEach(settings, isRate, 'in (0, 1]');

function assertEach(settings: Settings, isValid: (value: number) => boolean, range: string): void {
  for (const [name, value] of Object.entries(settings)) assert(isValid(value), `${name} must be ${range}, got ${value}`);
}
