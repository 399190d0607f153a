/** Simulates seeds with one faulty zone until an abandoned conditional write undoes a later write. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { ABANDONED_CONDITIONS, simulate } from '../store/simulation.js';

it('no seed has a late conditional write', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 40; seed++) {
    const late = simulate(seed, ABANDONED_CONDITIONS).violations.filter(({ rule }) => rule === 'late-write');
    expect(late, `seed ${seed}`).toEqual([]);
  }
});
