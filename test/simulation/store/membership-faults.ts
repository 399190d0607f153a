/**
 * Membership changes under load and other faults: a node joins, leaves, is replaced or changes weight. Any running node may
 * receive the request, and the cluster may reject or delay it.
 */
import { nodeId } from '@app/contracts';
import { isMember, isPresent, NOTHING_TO_UNDO, type Fault, type FaultScene } from './fault.js';

const ZONES = ['a', 'b', 'c'];
const MAX_NODES = 8;
const POLL_EVERY_MS = 500;
/** A node that has not left by then keeps running. */
const LEAVE_TIMEOUT_MS = 60_000;

type Change = Parameters<FaultScene['cluster']['beginChange']>[0];

/**
 * Requests a change. A leaving node is discarded once an epoch without it is known. A joining node always keeps running, because
 * a change that timed out can still take effect.
 */
function change(scene: FaultScene, via: string, wanted: Change, leaving: string | null = null): void {
  const { cluster } = scene;
  const { epoch } = cluster.membership;
  cluster.beginChange(wanted, { via });
  if (leaving === null) return;
  const untilMs = cluster.clock.monotonicMs() + LEAVE_TIMEOUT_MS;
  const poll = (): void => {
    if (!isPresent(cluster, leaving) || cluster.clock.monotonicMs() > untilMs) return;
    // The epoch must be higher: the nodes that are up may only know an older one.
    if (cluster.isSettled && cluster.membership.epoch > epoch && !isMember(cluster, leaving)) cluster.discard(leaving);
    else cluster.clock.after(POLL_EVERY_MS, poll);
  };
  cluster.clock.after(POLL_EVERY_MS, poll);
}

function membershipFault(name: string, begin: (scene: FaultScene, victim: string) => boolean): Fault {
  return {
    name,
    lastsMs: [0, 0],
    begin: (scene, victim) =>
      scene.mayChangeMembers() && isMember(scene.cluster, victim) && begin(scene, victim) ? NOTHING_TO_UNDO : null,
  };
}

export const MEMBERSHIP_FAULTS: readonly Fault[] = [
  membershipFault('node joins', (scene, victim) => {
    const { cluster, random } = scene;
    if (cluster.nodes.length >= MAX_NODES) return false;
    const name = cluster.newNode(random.pick(ZONES), random.pick([1, 1, 2]));
    change(scene, victim, { kind: 'join', member: cluster.memberOf(name) });
    return true;
  }),
  membershipFault('node leaves', (scene, victim) => {
    const { cluster, random } = scene;
    // The cluster rejects removing the last node of a zone, so try that only occasionally.
    const others = cluster.membership.members.filter(
      ({ zone }) => cluster.membership.members.filter((member) => member.zone === zone).length > 1,
    );
    if (others.length === 0 && random.fraction() < 0.8) return false;
    const { node } = random.pick(others.length > 0 ? others : cluster.membership.members);
    change(scene, victim, { kind: 'leave', node }, node);
    return true;
  }),
  membershipFault('node replaced', (scene, victim) => {
    const { cluster, random } = scene;
    if (cluster.nodes.length >= MAX_NODES) return false;
    const { node, zone } = random.pick(cluster.membership.members);
    const name = cluster.newNode(zone.slice('zone-'.length));
    change(scene, victim, { kind: 'replace', node: nodeId(node), member: cluster.memberOf(name) }, node);
    return true;
  }),
  membershipFault('weight changed', (scene, victim) => {
    const { node } = scene.random.pick(scene.cluster.membership.members);
    change(scene, victim, { kind: 'weigh', node, weight: scene.random.pick([0.5, 1, 2]) });
    return true;
  }),
];
