/** Simulates seeds with devices that place new films, until a position is ignored. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { POSITIONS, simulate } from '../store/simulation.js';

it('no seed ignores a position', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 30; seed++)
    expect(
      simulate(seed, POSITIONS).violations.filter(({ rule }) => rule === 'position-ignored'),
      `seed ${seed}`,
    ).toEqual([]);
});
