/**
 * A circuit that uses opossum as its state machine. Production always uses it (machine-choice.ts). It needs real time, because
 * opossum ends the open state with its own timer. That timer does not keep the process alive.
 *
 * opossum tracks the rolling failure rate, the volume threshold, and the open state with its timer. It receives the outcomes of
 * calls but never runs them, because opossum 10.0.0 has these defects when it does (opossum-defects.spec.ts demonstrates each):
 * - An Observable counts as a success without being subscribed.
 * - A cancelled call keeps running, keeps its permit, and later counts as a timeout.
 * - One timeout aborts the other calls, through a shared AbortController.
 * - Calls rejected for lack of permits count as failures, and errors that match `errorFilter` count as successes.
 * - The half-open state allows a single probe. If that probe never ends, the circuit never closes.
 * - Calls in flight and rejected calls dilute the failure rate, and old failures still count after the circuit closes.
 *
 * Racing each call against an "abandoned" subject would count every cancelled call as a success, and a fork would have to replace
 * most of opossum. This file uses three workarounds instead:
 * - Outcomes are reported through thenables that settle synchronously, so they are recorded before the caller is notified. This
 *   relies on opossum's internals, so run the contract suite after every upgrade.
 * - The window is rotated on demand through `rotateBucketController`, instead of by an interval timer.
 * - opossum lacks count windows and slow calls, so a separate window (call-window.ts) tracks them and triggers `open()`.
 */
import { EventEmitter } from 'node:events';
import { type Clock, outsideCallers, systemClock } from '@app/time';
import CircuitBreaker from 'opossum';
import type { Evidence } from './call-outcome.js';
import { callWindow, isTripped, type CallWindow, type WindowReading } from './call-window.js';
import { REFUSED, type CircuitMachine, type ManualCircuit, type TransitionListener } from './circuit-machine.js';
import type { CircuitPolicy } from './circuit-policy.js';
import type { Circuit, CircuitState } from './circuit.js';
import { GuardedCircuit } from './guarded-circuit.js';

/** @throws InvariantViolation on an invalid policy */
export function opossumCircuit(name: string, policy: CircuitPolicy): Circuit {
  return opossumCircuitOn(name, policy, systemClock);
}

/** Measures timeouts and the window with `clock`. The open state still ends on opossum's own timer. */
export function opossumCircuitOn(name: string, policy: CircuitPolicy, clock: Clock): Circuit {
  return new GuardedCircuit(
    name,
    policy,
    clock,
    (onTransition) => new OpossumMachine(name, policy, clock.monotonicMs(), onTransition),
  );
}

export function opossumManualCircuit(name: string, onHalfOpen: () => void): ManualCircuit {
  // opossum keeps this object, and reads `resetTimeout` each time the circuit opens. The `rotateBucketController` never emits; it
  // only prevents opossum from starting an interval timer.
  const options = { name, resetTimeout: 0, rotateBucketController: new EventEmitter(), enableSnapshots: false };
  const breaker = new CircuitBreaker(() => SUCCEEDED, options);
  breaker.on('halfOpen', onHalfOpen);
  return {
    state: () => (breaker.closed ? 'closed' : breaker.halfOpen ? 'half-open' : 'open'),
    open(openMs) {
      options.resetTimeout = openMs;
      breaker.open();
    },
    close: () => breaker.close(),
    stop: () => breaker.shutdown(),
  };
}

class OpossumMachine implements CircuitMachine {
  readonly name = 'opossum';
  readonly #policy: CircuitPolicy;
  readonly #breaker: CircuitBreaker<[Promise<void>], void>;
  readonly #rotation = new EventEmitter();
  /** Tracks what opossum cannot count; null when opossum's window is enough. */
  readonly #window: CallWindow | null;
  readonly #bucketCount: number;
  readonly #bucketMs: number;
  readonly #beganMs: number;
  readonly #onTransition: TransitionListener;
  #bucketsBegun = 0;
  #state: CircuitState = 'closed';
  #generation = 0;
  #probesOut = 0;
  #probesGood = 0;

