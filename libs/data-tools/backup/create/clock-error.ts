/** Compares this machine's clock with those of the store nodes, because retention deletes by the times of the restore points. */
import type { RingMember } from '@app/contracts';

/** A smaller difference may be the delay of a response. */
const TOLERANCE_MS = 60_000;

/** Of two middle values, returns the earlier time, by which less is deleted. */
const medianOf = (offsets: readonly number[]): number => offsets.toSorted((a, b) => a - b)[(offsets.length - 1) >> 1]!;

/**
 * Returns what to add to this machine's time to get the cluster's, or 0 if they agree. Each zone has one vote.
 * @param offsets how far each node's clock is ahead of this machine's, in ms
 */
export function clockCorrectionMs(members: readonly RingMember[], offsets: ReadonlyMap<string, number>): number {
  const zones = Map.groupBy(
    members.filter(({ node }) => offsets.has(node)),
    ({ zone }) => zone,
  );
  const votes = [...zones.values()].map((nodes) => medianOf(nodes.map(({ node }) => offsets.get(node)!)));
  // Too few nodes to outvote a wrong one never move the time forward.
  const offsetMs = medianOf(votes.length < 2 ? [...votes, 0] : votes);
  return Math.abs(offsetMs) > TOLERANCE_MS ? Math.round(offsetMs) : 0;
}
