/** Simulates seeds with devices that update fields, until the rule in the test's title is broken. Runs only with a planted bug. */
import { expect, it } from 'vitest';
import { FIELDS, simulate } from '../store/simulation.js';

it.each(['update-lost', 'older-update-won', 'field-outlived-item', 'removed-came-back'])(
  'no seed reports %s',
  { timeout: 30 * 60_000 },
  (wanted) => {
    for (let seed = 1; seed <= 30; seed++)
      expect(
        simulate(seed, FIELDS).violations.find(({ rule }) => rule === wanted),
        `seed ${seed}`,
      ).toBeUndefined();
  },
);
