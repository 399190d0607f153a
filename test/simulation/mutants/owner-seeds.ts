/** Simulates seeds with an indexed list until an index or a query is wrong. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { OWNERS, simulate } from '../store/simulation.js';

it('every index matches its rows, and every query lists all owners', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 20; seed++)
    expect(
      simulate(seed, OWNERS).violations.find(({ rule }) => rule === 'index-differs' || rule === 'owner-missed'),
      `seed ${seed}`,
    ).toBeUndefined();
});
