/** Simulates seeds with bulk adds until one has a violation. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { MANY_ADDS, simulate } from '../store/simulation.js';

it('no seed with bulk adds has a violation', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 40; seed++) expect(simulate(seed, MANY_ADDS).violations, `seed ${seed}`).toEqual([]);
});
