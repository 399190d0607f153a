/** Measures operation latency and outage length, excluding any time during which the generator stalled. */
import { activeMs, type Stall } from '../load/stall-detector.js';
import type { Sample } from '../load/sample.js';

/** Returns the duration of the slowest operation, or null if there are no operations. */
export function slowestMs(samples: readonly Sample[], stalls: readonly Stall[]): number | null {
  return samples.length === 0
    ? null
    : samples.reduce((worst, { dueMs, endMs }) => Math.max(worst, activeMs(dueMs, endMs, stalls)), 0);
}

/** Returns the duration of the longest run of consecutive failures, or null if there are no operations. */
export function longestDarkMs(samples: readonly Sample[], stalls: readonly Stall[]): number | null {
  if (samples.length === 0) return null;
  let longestMs = 0;
  let firstFailureMs: number | null = null;
  for (const { dueMs, ok } of samples.toSorted((a, b) => a.dueMs - b.dueMs)) {
    if (ok) firstFailureMs = null;
    else longestMs = Math.max(longestMs, activeMs((firstFailureMs ??= dueMs), dueMs, stalls));
  }
  return longestMs;
}
