import * as fc from 'fast-check';
import { expect, it } from 'vitest';

it('a property makes its number of runs times the factor of the suite', async () => {
  const factor = Number(process.env['TRIPTYCH_PROPERTY_FACTOR'] ?? 1);
  const runsOf = async (parameters?: { numRuns: number }): Promise<number> => {
    let count = 0;
    await fc.assert(
      fc.property(fc.integer(), () => {
        count++;
      }),
      parameters,
    );
    return count;
  };
  expect(await runsOf()).toBe(100 * factor);
  expect(await runsOf({ numRuns: 7 })).toBe(7 * factor);
});
