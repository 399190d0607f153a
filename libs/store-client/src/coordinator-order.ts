/**
 * Ranks the replicas of a row as coordinators of a request: healthy nodes before late ones, and unreachable ones last. Equals are ranked
 * by distance: the client's zone, its region, the rest.
 *
 * Unreachable nodes stay in the list, because what the client knows may be out of date, and a failed try costs less than a refusal
 * (scylladb#2014). Between other zones the row's preference order decides. It differs from row to row, which spreads the load of a dead
 * zone over all others (EVCache takes turns instead).
 */
import type { RingMember, ZoneId } from '@app/contracts';

/** `late`: lost a race a moment ago. `avoided`: known to be unreachable, or its circuit is open. */
export type Standing = 'good' | 'late' | 'avoided';

const RANK: Record<Standing, number> = { good: 0, late: 1, avoided: 2 };

export interface Place {
  readonly zone: ZoneId;
  readonly region: string | null;
}

/** Sorted by distance from the client. Does not change while the ring does not. */
export function nearestFirst(members: readonly RingMember[], client: Place): readonly RingMember[] {
  return members.toSorted((a, b) => distance(client, a) - distance(client, b));
}

/** @param nearest replicas of the row, in preference order, then nearest first */
export function coordinatorOrder(
  nearest: readonly RingMember[],
  standingOf: (member: RingMember) => Standing,
): readonly RingMember[] {
  for (const member of nearest) if (standingOf(member) !== 'good') return ranked(nearest, standingOf);
  return nearest;
}

function ranked(nearest: readonly RingMember[], standingOf: (member: RingMember) => Standing): readonly RingMember[] {
  return nearest
    .map((member) => ({ member, rank: RANK[standingOf(member)] }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ member }) => member);
}

function distance(client: Place, { zone, region }: RingMember): number {
  if (zone === client.zone) return 0;
  return region === client.region ? 1 : 2;
}
