/** As a gateway reports it. Bucket i ends at lowestMs * 2 ** (i / perDoubling); empty buckets at the end are left out. */
export interface LatencyCounts {
  readonly lowestMs: number;
  readonly perDoubling: number;
  readonly counts: readonly number[];
}

export function differenceOf(before: LatencyCounts | undefined, after: LatencyCounts): LatencyCounts {
  return { ...after, counts: after.counts.map((count, i) => Math.max(0, count - (before?.counts[i] ?? 0))) };
}

/** The upper end of the bucket that holds the percentile, ms; null if nothing was counted. @param fraction in (0, 1]: 0.99 */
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
