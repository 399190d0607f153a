import { expect, it } from 'vitest';
import { growthOf, type Levels, stillGrowing, trendsOf } from './leveling.js';

const LEVEL: Levels = { memoryMb: 150, descriptors: 100, diskPerFavorite: 300, p99Ms: 10 };
const growingIn = (change: (minute: number) => Partial<Levels>): string[] =>
  stillGrowing(trendsOf(Array.from({ length: 120 }, (_, minute) => ({ ...LEVEL, ...change(minute) }))));

it.each<[string, (minute: number) => Partial<Levels>]>([
  ['memory', (minute) => ({ memoryMb: 150 + minute / 3 })],
  ['file descriptors', (minute) => ({ descriptors: 100 + (minute >> 2) })],
  ['disk per favorite', (minute) => ({ diskPerFavorite: 300 + minute })],
  ['p99', (minute) => ({ p99Ms: minute < 100 ? 10 : 20 })],
])('growth of %s is reported', (what, change) => {
  expect(growingIn(change)).toEqual([what]);
});

it.each<[string, (minute: number) => Partial<Levels>]>([
  ['a warm-up', (minute) => ({ memoryMb: 50 + 4 * Math.min(minute, 25) })],
  ['garbage collection', (minute) => ({ memoryMb: 150 + 10 * (minute % 7) })],
  ['faults in the second half', (minute) => ({ p99Ms: minute > 60 && minute % 4 === 3 ? 2_000 : 10 })],
])('%s is not growth', (_, change) => {
  expect(growingIn(change)).toEqual([]);
});

it.each([
  [7, []],
  [13, ['memory']],
])('the verdict on a rise of %i percent does not depend on the phase of garbage collection', (percent, expected) => {
  for (const period of [12, 13, 14])
    for (let phase = 0; phase < period; phase++) {
      // The second quarter has a mean of 270 MB, and the last begins an hour later.
      const levelAt = (minute: number) => 270 * (1 + ((percent / 100) * (minute - 45)) / 60);
      const garbageAt = (minute: number) => 80 * (((minute + phase) % period) / (period - 1) - 0.5);
      expect(growingIn((minute) => ({ memoryMb: levelAt(minute) + garbageAt(minute) }))).toEqual(expected);
    }
});

it.each([
  ['a burst in the second quarter', 45, 400],
  ['a dip in the last quarter', 105, 0],
])('%s does not hide growth of memory', (_, oddMinute, oddMb) => {
  expect(growingIn((minute) => ({ memoryMb: minute === oddMinute ? oddMb : 150 + minute / 3 }))).toEqual(['memory']);
});

it('a measurement that could not be taken does not count as level', () => {
  expect(growingIn(() => ({ memoryMb: 0 }))).toEqual(['memory']);
});

it('a short series is not judged', () => {
  expect(growthOf([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])).toBeNull();
  expect(growthOf([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])).toBe(11 / 5);
});
