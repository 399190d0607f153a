/**
 * Ranks a row's replicas as coordinators: healthy nodes first, then late ones, then unreachable ones. Ties are broken by
 * distance: the client's zone, then its region, then the rest.
 *
 * Unreachable nodes stay in the list, because the client's view may be stale and a failed attempt costs less than a rejected
 * request (scylladb#2014). Replicas at the same distance keep the row's preference order. That order varies by row, so the load
 * of a failed zone is spread over all the other zones (EVCache uses round robin instead).
 */
import type { RingMember, ZoneId } from '@app/contracts';

/**
 * `late`: the node recently lost to a hedged request, or is rebuilding. `avoided`: the node is known to be unreachable, or its
 * circuit is open.
 */
export type NodeStatus = 'good' | 'late' | 'avoided';

const RANK: Record<NodeStatus, number> = { good: 0, late: 1, avoided: 2 };

export interface Place {
  readonly zone: ZoneId;
  readonly region: string | null;
}

/** Sorts members by distance from the client. The result changes only when the ring changes. */
export function nearestFirst(members: readonly RingMember[], client: Place): readonly RingMember[] {
  return members.toSorted((a, b) => distance(client, a) - distance(client, b));
}

/** @param nearest the row's replicas, sorted by distance, with ties in preference order */
export function coordinatorOrder(
  nearest: readonly RingMember[],
  statusOf: (member: RingMember) => NodeStatus,
): readonly RingMember[] {
  for (const member of nearest) if (statusOf(member) !== 'good') return ranked(nearest, statusOf);
  return nearest;
}

function ranked(nearest: readonly RingMember[], statusOf: (member: RingMember) => NodeStatus): readonly RingMember[] {
  return nearest
    .map((member) => ({ member, rank: RANK[statusOf(member)] }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ member }) => member);
}

function distance(client: Place, { zone, region }: RingMember): number {
  if (zone === client.zone) return 0;
  return region === client.region ? 1 : 2;
}
