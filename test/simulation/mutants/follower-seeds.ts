/** Simulates seeds with followers until one has a violation. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { FOLLOWERS, simulate } from '../store/simulation.js';

it('no seed with followers has a violation', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 12; seed++) expect(simulate(seed, FOLLOWERS).violations, `seed ${seed}`).toEqual([]);
});
