/** Computes percentiles from the latency histograms of gateways. */
import type { LatencyCounts } from '@app/time';

export function differenceOf(before: LatencyCounts | undefined, after: LatencyCounts): LatencyCounts {
  return { ...after, counts: after.counts.map((count, i) => Math.max(0, count - (before?.counts[i] ?? 0))) };
}

/**
 * Returns the upper bound, in ms, of the bucket that contains the percentile, or null if the histograms are empty.
 * @param fraction in (0, 1], for example 0.99
 */
export function percentile(histograms: readonly LatencyCounts[], fraction: number): number | null {
  const counts: number[] = [];
  for (const histogram of histograms) histogram.counts.forEach((count, i) => (counts[i] = (counts[i] ?? 0) + count));
  const rank = Math.ceil(fraction * counts.reduce((sum, count) => sum + (count ?? 0), 0));
  if (rank === 0) return null;
  const { lowestMs, perDoubling } = histograms[0]!;
  let below = 0;
  const bucket = counts.findIndex((count) => (below += count ?? 0) >= rank);
  return lowestMs * 2 ** (bucket / perDoubling);
}
