/** Simulates seeds with conditional writes until one is not linearizable. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { CONDITIONS, simulate } from '../store/simulation.js';

it('every seed with conditional writes is linearizable', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 30; seed++)
    expect(
      simulate(seed, CONDITIONS).violations.find(({ rule }) => rule === 'not-linearizable'),
      `seed ${seed}`,
    ).toBeUndefined();
});
