/** Simulates seeds with batches and clears until one has a violation. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { BATCHES, simulate } from '../store/simulation.js';

it('no seed with batches has a violation', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 40; seed++) expect(simulate(seed, BATCHES).violations, `seed ${seed}`).toEqual([]);
});
