/** Simulates seeds with one faulty zone until an abandoned write undoes a later one. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { ABANDONED, simulate } from '../store/simulation.js';

it('no seed has a late write', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= 40; seed++) {
    const late = simulate(seed, ABANDONED).violations.filter(({ rule }) => rule === 'late-write');
    expect(late, `seed ${seed}`).toEqual([]);
  }
});
