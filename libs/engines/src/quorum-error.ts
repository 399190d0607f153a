/**
 * Uses the gateway's own connections to decide whether enough of the store is reachable. The result determines readiness, so it
 * errs on the side of serving. The gateway stays ready as long as at least one row may have a quorum, and requests for rows
 * without a quorum fail individually. A connection that is reconnecting counts as down, because its state flaps while its node is
 * down.
 */
import { type NodeId, TriptychError, type ZoneId } from '@app/contracts';

export interface ReachedNode {
  readonly node: NodeId;
  readonly zone: ZoneId;
  /** 'idle' until first connected, then 'up' or 'down'. */
  readonly connection: string;
}

/**
 * Returns an error if no row can have a quorum, and null otherwise.
 * @param members the members of the ring; at least one
 */
export function quorumError(members: readonly ReachedNode[], replicationFactor: number): TriptychError | null {
  const needed = Math.floor(replicationFactor / 2) + 1;
  const up = members.filter(({ connection }) => connection === 'up' || connection === 'idle');
  // A row's replicas are spread over as many zones as possible.
  const alive = zonesOf(members) >= replicationFactor ? zonesOf(up) : up.length;
  if (alive >= needed) return null;
  return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few store nodes can be reached', { needed, alive });
}

const zonesOf = (nodes: readonly ReachedNode[]): number => new Set(nodes.map(({ zone }) => zone)).size;
