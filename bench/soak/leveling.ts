/** Decides whether a series of measurements levels off. */
import { median } from '../report.js';

/** With fewer than three values in a quarter, a single fault would decide its median. */
const FEWEST_VALUES = 12;

type Average = (values: readonly number[]) => number;

/**
 * Returns the mean of the second lowest and second highest values. This is the average for memory, which is a sawtooth: at the default
 * load, full collections are about 13 minutes apart and free about 25% of it. A quarter of the run holds two cycles and part of a third,
 * and that part would move a median by several percent. The extremes are left out, so that one unusual window cannot hide growth.
 */
export const trimmedMidrange: Average = (values) => {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted.at(1)! + sorted.at(-2)!) / 2;
};

/**
 * Returns the average of the last quarter relative to that of the second quarter, or null if the series is too short.
 * The first quarter is skipped, because caches and heaps fill during it. The default average ignores the windows that a fault disturbed.
 */
export function growthOf(values: readonly number[], average: Average = median): number | null {
  if (values.length < FEWEST_VALUES) return null;
  const quarter = Math.floor(values.length / 4);
  return average(values.slice(-quarter)) / average(values.slice(quarter, 2 * quarter));
}

/** The measurements of one window. Process metrics come from the host that is never restarted. */
export interface Levels {
  readonly memoryMb: number;
  readonly descriptors: number;
  readonly diskPerFavorite: number;
  readonly p99Ms: number;
}

export interface Trend {
  readonly what: string;
  readonly growth: number | null;
  readonly atMost: number;
}

export function trendsOf(windows: readonly Levels[]): Trend[] {
  const trend = (what: string, level: keyof Levels, atMost: number, average?: Average): Trend => ({
    what,
    growth: growthOf(
      windows.map((window) => window[level]),
      average,
    ),
    atMost,
  });
  return [
    trend('memory', 'memoryMb', 1.1, trimmedMidrange),
    trend('file descriptors', 'descriptors', 1.1),
    trend('disk per favorite', 'diskPerFavorite', 1.1),
    trend('p99', 'p99Ms', 1.5),
  ];
}

/** Lists each measurement with its growth, or with a dash if the series is too short. */
export const trendsText = (trends: readonly Trend[]): string =>
  trends.map(({ what, growth }) => `${what} ${growth?.toFixed(2) ?? '-'}`).join(', ');

/** Returns the names of the measurements that do not level off. */
export const stillGrowing = (trends: readonly Trend[]): string[] =>
  trends.filter(({ growth, atMost }) => growth !== null && !(growth <= atMost)).map(({ what }) => what);
