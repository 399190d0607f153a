/**
 * The sliding window over which a circuit computes its rates: either the last few seconds or the last few calls. Both kinds are
 * fixed-size ring buffers with running sums. Unlike opossum, they store no latencies or call objects.
 */
import type { CallWindowPolicy, CircuitPolicy } from './circuit-policy.js';

/** Counts of the calls that are currently in the window. */
export interface WindowReading {
  readonly calls: number;
  readonly failures: number;
  readonly slowCalls: number;
}

export interface CallWindow {
  record(failed: boolean, slow: boolean, nowMs: number): void;
  read(nowMs: number): WindowReading;
  clear(): void;
}

/** @param nowMs the monotonic time at which the first bucket of a time window begins */
export function callWindow(policy: CallWindowPolicy, nowMs: number): CallWindow {
  return policy.kind === 'time' ? new TimeWindow(policy, nowMs) : new CountWindow(policy.callCount);
}

/**
 * Returns whether the circuit should open. This is checked only after a bad call (failed or slow), so a good call never opens a
 * circuit.
 */
export function isTripped(window: WindowReading, policy: CircuitPolicy): boolean {
  if (window.calls < policy.volumeThreshold) return false;
  // Divide rather than multiply: in floating point, 7 / 100 equals 0.07, but 0.07 * 100 exceeds 7.
  if (window.failures / window.calls >= policy.failureRateThreshold) return true;
  return policy.slow !== undefined && window.slowCalls / window.calls >= policy.slow.rateThreshold;
}

/** `read` always returns this same object, so that recording a call allocates nothing. */
interface Sums {
  calls: number;
  failures: number;
  slowCalls: number;
}

class TimeWindow implements CallWindow {
  readonly #bucketMs: number;
  readonly #bucketCount: number;
  readonly #beganMs: number;
  /** Three counts per bucket: calls, failures, slow calls. */
  readonly #buckets: Uint32Array;
  readonly #sums: Sums = { calls: 0, failures: 0, slowCalls: 0 };
  /** Number of buckets since the window began. The current bucket is at this index modulo `bucketCount`. */
  #epoch = 0;

  constructor(policy: { readonly durationMs: number; readonly bucketCount: number }, nowMs: number) {
    this.#bucketCount = policy.bucketCount;
    this.#bucketMs = policy.durationMs / policy.bucketCount;
    this.#beganMs = nowMs;
    this.#buckets = new Uint32Array(3 * policy.bucketCount);
  }

  record(failed: boolean, slow: boolean, nowMs: number): void {
    this.#forget(nowMs);
    const at = 3 * (this.#epoch % this.#bucketCount);
    const buckets = this.#buckets;
    buckets[at]!++;
    this.#sums.calls++;
    if (failed) {
      buckets[at + 1]!++;
      this.#sums.failures++;
    }
    if (slow) {
      buckets[at + 2]!++;
      this.#sums.slowCalls++;
    }
  }

  read(nowMs: number): WindowReading {
    this.#forget(nowMs);
    return this.#sums;
  }

  clear(): void {
    this.#buckets.fill(0);
    reset(this.#sums);
  }

  #forget(nowMs: number): void {
    const epoch = Math.floor((nowMs - this.#beganMs) / this.#bucketMs);
    if (epoch === this.#epoch) return;
    if (epoch - this.#epoch >= this.#bucketCount) {
      this.clear();
    } else {
      for (let next = this.#epoch + 1; next <= epoch; next++) this.#drop(3 * (next % this.#bucketCount));
    }
    this.#epoch = epoch;
  }

  #drop(at: number): void {
    const buckets = this.#buckets;
    this.#sums.calls -= buckets[at]!;
    this.#sums.failures -= buckets[at + 1]!;
    this.#sums.slowCalls -= buckets[at + 2]!;
    buckets.fill(0, at, at + 3);
  }
}

const FAILED = 1;
const SLOW = 2;

class CountWindow implements CallWindow {
  /** One byte per call: the bits FAILED and SLOW. */
  readonly #calls: Uint8Array;
  readonly #sums: Sums = { calls: 0, failures: 0, slowCalls: 0 };
  #next = 0;

  constructor(callCount: number) {
    this.#calls = new Uint8Array(callCount);
  }

  record(failed: boolean, slow: boolean): void {
    const sums = this.#sums;
    if (sums.calls === this.#calls.length) {
      const oldest = this.#calls[this.#next]!;
      if (oldest & FAILED) sums.failures--;
      if (oldest & SLOW) sums.slowCalls--;
    } else {
      sums.calls++;
    }
    this.#calls[this.#next] = (failed ? FAILED : 0) | (slow ? SLOW : 0);
    this.#next = (this.#next + 1) % this.#calls.length;
    if (failed) sums.failures++;
    if (slow) sums.slowCalls++;
  }

  read(): WindowReading {
    return this.#sums;
  }

  clear(): void {
    this.#next = 0;
    reset(this.#sums);
  }
}

function reset(sums: Sums): void {
  sums.calls = 0;
  sums.failures = 0;
  sums.slowCalls = 0;
}
