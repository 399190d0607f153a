import { afterEach, describe, expect, it } from 'vitest';
import { SMALL_POLICY, answerOne, begin, failOne, times, type CircuitWorld } from './testing/circuit-scene.js';
import { heapBytes } from './testing/leave-at-random.js';
import { opossumWorld, ownWorld } from './testing/worlds.js';
import type { Circuit } from './circuit.js';

/** The rest of the heap varies by about 500,000 bytes. With this many circuits, that noise is negligible. */
const CIRCUITS = 1_000;
/** The number of circuits that receive more traffic later. */
const BUSY_CIRCUITS = 100;

/** Sends successful, failing and cancelled calls through the circuits while advancing the clock. */
function traffic(world: CircuitWorld, circuits: readonly Circuit[], rounds: number): void {
  times(rounds, () => {
    for (const circuit of circuits) {
      answerOne(circuit);
      failOne(circuit);
      begin(circuit).diary.leave();
    }
    world.advance(7);
  });
}

describe('memory of a circuit', () => {
  let end = () => {};
  afterEach(() => end());

  it.each([
    ['our own', ownWorld, 3_000],
    ['opossum', opossumWorld, 15_000],
  ])('%s: is small, and does not grow with traffic', async (_, makeWorld, bytesAtMost) => {
    const world = makeWorld();
    end = () => world.end();
    traffic(world, [world.circuit(SMALL_POLICY)], 200);
    const empty = await heapBytes();
    const circuits = Array.from({ length: CIRCUITS }, () =>
      world.circuit({ ...SMALL_POLICY, window: { kind: 'count', callCount: 100 } }),
    );
    traffic(world, circuits, 200);
    const early = await heapBytes();
    traffic(world, circuits.slice(0, BUSY_CIRCUITS), 2_000);
    const late = await heapBytes();
    const bytesPerCircuit = (early - empty) / CIRCUITS;
    const growthBytes = late - early;
    if (process.env.TRIPTYCH_PRINT) console.log({ bytesPerCircuit, growthBytes });
    expect(bytesPerCircuit).toBeLessThan(bytesAtMost);
    // Leaking one number per call would add 4,800,000 bytes. The heap itself varies by about 300,000 bytes.
    expect(growthBytes).toBeLessThan(600_000);
    for (const circuit of circuits) circuit.stop();
  });
});
