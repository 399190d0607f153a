/**
 * Simulates an operator and the control plane. TRIPTYCH_CONTROL_SEEDS=101-200 selects other seeds. The trace of a seed that fails is part
 * of its error.
 */
import { describe, expect, it } from 'vitest';
import { simulateControlPlane } from './simulation.js';

const { TRIPTYCH_CONTROL_SEEDS: chosen, TRIPTYCH_RELEASE_TESTS: isRelease } = process.env;

/** Seeds that have found a fault. */
const PAST_SEEDS = [
  871, // ok-to-stop approved a host with a pending change of workers, although another host had one too
  1169, // ok-to-stop approved a host while an invited host was about to join
  509, // an invited host began to join while another zone was stopped
  43, // an invited host began to join while the workers of another zone were starting
  323, // status --wait ended before a join had ended
  436, // ok-to-stop approved a host that was starting, and another host then began to change its workers
];

function seeds(): number[] {
  const [first = 1, last = first] = (chosen ?? (isRelease === '1' ? '1-500' : '1-4')).split('-').map(Number);
  return [...(chosen === undefined ? PAST_SEEDS : []), ...Array.from({ length: last - first + 1 }, (_, at) => first + at)];
}

describe('an operator who follows the manual', () => {
  it.each(seeds())('keeps a quorum, and finishes every change, with seed %i', async (seed) => {
    const { violation, trace } = await simulateControlPlane(seed);
    expect(violation, trace.join('\n')).toBeNull();
  });

  it('does the same in each run of a seed, and has requests that must succeed', async () => {
    const first = await simulateControlPlane(PAST_SEEDS[1]!);
    expect(await simulateControlPlane(PAST_SEEDS[1]!)).toEqual(first);
    expect(first.judged).toBeGreaterThan(10);
  });
});
