/**
 * Adjusts the distance order (snitch.ts) using measured latency, so that a much slower replica is ranked after faster ones. Each
 * step picks the nearest remaining replica that is not much slower than the fastest remaining one. Replicas of similar speed
 * therefore keep their order despite fluctuating measurements, and even among slow replicas the nearest comes first.
 *
 * Each latency is read once, because it may change during sorting (CASSANDRA-9317). A replica without samples keeps its place and
 * is excluded from comparisons. No replica is dropped, because the quorum may need it.
 *
 * Source: Cassandra's DynamicEndpointSnitch, with two changes. An outstanding request counts by its age, even before it times
 * out. Scores are never reset, since resets made Cassandra return to slow replicas every ten minutes (CASSANDRA-14459); demoted
 * replicas are probed in the background instead (dynamic-snitch.ts). Ranking by reported queue length (C3, NSDI 2015) suits
 * interchangeable replicas, whereas this store prefers the local zone.
 */
import type { NodeId } from '@app/contracts';

/** A replica is demoted if its latency exceeds the fastest replica's latency times this factor, plus BADNESS_MARGIN_MS. */
const BADNESS_FACTOR = 2;
/** A smaller latency difference does not justify leaving the local zone. */
const BADNESS_MARGIN_MS = 1.5;

/**
 * @param latencyOf returns the latency in ms, Infinity if the replica is unresponsive, or null if unknown
 * @returns `nearestFirst` itself if no replica is demoted
 */
export function rankByLatency(nearestFirst: readonly NodeId[], latencyOf: (replica: NodeId) => number | null): readonly NodeId[] {
  const latencies = nearestFirst.map((replica) => latencyOf(replica));
  let order: NodeId[] | null = null;
  for (let place = 0; place < latencies.length - 1; place++) {
    const next = nextFrom(latencies, place);
    if (next === place) continue;
    order ??= [...nearestFirst];
    order.splice(place, 0, ...order.splice(next, 1));
    latencies.splice(place, 0, ...latencies.splice(next, 1));
  }
  return order ?? nearestFirst;
}

/** Returns the index of the best replica at or after `start`. */
function nextFrom(latencies: readonly (number | null)[], start: number): number {
  let fastestMs = Infinity;
  for (let i = start; i < latencies.length; i++) fastestMs = Math.min(fastestMs, latencies[i] ?? Infinity);
  const limitMs = fastestMs * BADNESS_FACTOR + BADNESS_MARGIN_MS;
  for (let i = start; i < latencies.length; i++) if (latencies[i] !== Infinity && (latencies[i] ?? 0) <= limitMs) return i;
  return start;
}
