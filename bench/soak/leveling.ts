/** Decides whether a series of measurements levels off. */
import { median } from '../report.js';
import type { LiveMemory } from './live-memory.js';

/** With fewer values in a quarter, a single fault would decide its median. */
const FEWEST_VALUES = 3;

/** The measurements of one window. Process metrics come from the host that is never restarted. */
export interface Levels {
  /** Null unless a collection was forced after the window. */
  readonly live: LiveMemory | null;
  readonly descriptors: number;
  readonly diskPerFavorite: number;
  readonly p99Ms: number;
}

const startOf = (quarter: number, count: number): number => (quarter * count) >> 2;

/**
 * Returns whether to measure the live memory after a window: three times around the middle of each quarter. For the rest of the
 * quarter, garbage accumulates as in production, so a host whose peak exceeds its memory limit still crashes.
 * @param window 0 <= window < count
 */
export function isCollectedAfter(window: number, count: number): boolean {
  const step = Math.round(count / 32);
  return [0, 1, 2, 3].some((quarter) => [-step, 0, step].includes(window - startOf(quarter + 0.5, count)));
}

/** Returns the median of each quarter, which ignores the windows that a fault disturbed. It is null if there are too few values. */
export const quarterMedians = (values: readonly (number | null)[]): (number | null)[] =>
  [0, 1, 2, 3].map((quarter) => {
    const all = values.slice(startOf(quarter, values.length), startOf(quarter + 1, values.length));
    const measured = all.filter((value) => value !== null);
    return measured.length < FEWEST_VALUES ? null : median(measured);
  });

export interface Trend {
  readonly what: string;
  /** Empty for a count. */
  readonly unit: string;
  readonly medians: readonly (number | null)[];
  /** The last quarter relative to the second. The first quarter is skipped, because caches and heaps fill during it. */
  readonly growth: number | null;
  readonly atMost: number;
}

export function trendsOf(windows: readonly Levels[]): Trend[] {
  const trend = (what: string, unit: string, atMost: number, of: (window: Levels, index: number) => number | null): Trend => {
    const medians = quarterMedians(windows.map(of));
    const [, second = null, , last = null] = medians;
    return { what, unit, medians, growth: second === null || last === null ? null : last / second, atMost };
  };
  return [
    trend('live heap', 'MB', 1.1, ({ live }) => live?.heapMb ?? null),
    trend('native memory', 'MB', 1.1, ({ live }) => live?.nativeMb ?? null),
    trend('file descriptors', '', 1.1, ({ descriptors }) => descriptors),
    trend('disk per favorite', 'bytes', 1.1, ({ diskPerFavorite }) => diskPerFavorite),
    // After a forced collection, the host compiles the code of its requests again.
    trend('p99', 'ms', 1.5, ({ p99Ms }, index) => (windows[index - 1]?.live ? null : p99Ms)),
  ];
}

/** Lists each measurement with its growth, or with a dash if it has too few values. */
export const trendsText = (trends: readonly Trend[]): string =>
  trends.map(({ what, growth }) => `${what} ${growth?.toFixed(2) ?? '-'}`).join(', ');

/** Returns the names of the measurements that do not level off. */
export const stillGrowing = (trends: readonly Trend[]): string[] =>
  trends.filter(({ growth, atMost }) => growth !== null && !(growth <= atMost)).map(({ what }) => what);
