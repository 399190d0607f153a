/** Simulates maps whose devices lose and retry writes, until the rule in the test's title is broken. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { REGIONS, RETRIES, simulate } from '../store/simulation.js';

it.each([
  ['retry-undid-removal', RETRIES],
  ['update-torn', RETRIES],
  ['removed-came-back', { ...RETRIES, ...REGIONS }],
] as const)('no seed reports %s', { timeout: 30 * 60_000 }, (wanted, options) => {
  for (let seed = 1; seed <= 30; seed += 2)
    expect(
      simulate(seed, options).violations.find(({ rule }) => rule === wanted),
      `seed ${seed}`,
    ).toBeUndefined();
});
