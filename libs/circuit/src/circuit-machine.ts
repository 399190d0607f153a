/** The state machine of a circuit, which admits calls and records their outcomes. guarded-circuit.ts handles the Observables. */
import type { Evidence } from './call-outcome.js';
import type { WindowReading } from './call-window.js';
import type { CircuitState, CircuitStatistics } from './circuit.js';

export interface CircuitMachine {
  readonly name: CircuitStatistics['machine'];
  /** Returns the state that a call at `nowMs` would encounter. */
  stateAt(nowMs: number): CircuitState;
  /** Returns a ticket for `settle` if the call is admitted, or REFUSED. A ticket is valid until the next state change. */
  admit(nowMs: number): number;
  /** Records an outcome. `slow` means that the call took at least the policy's `slow.callMs`. */
  settle(ticket: number, evidence: Evidence, failed: boolean, slow: boolean, nowMs: number): void;
  /** The result is valid only until the next method call on this machine. */
  read(nowMs: number): WindowReading;
  /** Cancels the timers. Only `stateAt` and `read` may be called afterwards. */
  stop(): void;
}

export const REFUSED = -1;

/** Called after the machine has entered the new state, so a listener may safely use the circuit. */
export type TransitionListener = (from: CircuitState, to: CircuitState) => void;

/** A circuit that does not count calls. Its owner detects failures and sends probes, as a cache node does for its connection. */
export interface ManualCircuit {
  state(): CircuitState;
  /** Opens the circuit, which becomes half-open after `openMs`. Does nothing if the circuit is already open. */
  open(openMs: number): void;
  close(): void;
  /** Leaves the circuit open permanently, without a timer. Do not call `close` afterwards. */
  stop(): void;
}
