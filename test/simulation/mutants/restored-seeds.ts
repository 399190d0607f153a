/** Simulates seeds that end with a restore from a backup. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { simulate } from '../store/simulation.js';
import { SEEDS_AT_MOST } from './mutant.js';

/** Only about one seed in 100 exposes the rarest bug. */
const SEEDS = 3 * SEEDS_AT_MOST;

it('every cluster can be restored from its backup, and keeps its promises', { timeout: 30 * 60_000 }, () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    // Ignore violations before the restore, which would not show that the restore is checked.
    const violation = simulate(seed, { hasBackups: true }).violations.find(({ what }) => /backup/.test(what));
    expect(violation && `seed ${seed}: ${violation.rule}: ${violation.what.split('\n')[0]}`).toBeUndefined();
  }
});
