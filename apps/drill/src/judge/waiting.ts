/** How long operations took, and how long nobody was served. Time during which the generator itself stalled is subtracted. */
import { activeMs, type Stall } from '../load/stall-detector.js';
import type { Sample } from '../load/sample.js';

/** Duration of the slowest operation, ms; null without operations. */
export function slowestMs(samples: readonly Sample[], stalls: readonly Stall[]): number | null {
  return samples.length === 0
    ? null
    : samples.reduce((worst, { dueMs, endMs }) => Math.max(worst, activeMs(dueMs, endMs, stalls)), 0);
}

/** The longest time between the first and the last of consecutive failures, ms; null without operations. */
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
