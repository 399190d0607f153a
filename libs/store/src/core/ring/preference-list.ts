/**
 * A key's preference list contains every node once: first the N replicas, then the nodes that can stand in for them.
 *
 * The list takes the nearest node of each zone, then the second nearest of each, and so on, which spreads the copies evenly
 * across zones. Taking the N nearest nodes regardless of zone could lose rows when a single zone fails.
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.3 and 4.6; Cassandra's NetworkTopologyStrategy does the same for racks.
 */

/** @param nearestFirst the nodes, ordered by their distance from the key */
export function preferenceList<T>(nearestFirst: readonly T[], zoneOf: (node: T) => unknown): T[] {
  const metByZone = new Map<unknown, number>();
  const rounds: T[][] = [];
  for (const node of nearestFirst) {
    const zone = zoneOf(node);
    const round = metByZone.get(zone) ?? 0;
    metByZone.set(zone, round + 1);
    (rounds[round] ??= []).push(node);
  }
  // `concat` is faster than `flat`, and every process runs this 4,096 times at startup.
  return new Array<T>().concat(...rounds);
}
