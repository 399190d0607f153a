import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fractionBetween } from './fraction-between.js';

/** What a store node of 0.4.0 accepts. */
const VALID = /^[0-9A-Za-z]{0,255}[1-9A-Za-z]$/;

const ending = fc.oneof(
  fc.stringMatching(/^[01yz]{0,4}[1-9A-Za-z]$/),
  fc.stringMatching(/^[01yz]{0,4}X[0-9a-z]{1,8}Y[0-9a-z]{1,8}Z$/),
);
/** Two different positions, in order, that share a prefix of up to `shared` digits. */
const neighbours = (shared: number): fc.Arbitrary<string[]> =>
  fc
    .tuple(fc.nat(shared), fc.uniqueArray(ending, { minLength: 2, maxLength: 2 }))
    .map(([length, endings]) => endings.map((each) => `${'T'.repeat(length)}${each}`).sort());

describe('a position between two others', () => {
  it('is valid and in order, whatever the neighbours record and however long they are', async () => {
    await fc.assert(
      fc.property(neighbours(233), fc.stringMatching(/^[0-9A-Za-z]{0,16}$/), ([low, high], writer) => {
        const position = fractionBetween(low!, high!, writer)!;
        expect(VALID.test(position) && low! < position && position < high!).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it('differs from that of a concurrent writer, and leaves room between the two', async () => {
    const writers = fc.uniqueArray(fc.stringMatching(/^[0-9A-Za-z]{8}$/), { minLength: 2, maxLength: 2 });
    await fc.assert(
      fc.property(neighbours(20), writers, ([low, high], both) => {
        const [first, second] = both.map((writer) => fractionBetween(low!, high!, writer)!).sort() as [string, string];
        const third = fractionBetween(first, second, 'third')!;
        expect(first < third && third < second).toBe(true);
      }),
    );
  });

  it('differs between writers even where their digits no longer fit', () => {
    const positions = Array.from({ length: 100 }, (_, at) =>
      fractionBetween('T', `${'T'.padEnd(247, '0')}1abcdefg2`, `writer${at}`),
    );
    expect(new Set(positions).size).toBe(100);
  });

  it('runs out only after a thousand inserts that each go on a random side of the previous one', async () => {
    await fc.assert(
      fc.property(fc.iterator(fc.noBias(fc.boolean()), { minLength: Infinity }), (sides) => {
        let [low, high, count] = ['T1', 'T2', 0];
        for (const isAbove of sides) {
          const position = fractionBetween(low, high, 'Jk0abcde2');
          if (position === null) break;
          if (!(VALID.test(position) && low < position && position < high)) throw new Error(`${low} < ${position} < ${high}`);
          [low, high] = isAbove ? [position, high] : [low, position];
          count++;
        }
        expect(count).toBeGreaterThan(1_000);
      }),
      { numRuns: 3 },
    );
  });

  it.each([
    ['V', 'V'],
    ['W', 'V'],
    ['V', 'V0'],
    ['~A', '~C'],
    [`${'V'.repeat(255)}1`, `${'V'.repeat(255)}2`],
  ])('does not exist without room (%#)', (low, high) => {
    expect(fractionBetween(low, high, 'w')).toBeNull();
  });
});
