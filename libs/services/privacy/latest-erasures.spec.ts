import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LatestErasures } from './latest-erasures.js';

it("keeps each user's latest time, as a Map does", async () => {
  // The lists of one owner share a table, which thus grows and has collisions.
  const user = fc.nat(300).map((number) => (number % 3 === 0 ? `user-${number}` : `ann/user-sets.list-${number}`));
  const erasures = fc.array(fc.record({ user, erasedAtMs: fc.maxSafeNat() }), { maxLength: 500, size: 'max' });
  await fc.assert(
    fc.property(erasures, user, (added, asked) => {
      const expected = new Map(added.toSorted((a, b) => a.erasedAtMs - b.erasedAtMs).map((one) => [one.user, one.erasedAtMs]));
      const latest = new LatestErasures(added);
      expect(new Map(Array.from(latest, (one) => [one.user, one.erasedAtMs]))).toEqual(expected);
      expect(Array.from(expected.keys(), (one) => latest.get(one))).toEqual([...expected.values()]);
      expect([latest.size, latest.get(asked)]).toEqual([expected.size, expected.get(asked)]);
    }),
    { seed: 1, numRuns: 20 },
  );
});
