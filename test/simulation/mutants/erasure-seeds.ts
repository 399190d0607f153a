/** Simulates seeds with erasures until one has a violation. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { ERASURES, simulate } from '../store/simulation.js';

it('no seed with erasures has a violation', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 20; seed++) expect(simulate(seed, ERASURES).violations, `seed ${seed}`).toEqual([]);
});
