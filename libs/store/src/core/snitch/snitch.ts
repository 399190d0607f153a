/**
 * Orders replicas by distance: the local node, then the local zone, then other zones. Ties follow the row's preference list,
 * which differs for each slot, so the load of a lost zone is spread over the remaining zones by weight.
 */
import type { NodeId, RingMember, ZoneId } from '@app/contracts';

/** The location from which distance is measured. `node` is null for a gateway. */
export interface Vantage {
  readonly node: NodeId | null;
  readonly zone: ZoneId;
}

/** Sorts `replicas`, given in preference list order, by distance. Replicas known to be down come last. */
export function nearestFirst(replicas: readonly RingMember[], from: Vantage, down: ReadonlySet<NodeId>): RingMember[] {
  const rank = ({ node, zone }: RingMember): number =>
    (down.has(node) ? 3 : 0) + (node === from.node ? 0 : zone === from.zone ? 1 : 2);
  return replicas.toSorted((a, b) => rank(a) - rank(b));
}
