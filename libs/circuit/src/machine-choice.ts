/**
 * Chooses the state machine of a circuit. The choice follows from the clock, so production code cannot get the wrong machine by
 * omitting an option. A clock with the system's timers selects opossum. A virtual clock selects the built-in machine, because
 * opossum's timer cannot follow virtual time.
 */
import { type Cancel, type Clock, systemClock } from '@app/time';
import type { ManualCircuit } from './circuit-machine.js';
import type { CircuitMaker } from './circuit-registry.js';
import type { CircuitState, CircuitStatistics } from './circuit.js';
import { opossumCircuitOn, opossumManualCircuit } from './opossum-circuit.js';
import { ownCircuit } from './own-circuit.js';

export const machineFor = (clock: Clock): CircuitStatistics['machine'] => (clock.after === systemClock.after ? 'opossum' : 'own');

/**
 * @param machine overrides the choice. Timeouts and windows always follow `clock`, but opossum measures `openMs` in real time.
 */
export function circuitMakerFor(clock: Clock, machine = machineFor(clock)): CircuitMaker {
  const make = machine === 'own' ? ownCircuit : opossumCircuitOn;
  return (name, policy) => make(name, policy, clock);
}

/** @param onHalfOpen called when the circuit has been open for the time that was passed to `open` */
export function manualCircuit(name: string, clock: Clock, onHalfOpen: () => void): ManualCircuit {
  if (machineFor(clock) === 'opossum') return opossumManualCircuit(name, onHalfOpen);
  let state: CircuitState = 'closed';
  let cancelTimer: Cancel = () => {};
  return {
    state: () => state,
    open(openMs) {
      if (state === 'open') return;
      state = 'open';
      cancelTimer = clock.after(openMs, () => {
        state = 'half-open';
        onHalfOpen();
      });
    },
    close() {
      cancelTimer();
      state = 'closed';
    },
    stop() {
      cancelTimer();
      state = 'open';
    },
  };
}
