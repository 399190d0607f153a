/** Simulates seeds with limited lists until one has a violation. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { LIMITS, simulate } from '../store/simulation.js';

it('no seed with limits has a violation', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 10; seed++) expect(simulate(seed, LIMITS).violations, `seed ${seed}`).toEqual([]);
});
