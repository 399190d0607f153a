/**
 * Keeps a gateway from connecting until it has its first certificate. Every peer would reject the placeholder that it starts with,
 * and both ends would report the failed handshake as a problem. The agent reports a wait that lasts too long.
 */
import type { ClusterAgent } from '@app/cluster-agent';
import type { WireNetwork } from '@app/wire';

/** While the agent waits, a connection fails like one to an unreachable peer, so its client retries as usual. */
export function afterFirstCertificate(network: WireNetwork, agent: Pick<ClusterAgent, 'awaitsCertificate'>): WireNetwork {
  return {
    listen: (...args) => network.listen(...args),
    defer: (task) => network.defer(task),
    connect(address, events) {
      if (!agent.awaitsCertificate) return network.connect(address, events);
      network.defer(() => events.closed(new Error('this process is waiting for its first certificate')));
      return { unsentBytes: 0, send() {}, end() {}, destroy() {} };
    },
  };
}
