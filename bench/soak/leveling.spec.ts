import { expect, it } from 'vitest';
import { isCollectedAfter, type Levels, quarterMedians, stillGrowing, type Trend, trendsOf } from './leveling.js';
import type { LiveMemory } from './live-memory.js';

const MINUTES = 120;
const LEVEL = { heapMb: 75, nativeMb: 75, externalMb: 10, descriptors: 100, diskPerFavorite: 300, p99Ms: 10 };
type Change = (minute: number) => Partial<Omit<Levels, 'live'> & LiveMemory>;

const trendsWith = (change: Change, isMeasured = isCollectedAfter): Trend[] =>
  trendsOf(
    Array.from({ length: MINUTES }, (_, minute) => {
      const level = { ...LEVEL, ...change(minute) };
      return { ...level, live: isMeasured(minute, MINUTES) ? level : null };
    }),
  );
const growingIn = (change: Change): string[] => stillGrowing(trendsWith(change));
const collections = (count: number): number[] => [...Array(count).keys()].filter((window) => isCollectedAfter(window, count));

it.each<[string, Change]>([
  ['live heap', (minute) => ({ heapMb: 75 + minute / 7 })],
  ['native memory', (minute) => ({ nativeMb: 75 + minute / 7 })],
  ['file descriptors', (minute) => ({ descriptors: 100 + (minute >> 2) })],
  ['disk per favorite', (minute) => ({ diskPerFavorite: 300 + minute })],
  ['p99', (minute) => ({ p99Ms: minute < 100 ? 10 : 20 })],
])('growth of %s is reported', (what, change) => {
  expect(growingIn(change)).toEqual([what]);
});

it.each<[string, Change]>([
  ['a warm-up', (minute) => ({ heapMb: 25 + 2 * Math.min(minute, 25) })],
  ['a burst in the last quarter', (minute) => ({ nativeMb: minute === 105 ? 400 : 75 })],
  ['faults in the second half', (minute) => ({ p99Ms: minute > 60 && minute % 4 === 3 ? 2_000 : 10 })],
])('%s is not growth', (_, change) => {
  expect(growingIn(change)).toEqual([]);
});

it.each([
  ['a burst in the second quarter', 41, 400],
  ['a dip in the last quarter', 101, 0],
])('%s does not hide a leak', (_, oddMinute, oddMb) => {
  expect(collections(MINUTES)).toContain(oddMinute);
  expect(growingIn((minute) => ({ heapMb: minute === oddMinute ? oddMb : 75 + minute / 6 }))).toEqual(['live heap']);
});

it('the window after a forced collection does not count toward the p99', () => {
  const trends = trendsWith((minute) => ({ p99Ms: isCollectedAfter(minute - 1, MINUTES) ? 2_000 : minute % 2 }));
  expect(trends.find(({ what }) => what === 'p99')!.medians).toEqual([1, 1, 1, 1]);
});

it('a run of any length has three collections in each quarter, and none for most of the quarter', () => {
  for (let count = 24; count <= 600; count++) {
    const windows = collections(count);
    expect(windows).toHaveLength(12);
    expect(quarterMedians(Array.from({ length: count }, (_, at) => (windows.includes(at) ? 1 : null)))).toEqual([1, 1, 1, 1]);
    expect(windows[3]! - windows[2]!).toBeGreaterThan(count / 8);
  }
});

it('a measurement that could not be taken does not count as level', () => {
  expect(growingIn(() => ({ descriptors: 0 }))).toEqual(['file descriptors']);
  const trends = trendsWith(
    () => ({}),
    (minute, count) => minute !== 105 && isCollectedAfter(minute, count),
  );
  expect(trends.filter(({ growth }) => growth === null).map(({ what }) => what)).toEqual(['live heap', 'native memory']);
});

it('a quarter with fewer than three values has no median', () => {
  expect(quarterMedians([1, 2, 3, 4, null, 6, 7, 8, 9, 10, 11, 12])).toEqual([2, null, 8, 11]);
});
