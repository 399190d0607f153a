import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HybridLogicalClock, MAX_PHYSICAL_MS, physicalMs } from './hybrid-logical-clock.js';

const NOW_MS = 1_700_000_000_000;
const jumpingWallMs = fc.integer({ min: NOW_MS - 500, max: NOW_MS + 500 });

describe('a hybrid logical clock', () => {
  it('never repeats a reading or goes back, and follows the wall clock whenever that is ahead', async () => {
    await fc.assert(
      fc.property(fc.array(jumpingWallMs, { maxLength: 50 }), (walls) => {
        const clock = new HybridLogicalClock();
        let last = 0;
        for (const wallMs of walls) {
          const reading = clock.next(wallMs);
          expect(reading).toBeGreaterThan(last);
          expect(physicalMs(reading)).toBe(Math.max(wallMs, physicalMs(last + 1)));
          last = reading;
        }
      }),
    );
  });

  it('dates an operation after all that its replica had heard of, whatever the machines’ clocks say', async () => {
    const step = fc.record({ at: fc.nat(2), skewMs: fc.integer({ min: -30_000, max: 30_000 }), hears: fc.option(fc.nat(99)) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
        const clocks = [0, 1, 2].map(() => new HybridLogicalClock());
        const readings: number[] = [];
        for (const { at, skewMs, hears } of steps) {
          const clock = clocks[at]!;
          const before = clock.last;
          const heard = hears === null ? undefined : readings[hears];
          if (heard !== undefined) expect(clock.observe(heard, NOW_MS + skewMs)).toBe(true);
          const reading = clock.next(NOW_MS + skewMs);
          expect(reading).toBeGreaterThan(Math.max(before, heard ?? 0));
          readings.push(reading);
        }
      }),
    );
  });

  it('carries a full count into the milliseconds', () => {
    const clock = new HybridLogicalClock();
    const first = clock.next(NOW_MS);
    let reading = first;
    for (let i = 0; i < 256; i++) reading = clock.next(NOW_MS);
    expect(reading).toBe(first + 256);
    expect([physicalMs(first), physicalMs(reading)]).toEqual([NOW_MS, NOW_MS + 1]);
  });

  it('does not adopt a reading more than 60 s ahead, and adopts one that is just within', () => {
    const clock = new HybridLogicalClock();
    const mine = clock.next(NOW_MS);
    expect(clock.observe((NOW_MS + 60_001) * 256, NOW_MS)).toBe(false);
    expect(clock.next(NOW_MS)).toBe(mine + 1);
    expect(clock.observe((NOW_MS + 60_000) * 256 + 255, NOW_MS)).toBe(true);
    expect(physicalMs(clock.next(NOW_MS))).toBe(NOW_MS + 60_001);
  });

  it('adopts readings far ahead if most peers have them, because its own wall clock is then behind', () => {
    const clock = new HybridLogicalClock();
    const peers = ['a2', 'b1', 'b2', 'c1', 'c2'];
    const theirs = (count: number): number => (NOW_MS + 300_000) * 256 + count;
    const mine = clock.next(NOW_MS);
    for (let round = 0; round < 3; round++)
      for (const peer of ['c1', 'c2']) expect(clock.observePeer(peer, peers, theirs(round), NOW_MS)).toBe(false);
    expect(clock.observePeer('b1', peers, mine, NOW_MS)).toBe(true); // only zone c is ahead
    expect(clock.next(NOW_MS)).toBe(mine + 1);
    expect(clock.observePeer('b1', peers, theirs(7), NOW_MS)).toBe(true);
    expect(clock.next(NOW_MS)).toBe(theirs(8));
    expect(clock.observePeer('c1', peers, theirs(20), NOW_MS)).toBe(true);
    expect(clock.observePeer('b1', peers, mine, NOW_MS)).toBe(true); // b1 is corrected, so only two peers are ahead
    expect(clock.observePeer('c1', peers, theirs(30), NOW_MS)).toBe(false);
  });

  it('ignores invalid readings', () => {
    const clock = new HybridLogicalClock();
    const mine = clock.next(NOW_MS);
    for (const junk of [Number.NaN, -1, 0.5, Infinity, 2 ** 53]) expect(clock.observe(junk, NOW_MS)).toBe(false);
    expect(clock.last).toBe(mine);
  });

  it('starts above a given reading, and can hold dates until the year 3084', () => {
    expect(new HybridLogicalClock(60_000, 1_000_000).next(0)).toBe(1_000_001);
    expect(new Date(MAX_PHYSICAL_MS).getUTCFullYear()).toBe(3084);
    expect(physicalMs(new HybridLogicalClock().next(MAX_PHYSICAL_MS))).toBe(MAX_PHYSICAL_MS);
    expect(() => new HybridLogicalClock().next(MAX_PHYSICAL_MS + 1)).toThrow('out of range');
    expect(() => new HybridLogicalClock().next(0.5)).toThrow('out of range');
  });
});
