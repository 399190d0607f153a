/**
 * Corrects the order by distance (snitch.ts) with measured latency: a replica that is much slower than another comes after it. The next
 * replica is always the nearest of those that are not much slower than the fastest one left. So replicas of similar speed keep their
 * order, however their figures fluctuate, and even among slow ones the nearest comes first.
 *
 * Each latency is read once, because it may change during sorting (CASSANDRA-9317). A replica without samples keeps its place and is not
 * compared with. No replica is left out: the quorum may need it.
 *
 * Source: Cassandra's DynamicEndpointSnitch, with two changes. An unanswered request counts by its age, not only after its timeout.
 * Scores are never reset, which made Cassandra return to slow replicas every ten minutes (CASSANDRA-14459); instead, replicas that were
 * passed over are probed in the background (dynamic-snitch.ts). Refused: ranking by reported queue lengths (C3, NSDI 2015), which suits
 * equal replicas; here the own zone is preferred.
 */
import type { NodeId } from '@app/contracts';

/** A replica is passed over if it takes more than this many times as long as the fastest one ... */
const BADNESS_FACTOR = 2;
/** ... plus this margin, in ms: a smaller difference is no reason to leave the own zone. */
const BADNESS_MARGIN_MS = 1.5;

/**
 * @param latencyOf in ms; Infinity if the replica does not answer, null if unknown
 * @returns `nearestFirst` itself if no replica is passed over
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

/** Of the replicas from `start` on, the index of the one to ask first. */
function nextFrom(latencies: readonly (number | null)[], start: number): number {
  let fastestMs = Infinity;
  for (let i = start; i < latencies.length; i++) fastestMs = Math.min(fastestMs, latencies[i] ?? Infinity);
  const limitMs = fastestMs * BADNESS_FACTOR + BADNESS_MARGIN_MS;
  for (let i = start; i < latencies.length; i++) if (latencies[i] !== Infinity && (latencies[i] ?? 0) <= limitMs) return i;
  return start;
}
