import { describe, expect, it } from 'vitest';
import { expectCleanSeeds } from './clean-seeds.js';
import { ORDINARY } from './habits.js';
import { PAST_SEEDS } from './past-seeds.js';
import { simulate } from './simulation.js';

describe('simulated clusters', () => {
  it('run the same way for the same seed, and differently for another', { timeout: 120_000 }, () => {
    const { traceHash, coverage, history } = simulate(4);
    expect(simulate(4)).toMatchObject({ traceHash, coverage, history });
    expect(simulate(5).traceHash).not.toBe(traceHash);
  });

  it.each(PAST_SEEDS)('pass with seed $seed, which once failed: $found', { timeout: 120_000 }, ({ seed, isErratic }) => {
    expect(simulate(seed, isErratic ? {} : { habits: ORDINARY }).violations).toEqual([]);
  });

  it('keep their promises over 120 seeds, with every fault met', { timeout: 600_000 }, () => expectCleanSeeds(1, 120));
});