  constructor(name: string, policy: CircuitPolicy, nowMs: number, onTransition: TransitionListener) {
    const { window } = policy;
    this.#policy = policy;
    this.#onTransition = onTransition;
    this.#beganMs = nowMs;
    this.#bucketCount = window.kind === 'time' ? window.bucketCount : 1;
    this.#bucketMs = window.kind === 'time' ? window.durationMs / window.bucketCount : Infinity;
    this.#window = window.kind === 'count' || policy.slow ? callWindow(window, nowMs) : null;
    this.#breaker = new CircuitBreaker((outcome: Promise<void>) => outcome, {
      name,
      timeout: false,
      // opossum opens only above its threshold, but a circuit must open at the threshold, so subtract a tiny offset. The offset
      // is harmless below 10^9 calls.
      errorThresholdPercentage: 100 * policy.failureRateThreshold - 1e-9,
      volumeThreshold: policy.volumeThreshold,
      resetTimeout: policy.openMs,
      rollingCountBuckets: this.#bucketCount,
      rotateBucketController: this.#rotation,
      rollingPercentilesEnabled: false,
      enableSnapshots: false,
    });
    this.#breaker.on('open', () => this.#enter('open'));
    this.#breaker.on('halfOpen', () => this.#enter('half-open'));
    this.#breaker.on('close', () => this.#enter('closed'));
  }

  stateAt(): CircuitState {
    return this.#state;
  }

  admit(): number {
    if (this.#state === 'closed') return this.#generation;
    if (this.#state === 'open' || this.#probesOut + this.#probesGood >= this.#policy.probeCount) return REFUSED;
    this.#probesOut++;
    return this.#generation;
  }

  settle(ticket: number, evidence: Evidence, failed: boolean, slow: boolean, nowMs: number): void {
    if (ticket !== this.#generation) return;
    // Bad evidence can open the circuit, whose timer must not retain the caller's async context.
    if (evidence === 'bad') outsideCallers.runInAsyncScope(() => this.#record(evidence, failed, slow, nowMs));
    else this.#record(evidence, failed, slow, nowMs);
  }

  #record(evidence: Evidence, failed: boolean, slow: boolean, nowMs: number): void {
    if (this.#state === 'half-open') {
      this.#probesOut--;
      if (evidence === 'bad') this.#breaker.open();
      else if (evidence === 'good' && ++this.#probesGood === this.#policy.probeCount) this.#breaker.close();
    } else if (evidence !== 'none') {
      this.#window?.record(failed, slow, nowMs);
      if (this.#policy.window.kind === 'time') this.#report(failed, nowMs);
      // Does nothing if opossum has already opened.
      if (evidence === 'bad' && this.#window && isTripped(this.#window.read(nowMs), this.#policy)) this.#breaker.open();
    }
  }

  read(nowMs: number): WindowReading {
    if (this.#window) return this.#window.read(nowMs);
    this.#rotateDue(nowMs);
    const { successes, failures } = this.#breaker.stats;
    return { calls: successes + failures, failures, slowCalls: 0 };
  }

  stop(): void {
    this.#breaker.shutdown();
  }

  #report(failed: boolean, nowMs: number): void {
    this.#rotateDue(nowMs);
    const fired = this.#breaker.fire(failed ? FAILED : SUCCEEDED);
    if (failed) fired.catch(() => {});
    // opossum stores the latency of every call, even if percentiles are disabled.
    this.#breaker.status.window[0]!.latencyTimes.length = 0;
  }

  #rotateDue(nowMs: number): void {
    const due = Math.floor((nowMs - this.#beganMs) / this.#bucketMs);
    if (due === this.#bucketsBegun) return;
    this.#rotate(Math.min(due - this.#bucketsBegun, this.#bucketCount));
    this.#bucketsBegun = due;
  }

  #rotate(count: number): void {
    for (let i = 0; i < count; i++) this.#rotation.emit('rotate');
  }

  #enter(to: CircuitState): void {
    const from = this.#state;
    this.#state = to;
    this.#generation++;
    this.#probesOut = 0;
    this.#probesGood = 0;
    if (to === 'closed') {
      this.#rotate(this.#bucketCount);
      this.#window?.clear();
    }
    this.#onTransition(from, to);
  }
}

/**
 * opossum calls `then` on any object, so the thenables SUCCEEDED and FAILED can settle synchronously. The contract suite's first
 * test verifies this.
 */
const FAILURE = new Error('a call failed');
const SUCCEEDED = {
  then(callback: () => void) {
    callback();
    return { catch() {} };
  },
} as unknown as Promise<void>;
const FAILED = {
  then() {
    return { catch: (callback: (error: Error) => void) => callback(FAILURE) };
  },
} as unknown as Promise<void>;
