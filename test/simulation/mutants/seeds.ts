/** Simulates seeds until one has a violation. Runs only with a planted bug. */
import { expect, inject, it } from 'vitest';
import { simulate } from '../store/simulation.js';
import { SEEDS_AT_MOST } from './mutant.js';

it('no seed has a violation', { timeout: 30 * 60_000 }, () => {
  const { seeds = SEEDS_AT_MOST, rule: wanted } = inject('seedSearch');
  for (let seed = 1; seed <= seeds; seed++) {
    // A bug may break several rules, and the wanted one need not come first.
    const violation = simulate(seed).violations.find(({ rule }) => wanted === undefined || rule === wanted);
    expect(violation && `seed ${seed}: ${violation.rule}: ${violation.what.split('\n')[0]}`).toBeUndefined();
  }
});
