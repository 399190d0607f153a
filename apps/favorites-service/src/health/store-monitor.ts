/** Builds the monitor of a store node, which derives readiness, problems and log events from the running node. */
import type { ConnectionLog, HandshakeFailure, LineLog } from '@app/logging';
import { ProcessMonitor, type ProcessProblem } from '@app/metrics';
import type { NodeId } from '@app/contracts';
import type { StoreNodeStats } from '@app/store';
import type { RunningNode } from '@app/store/server';
import type { Clock } from '@app/time';
import { certificateProblem, type Peer, slowdownFor, type TlsNetwork } from '@app/wire';
import { storageStateOf } from './storage-watch.js';
import { storeObservations } from './store-observations.js';
import { diskProblems, lostStoreProblems, purgeProblems, storeProblems } from './store-problems.js';
import { type NodeCondition, notReadyReason } from './store-readiness.js';

export interface StoreMonitorPorts {
  readonly running: RunningNode;
  readonly joinFailure: () => string | null;
  readonly otherProblems: () => ProcessProblem[];
  readonly zone: string;
  /** Null without TLS. */
  readonly network: TlsNetwork | null;
  readonly connections: ConnectionLog;
  readonly log: LineLog;
  readonly clock: Clock;
}

export type StoreMonitor = ProcessMonitor & { condition(): NodeCondition };

export function storeMonitor({
  running,
  joinFailure,
  otherProblems,
  zone,
  network,
  connections,
  log,
  clock,
}: StoreMonitorPorts): StoreMonitor {
  const { node, engine, server } = running;
  const ownCertificateProblem = () => certificateProblem(network?.state() ?? null, server.identity, clock.wallMs());
  let isMembershipConfirmed = false;
  const condition = (): NodeCondition => {
    const stats = node.stats();
    const { epoch, adopted } = stats.membership;
    // Gossip restarts with each epoch. The flag stays true once it is set, so that a new epoch does not make the node unready.
    isMembershipConfirmed ||= adopted.length > 1 || (epoch > 0 && Object.keys(stats.peers).length === 0);
    return {
      self: node.id,
      isDraining: server.draining,
      storage: storageStateOf(engine),
      // If TLS is optional, a bad certificate does not affect readiness by itself. Only failed connections show that peers reject
      // it.
      certificateProblem: network?.state().mode === 'required' ? ownCertificateProblem() : null,
      membership: node.members.membership,
      joinFailure: joinFailure(),
      unavailablePeers: unavailablePeers(stats, server.callers(), connections.handshakeFailures()),
      isMembershipConfirmed,
      isStoreLost: node.isStoreLost,
      directoryStatus: stats.witness.standing,
      waitingSlots: stats.slotSync.waitingSlots,
    };
  };
  const snapshot = () => ({
    stats: node.stats(),
    history: node.members.history,
    connections: connections.connections,
    calls: server.callsByPattern(),
  });
  const problems = () => [
    ...storeProblems({ node: node.id, zone }, node.stats(), ownCertificateProblem()),
    ...lostStoreProblems(node),
    ...diskProblems(running),
    ...purgeProblems(running.purges.state()),
    ...otherProblems(),
  ];
  const observations = () => storeObservations(snapshot());
  const slowdown = (): number => slowdownFor((node.members.membership?.members.length ?? 1) - 1);
  const sources = { notReadyReason: () => notReadyReason(condition()), problems, observations, connections, slowdown };
  return Object.assign(new ProcessMonitor(sources, log, clock), { condition });
}

/**
 * Returns the peers that this node cannot work with. Every member connects to every other member, so a missing incoming
 * connection indicates a wrong address or a firewall.
 */
function unavailablePeers(
  { peers, membership }: StoreNodeStats,
  callers: readonly Peer[],
  failures: readonly HandshakeFailure[],
): Map<NodeId, string> {
  const connected = new Set(callers.filter(({ role }) => role === 'store').map(({ name }) => name));
  const unavailable = new Map<NodeId, string>();
  for (const peer of Object.keys(peers) as NodeId[]) {
    const failure = failures.find((each) => each.peer === peer && each.direction === 'outgoing');
    if (failure !== undefined) unavailable.set(peer, `fails the handshake (${failure.reason})`);
    else if (peers[peer]!.state === 'down') unavailable.set(peer, 'is unreachable');
    else if (membership.gossip.strangers.includes(peer)) unavailable.set(peer, 'has a different member list');
    else if (!connected.has(peer)) unavailable.set(peer, 'has not connected to this node');
  }
  return unavailable;
}
