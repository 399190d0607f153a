/**
 * Splits a run into 100 ms windows, which are merged until each has 20 arrivals. Windows that overlap a generator stall are not
 * measured. An operation belongs to the window in which it was due, because that is when the cluster kept it waiting.
 */
import type { Stall } from '../load/stall-detector.js';
import { percentile } from '../load/live-figures.js';
import type { Sample } from '../load/sample.js';

export const WINDOW_MS = 100;
export const LEAST_DUE = 20;

export type Timed = Pick<Sample, 'dueMs' | 'endMs' | 'ok'>;

export interface Window {
  readonly startMs: number;
  readonly endMs: number;
  readonly due: number;
  readonly succeeded: number;
  /** Nearest-rank percentiles of all operations due in the window. A failed operation counts with its time to failure. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly isMeasured: boolean;
}

export interface WindowPolicy {
  readonly originMs: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly stalls: readonly Stall[];
}

export function windowsOf(samples: readonly Timed[], { originMs, fromMs, toMs, stalls }: WindowPolicy): Window[] {
  const first = Math.ceil((fromMs - originMs) / WINDOW_MS - 1e-9);
  const last = Math.floor((toMs - originMs) / WINDOW_MS + 1e-9);
  const cells: Timed[][] = Array.from({ length: Math.max(0, last - first) }, () => []);
  for (const sample of samples) cells[Math.floor((sample.dueMs - originMs) / WINDOW_MS) - first]?.push(sample);
  const windows: Window[] = [];
  let joined: Timed[] = [];
  let startMs = originMs + first * WINDOW_MS;
  for (const [index, cell] of cells.entries()) {
    for (const sample of cell) joined.push(sample);
    if (joined.length < LEAST_DUE) continue;
    const endMs = originMs + (first + index + 1) * WINDOW_MS;
    windows.push(windowOf(joined, startMs, endMs, stalls));
    joined = [];
    startMs = endMs;
  }
  return windows;
}

function windowOf(samples: readonly Timed[], startMs: number, endMs: number, stalls: readonly Stall[]): Window {
  const latencies = samples.map(({ dueMs, endMs: answeredMs }) => answeredMs - dueMs).sort((a, b) => a - b);
  return {
    startMs,
    endMs,
    due: samples.length,
    succeeded: samples.filter(({ ok }) => ok).length,
    p50Ms: percentile(latencies, 50),
    p99Ms: percentile(latencies, 99),
    isMeasured: !stalls.some(({ fromMs, toMs }) => fromMs < endMs && toMs > startMs),
  };
}

/** Returns the highest p99 of the measured windows, or null if there are none. */
export function worstWindowMs(windows: readonly Window[]): number | null {
  const measured = windows.filter(({ isMeasured }) => isMeasured);
  return measured.length === 0 ? null : measured.reduce((worst, { p99Ms }) => Math.max(worst, p99Ms), -Infinity);
}

export const STEADY_WINDOWS = 10;

/** Returns the time from `sinceMs` until ten consecutive windows first meet the limit, or null if they never do. */
export function backWithinMs(windows: readonly Window[], sinceMs: number, limitMs: number): number | null {
  const after = windows.filter(({ endMs, isMeasured }) => endMs > sinceMs && isMeasured);
  for (let index = 0; index + STEADY_WINDOWS <= after.length; index++) {
    const row = after.slice(index, index + STEADY_WINDOWS);
    if (row.every(({ p99Ms, due, succeeded }) => p99Ms <= limitMs && succeeded === due))
      return Math.max(0, row[0]!.startMs - sinceMs);
  }
  return null;
}

/** Returns the fraction of 100 ms windows in the range that overlap a generator stall. */
export function unmeasuredShare(stalls: readonly Stall[], fromMs: number, toMs: number): number {
  const count = Math.floor((toMs - fromMs) / WINDOW_MS);
  let touched = 0;
  for (let index = 0; index < count; index++) {
    const startMs = fromMs + index * WINDOW_MS;
    if (stalls.some((stall) => stall.fromMs < startMs + WINDOW_MS && stall.toMs > startMs)) touched++;
  }
  return count === 0 ? 0 : touched / count;
}
