/**
 * The contract that both state machines must satisfy. own-circuit.spec.ts runs it in virtual time, and opossum-circuit.spec.ts
 * with fake timers. All tests are synchronous, because an outcome is recorded before the caller is notified.
 */
import { afterEach, beforeEach, describe } from 'vitest';
import { callClauses } from './call-clauses.js';
import { CircuitScene, type CircuitWorld } from './circuit-scene.js';
import { modelClauses } from './model-clauses.js';
import { stateClauses } from './state-clauses.js';

export function circuitContract(name: string, makeWorld: () => CircuitWorld): void {
  describe(`${name}`, () => {
    const scene = new CircuitScene(makeWorld);
    beforeEach(() => scene.begin());
    afterEach(() => scene.end());
    callClauses(scene);
    stateClauses(scene);
    modelClauses(scene);
  });
}
