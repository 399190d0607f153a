/**
 * Keeps a gateway from connecting until it has its first certificate. A gateway starts with a placeholder certificate. Every
 * peer would reject the placeholder, and both ends would report the failed handshake as a problem. If the first certificate
 * takes too long to arrive, the cluster agent reports a problem.
 */
import type { ClusterAgent } from '@app/cluster-agent';
import type { WireNetwork } from '@app/wire';

/** Until the certificate arrives, each connection fails as if the peer were unreachable, so the client retries as usual. */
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
