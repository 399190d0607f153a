import { expect, it } from 'vitest';
import { isInExperiment, placeOf } from './experiment.js';

const USERS = Array.from({ length: 20_000 }, (_, number) => `user-${number}`);
const partOf = (name: string, share: number): Set<string> =>
  new Set(USERS.filter((user) => isInExperiment({ [name]: share }, name, user)));

it.each([0.001, 0.05, 0.5, 0.999])('a share of %d is that share of the users', (share) => {
  const expected = share * USERS.length;
  // Five standard deviations.
  expect(Math.abs(partOf('new-rows', share).size - expected)).toBeLessThan(5 * Math.sqrt(expected * (1 - share)) + 1);
});

it('everybody stays as the share grows, and all take part in the end', () => {
  let before = partOf('new-rows', 0);
  expect(before.size).toBe(0);
  for (const share of [0.01, 0.02, 0.1, 0.33, 0.7, 1]) {
    const now = partOf('new-rows', share);
    expect([...before].filter((user) => !now.has(user))).toEqual([]);
    before = now;
  }
  expect(before.size).toBe(USERS.length);
});

it('two experiments choose independently of each other, even with similar names', () => {
  const [one, other] = [partOf('rows-1', 0.5), partOf('rows-2', 0.5)];
  const both = [...one].filter((user) => other.has(user)).length;
  expect(Math.abs(both - USERS.length / 4)).toBeLessThan(5 * Math.sqrt(USERS.length * 0.25 * 0.75));
});

it('nobody takes part in an experiment that is not named', () => {
  expect(isInExperiment({ rows: 1 }, 'constructor', 'ann')).toBe(false);
});

it('the places never change, or the users of running experiments would', () => {
  expect(['ann', 'bob', 'user-1', 'user-2'].map((user) => placeOf('new-rows', user).toFixed(6))).toEqual([
    '0.712864',
    '0.122961',
    '0.086487',
    '0.363090',
  ]);
});
