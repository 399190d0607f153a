import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ActorId, Dot } from '../causality/dot.js';
import { dotDigits, firstPosition, isLastPosition, lastPosition, positionBetween } from './position.js';

const NOW = 1_700_000_000_000 * 256;
const ACTORS = ['00000000a1b2c3d4', 'ffffffff00000001', '3c91d07e55aa55aa'] as ActorId[];
const dot = (counter: number, actor = 2): Dot => ({ actor: ACTORS[actor]!, counter });
const ascending = (a: string, b: string): number => (a < b ? -1 : 1);

const anyDot = fc.record({
  actor: fc.integer({ min: 0, max: 0xffffffff }).map((bits) => (bits.toString(16).padStart(8, '0') + '00c0ffee') as ActorId),
  counter: fc.oneof(fc.integer({ min: 1, max: 70 }), fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
});

describe('positions', () => {
  it('at the end of a list are the clock and the dot in base 62, for numbers of any size', async () => {
    const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
    const spell = (value: bigint): string => (value < 62n ? '' : spell(value / 62n)) + DIGITS[Number(value % 62n)]!;
    const nearPower = fc
      .tuple(fc.integer({ min: 1, max: 8 }), fc.integer({ min: -1, max: 1 }))
      .map(([power, off]) => 62 ** power + off);
    const anyNumber = fc.oneof(
      fc.maxSafeNat(),
      nearPower,
      fc.nat(200).map((below) => Number.MAX_SAFE_INTEGER - below),
    );
    await fc.assert(
      fc.property(anyNumber, anyNumber, anyDot, (hlc, counter, { actor }) => {
        const count = spell(BigInt(counter));
        const expected = `T${spell(BigInt(hlc)).padStart(9, '0')}${count}${spell(BigInt(`0x${actor.slice(0, 8)}`)).padStart(6, '0')}${count.length}`;
        expect(lastPosition(hlc, { actor, counter })).toBe(expected);
        const others = [expected, `${expected}1`, `H${expected.slice(1)}`, `${expected.slice(0, -1)}z`];
        expect(others.map((position) => isLastPosition(position, hlc, { actor, counter }))).toEqual([true, false, false, false]);
      }),
      { seed: 1, numRuns: 2_000 },
    );
  });

  it('are always in place and never equal, over random and partly concurrent insertions', async () => {
    let inserted = 0;
    let longest = 0;
    await fc.assert(
      fc.property(
        fc.array(fc.record({ at: fc.nat(), writers: fc.constantFrom(1, 1, 2, 3) }), { minLength: 100, maxLength: 200 }),
        (steps) => {
          const list: string[] = [];
          const counters = [0, 0, 0];
          let hlc = NOW;
          for (const { at, writers } of steps) {
            const index = at % (list.length + 1);
            const [a, b] = [list[index - 1] ?? '', list[index] ?? null];
            const added: string[] = [];
            for (let writer = 0; writer < writers; writer++) {
              const position = positionBetween(a, b, (hlc += 300), dot(++counters[writer]!, writer));
              if (position === null || position <= a || (b !== null && position >= b))
                throw new Error(`${a} < ${position} < ${b}`);
              added.push(position);
            }
            list.splice(index, 0, ...added.sort(ascending));
          }
          expect(new Set(list).size).toBe(list.length);
          expect(list).toEqual(list.toSorted(ascending));
          inserted += list.length;
          longest = Math.max(longest, ...list.map((position) => position.length));
        },
      ),
      { numRuns: 300, seed: 7 },
    );
    expect(inserted).toBeGreaterThan(50_000);
    expect(longest).toBeLessThan(40);
  });

  it('keep their length if items are always put first, or always last, with the latest furthest out', () => {
    const heads: string[] = [];
    const tails: string[] = [];
    for (let i = 1; i <= 1000; i++) {
      heads.push(positionBetween('', heads.at(-1) ?? null, NOW + i, dot(i))!);
      tails.push(positionBetween(tails.at(-1) ?? '', null, NOW + i, dot(i))!);
    }
    // The first item has no neighbours, so it gets the position of an appended item.
    const ends = [...heads.slice(1).toReversed(), ...tails];
    expect(ends).toEqual(ends.toSorted(ascending));
    expect(Math.max(...ends.map((position) => position.length))).toBe(19);
    expect(heads.slice(1)).toEqual(heads.slice(1).map((_, i) => firstPosition(NOW + i + 2, dot(i + 2))));
    expect(tails).toEqual(tails.map((_, i) => lastPosition(NOW + i + 1, dot(i + 1))));
  });

  it('leave room for later items at the ends, even beside one dated by a fast clock', () => {
    const AHEAD = NOW + 50_000 * 256;
    let [front, back] = [firstPosition(AHEAD, dot(1)), lastPosition(AHEAD, dot(1))];
    for (let i = 2; i < 500; i++) {
      const [before, after] = [positionBetween('', front, NOW, dot(i))!, positionBetween(back, null, NOW, dot(i))!];
      expect(before < front && after > back).toBe(true);
      [front, back] = [before, after];
    }
    expect([front.length, back.length]).toEqual([19, 19]);
    const LATER = AHEAD + 1000 * 256;
    expect(firstPosition(LATER, dot(501)) < front).toBe(true);
    expect(lastPosition(LATER, dot(501)) > back).toBe(true);
  });

  it('stay short if items are always inserted on the same side of one item', () => {
    for (const side of [0, 1]) {
      const bounds = [lastPosition(NOW, dot(1)), lastPosition(NOW + 1, dot(2))];
      for (let count = 3; count < 2_000; count++) bounds[side] = positionBetween(bounds[0]!, bounds[1]!, NOW, dot(count))!;
      expect([bounds[0]! < bounds[1]!, bounds[side]!.length < 40]).toEqual([true, true]);
    }
  });

  it('leave no room between two equal ones, or beside a foreign one that has none', () => {
    const position = lastPosition(NOW, dot(1));
    expect(positionBetween(position, position, NOW, dot(2))).toBeNull();
    for (const [a, b] of [
      ['a/b', 'a0'],
      ['~A', '~C'],
      ['-A', '-C'],
      ['V', 'V0'],
      ['', '00'],
      ['', 'H00000000000'],
      ['z', null],
      ['Tzzzzzzzzzz', null],
    ] as const) {
      expect(positionBetween(a, b, NOW, dot(2))).toBeNull();
    }
    expect(() => positionBetween('b', 'a', NOW, dot(2))).toThrow('out of order');
  });

  it('end in digits from which the dot can be read back, and never in 0', async () => {
    const read = (position: string): { actor: number; counter: number } => {
      const value = (digits: string): number =>
        digits
          .split('')
          .reduce((sum, digit) => sum * 62 + '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'.indexOf(digit), 0);
      const counterDigits = value(position.at(-1)!);
      return { actor: value(position.slice(-7, -1)), counter: value(position.slice(-7 - counterDigits, -7)) };
    };
    await fc.assert(
      fc.property(anyDot, fc.stringMatching(/^[0-9A-Za-z]{0,20}$/), (one, before) => {
        const digits = dotDigits(one);
        expect(digits.at(-1)).not.toBe('0');
        expect(read(before + digits)).toEqual({ actor: parseInt(one.actor.slice(0, 8), 16), counter: one.counter });
      }),
    );
  });

  it('fit between any two others, however close', async () => {
    const anyPosition = fc
      .tuple(fc.stringMatching(/^[0-9A-Za-z]{0,4}$/), fc.stringMatching(/^(0|z){0,6}$/), anyDot)
      .map(([start, middle, one]) => start + middle + dotDigits(one));
    await fc.assert(
      fc.property(fc.uniqueArray(anyPosition, { minLength: 2, maxLength: 2 }), anyDot, (pair, one) => {
        const [a, b] = pair.toSorted(ascending) as [string, string];
        const position = positionBetween(a, b, NOW, one)!;
        expect(a < position && position < b).toBe(true);
      }),
      { numRuns: 1000 },
    );
  });
});
