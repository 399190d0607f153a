/** Simulations in which devices also add many films in one request, under all the usual faults. */
import { expect, it } from 'vitest';
import { simulate } from './simulation.js';

const SEEDS = 40;

it('adding many films in one request gives each the guarantees of a single add', { timeout: 600_000 }, () => {
  const ended: Record<string, number> = {};
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, coverage } = simulate(seed, { addsMany: true, hasBackups: false });
    expect(violations, `seed ${seed}`).toEqual([]);
    for (const outcome of ['acknowledged', 'unknown', 'refused'])
      ended[outcome] = (ended[outcome] ?? 0) + (coverage[`many added: ${outcome}`] ?? 0);
  }
  // Otherwise the seeds have not tested it.
  expect(ended.acknowledged).toBeGreaterThan(20 * SEEDS);
  expect(ended.unknown).toBeGreaterThan(0);
  expect(ended.refused).toBeGreaterThan(0);
});
