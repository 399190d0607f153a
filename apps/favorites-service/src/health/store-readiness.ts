/**
 * Decides whether a store node is fully operational, so that an orchestrator may stop the next node. A node that is not ready may
 * still serve some requests. It must stay reachable, because it becomes ready only by communicating with its peers.
 *
 * A node's readiness never depends on the readiness of another node, and one node that is down does not make the others unready.
 * A cluster can therefore bootstrap or restart as a whole, as long as its nodes are started without waiting for each other.
 */
import type { NodeId } from '@app/contracts';
import { type Membership, replicaSets, ringOf, type StoreNodeStats } from '@app/store';
import type { StorageState } from './storage-watch.js';

export interface NodeCondition {
  readonly self: NodeId;
  readonly isDraining: boolean;
  readonly storage: StorageState;
  /** The reason why peers would reject this node's certificate, or null. */
  readonly certificateProblem: string | null;
  /** Null until the node has learned the membership. */
  readonly membership: Membership | null;
  /** Why this node could not add itself to the members, or null. */
  readonly joinFailure: string | null;
  /** Peers with which this node cannot work, each with the reason. */
  readonly unavailablePeers: ReadonlyMap<NodeId, string>;
  /** Whether a peer has confirmed the membership since this node started. The node may have been removed while it was down. */
  readonly isMembershipConfirmed: boolean;
  readonly isStoreLost: boolean;
  readonly directoryStatus: StoreNodeStats['witness']['standing'];
  readonly waitingSlots: number;
}

/** Returns the first reason why the node is not ready, or null if it is ready. */
export function notReadyReason(node: NodeCondition): string | null {
  const { self, membership, unavailablePeers } = node;
  if (node.isDraining) return 'this node is shutting down';
  if (node.storage !== 'open') return 'this node cannot accept writes: its disk is full or has failed';
  if (node.certificateProblem !== null) return node.certificateProblem;
  if (node.isStoreLost) return 'every replica of some lists was started with an empty store: see docs/operate/recovery.md';
  const everyone = new Set([...(membership?.members ?? []), ...(membership?.next ?? [])].map((member) => member.node));
  if (node.joinFailure !== null && !everyone.has(self)) return `this node cannot join the cluster yet: ${node.joinFailure}`;
  if (membership === null) return 'this node has not joined the cluster, and has not heard from a member';
  if (!everyone.has(self)) {
    return wasMember(self, membership) ? 'this node was removed from the cluster' : 'this node has not joined the cluster';
  }
  const isAlone = everyone.size > 1 && unavailablePeers.size >= everyone.size - 1;
  if ((isAlone && membership.replicationFactor > 1) || !hasQuorums(self, membership, unavailablePeers)) {
    return `this node is cut off from a quorum of replicas: ${describe(unavailablePeers)}`;
  }
  if (node.directoryStatus === 'unknown') {
    const absent = unavailablePeers.size > 0 ? `: ${describe(unavailablePeers)}` : '';
    return `this node is waiting for its peers to confirm its data directory${absent}`;
  }
  if (!node.isMembershipConfirmed) return 'this node is waiting for a peer to confirm that it is still a member';
  if (node.waitingSlots > 0) {
    return `this node still has to sync ${node.waitingSlots} slots of the ring, and does not count in a quorum for them`;
  }
  return null;
}

/**
 * Like `notReadyReason`, but a node stays ready if the lists have lost their quorum, because reads at `one` need it then. While the
 * other replicas accept writes, a read-only node is not ready, so that an orchestrator stops none of them.
 * @param isReadOnly asks a peer; called only if this node is read-only
 */
export async function podNotReadyReason(
  node: NodeCondition,
  isReadOnly: (peer: NodeId) => Promise<boolean>,
): Promise<string | null> {
  const { self, membership, storage } = node;
  const reason = notReadyReason(node);
  if (reason === null || notReadyReason({ ...node, storage: 'open', unavailablePeers: new Map() }) !== null) return reason;
  if (storage === 'open' || membership === null) return null;
  const unwritable = new Map(node.unavailablePeers).set(self, 'is read-only');
  const others = membership.members.map((member) => member.node).filter((peer) => !unwritable.has(peer));
  await Promise.all(others.map(async (peer) => (await isReadOnly(peer)) && unwritable.set(peer, 'is read-only')));
  return hasQuorums(self, membership, unwritable) ? reason : null;
}

/** The history names every node that has been a member. */
const wasMember = (node: NodeId, { history }: Membership): boolean =>
  history.some(({ what, outcome }) => outcome === 'done' && what.split(/,? /).includes(node));

/**
 * Checks that a majority of the replicas is available for each of this node's rows. During a membership change, this must hold
 * for both the old and the new replicas.
 */
function hasQuorums(self: NodeId, membership: Membership, unavailable: ReadonlyMap<NodeId, string>): boolean {
  const { members, next, replicationFactor } = membership;
  if (unavailable.size === 0) return true;
  const rings = (next === null ? [members] : [members, next]).map((set) => {
    const { sets, setOfSlot } = replicaSets(ringOf(set, replicationFactor));
    const verdicts = sets.map(({ nodes }) => ({
      isOwn: nodes.includes(self),
      hasQuorum: 2 * nodes.filter((node) => !unavailable.has(node)).length > nodes.length,
    }));
    return { verdicts, setOfSlot };
  });
  return rings[0]!.setOfSlot.every((_, slot) => {
    const ofSlot = rings.map(({ verdicts, setOfSlot }) => verdicts[setOfSlot[slot]!]!);
    return !ofSlot.some(({ isOwn }) => isOwn) || ofSlot.every(({ hasQuorum }) => hasQuorum);
  });
}

const describe = (peers: ReadonlyMap<NodeId, string>): string =>
  [...peers].map(([peer, reason]) => `${peer} ${reason}`).join(', ');
