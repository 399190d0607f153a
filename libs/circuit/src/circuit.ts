/**
 * A circuit breaker for Observables, placed between callers and one dependency. It passes calls through while the dependency is
 * healthy, rejects them for a while when it is not, and limits how many calls a hanging dependency can hold.
 *
 *                 a bad call, and a rate at its threshold
 *        closed ─────────────────────────────────────────> open
 *          ^                                               │  ^
 *          │ probeCount good probes         openMs elapsed │  │ one bad probe
 *          └───────────────────────── half-open <──────────┘  │
 *                                         └───────────────────┘
 *
 * This file defines the port. Two state machines implement it, opossum's and a built-in one, and both pass
 * testing/circuit-contract.ts.
 *
 * The usual `from(breaker.fire())` is not enough. A promise cannot be cancelled, so abandoned calls would keep running and keep
 * their permits.
 */
import type { Observable, OperatorFunction } from 'rxjs';
import type { CallOutcome } from './call-outcome.js';
import type { WindowReading } from './call-window.js';
import type { CircuitPolicy } from './circuit-policy.js';

/** Whether a circuit admits calls (`closed`), rejects them (`open`), or admits only probes (`half-open`). */
export type CircuitState = 'closed' | 'open' | 'half-open';

export interface Circuit {
  /** `dependency` or `dependency/instance`. It appears in errors, logs and metrics. */
  readonly name: string;
  readonly policy: CircuitPolicy;

  /**
   * Protects `call$`. Cold: each subscription is one call. If the call is admitted, `call$` is subscribed once, its notifications
   * are forwarded unchanged, and one outcome is recorded (call-outcome.ts).
   *
   * Unsubscribing tears down `call$` and releases the permit. Before the first value, this counts as cancelled, which is neutral;
   * a cancelled probe leaves the circuit half-open. After a value, it counts as a success, because `first()` and `firstValueFrom`
   * unsubscribe at that point.
   *
   * The permit is always released before the caller is notified of the end, so a retry does not compete with its own previous
   * attempt.
   *
   * The circuit adds these errors, of which only the timeout counts against the dependency:
   * - CIRCUIT_OPEN {circuit, state, retryAfterMs}: the circuit is open, or half-open with all probes in flight. `call$` was not
   *   subscribed.
   * - CIRCUIT_SATURATED {circuit, capacity}: all permits are in use. `call$` was not subscribed.
   * - CIRCUIT_TIMEOUT {circuit, timeoutMs}: `call$` was torn down, but may still have taken effect.
   */
  protect<T>(call$: Observable<T>): Observable<T>;

  /** The state that a new call would encounter. */
  readonly state: CircuitState;

  /**
   * Emits state changes. Hot; completes at `stop`. With the built-in machine, `state` becomes half-open as soon as `openMs` has
   * elapsed, but that transition is not emitted until the next call.
   */
  readonly transitions$: Observable<Transition>;

  statistics(): CircuitStatistics;

  /** Stops the circuit permanently. New calls fail with CIRCUIT_OPEN, and calls in flight no longer count. Idempotent. */
  stop(): void;
}

/** A change of a circuit's state, as emitted by `transitions$`. */
export interface Transition {
  readonly circuit: string;
  readonly from: CircuitState;
  readonly to: CircuitState;
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
}

/** A snapshot of a circuit for monitoring: its state, its calls in flight, and its recent and cumulative outcomes. */
export interface CircuitStatistics {
  readonly circuit: string;
  readonly machine: 'own' | 'opossum';
  readonly state: CircuitState;
  readonly inFlight: number;
  /**
   * The sliding window. While the circuit is open or half-open, the window still shows the calls that opened it, until they
   * expire.
   */
  readonly window: WindowReading;
  /** Cumulative number of calls by outcome. */
  readonly totals: Readonly<Record<CallOutcome, number>>;
}

/** `protect` as an operator: `source$.pipe(throughCircuit(circuit))`. */
export function throughCircuit<T>(circuit: Circuit): OperatorFunction<T, T> {
  return (call$) => circuit.protect(call$);
}
