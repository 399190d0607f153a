/**
 * The preference list of a key: first its N replicas, then the nodes that may stand in for them, every node once.
 *
 * It takes the first node met in each zone, then the second in each, and so on, so the copies are spread evenly over the zones. Refused:
 * the N nearest nodes whatever their zone, which can lose rows with one zone.
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.3 and 4.6; Cassandra's NetworkTopologyStrategy does so for racks.
 */

/** @param nearestFirst the nodes in the order in which the key meets them */
export function preferenceList<T>(nearestFirst: readonly T[], zoneOf: (node: T) => unknown): T[] {
  const metByZone = new Map<unknown, number>();
  const rounds: T[][] = [];
  for (const node of nearestFirst) {
    const zone = zoneOf(node);
    const round = metByZone.get(zone) ?? 0;
    metByZone.set(zone, round + 1);
    (rounds[round] ??= []).push(node);
  }
  // Not `flat`, which is slower: every process does this 4,096 times when it starts.
  return new Array<T>().concat(...rounds);
}
