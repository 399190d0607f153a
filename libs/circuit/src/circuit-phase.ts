/**
 * The built-in state machine, as pure functions: (phase, event, now) -> phase. An unchanged phase is returned as the same object,
 * so a closed circuit allocates nothing per call. The expiry of an open phase is checked whenever the phase is queried, so no
 * timer is needed.
 *
 * Every state change starts a new generation, and a call's outcome counts only in the generation in which the call began. A call
 * that began before the circuit opened is therefore never mistaken for a probe.
 */
import type { Evidence } from './call-outcome.js';
import type { CircuitPolicy } from './circuit-policy.js';

export type CircuitPhase =
  | { readonly state: 'closed'; readonly generation: number }
  | { readonly state: 'open'; readonly generation: number; readonly untilMs: number }
  | {
      readonly state: 'half-open';
      readonly generation: number;
      /** The number of probes in flight, and the number that succeeded. Their sum is at most the policy's `probeCount`. */
      readonly probesOut: number;
      readonly probesGood: number;
    };

export const INITIAL_PHASE: CircuitPhase = { state: 'closed', generation: 0 };

export function phaseAt(phase: CircuitPhase, nowMs: number): CircuitPhase {
  if (phase.state !== 'open' || nowMs < phase.untilMs) return phase;
  return { state: 'half-open', generation: phase.generation + 1, probesOut: 0, probesGood: 0 };
}

/** Returns the phase after admitting a call, or null to reject the call. `phase` must be current (see `phaseAt`). */
export function admitted(phase: CircuitPhase, policy: CircuitPolicy): CircuitPhase | null {
  if (phase.state === 'closed') return phase;
  if (phase.state === 'open' || phase.probesOut + phase.probesGood >= policy.probeCount) return null;
  return { ...phase, probesOut: phase.probesOut + 1 };
}

/**
 * Returns the phase after a call has ended.
 * @param generation the generation of the phase that admitted the call
 * @param tripped whether the window has reached a threshold
 */
export function settled(
  phase: CircuitPhase,
  generation: number,
  evidence: Evidence,
  tripped: boolean,
  nowMs: number,
  policy: CircuitPolicy,
): CircuitPhase {
  if (generation !== phase.generation || phase.state === 'open') return phase;
  if (phase.state === 'closed') return evidence === 'bad' && tripped ? opened(phase, nowMs, policy) : phase;
  if (evidence === 'bad') return opened(phase, nowMs, policy);
  const probesGood = phase.probesGood + (evidence === 'good' ? 1 : 0);
  if (probesGood === policy.probeCount) return { state: 'closed', generation: phase.generation + 1 };
  return { ...phase, probesOut: phase.probesOut - 1, probesGood };
}

function opened(phase: CircuitPhase, nowMs: number, policy: CircuitPolicy): CircuitPhase {
  return { state: 'open', generation: phase.generation + 1, untilMs: nowMs + policy.openMs };
}
