/** GET /admin/state: what a store node is, how it started, what it holds, what it is doing, and the state of its peers. */
import type { AdminRoute } from '@app/admin-api';
import type { ProcessMonitor } from '@app/metrics';
import type { StoreConfiguration } from '@app/environment';
import type { RunningNode } from '@app/store/server';
import type { TlsNetwork } from '@app/wire';

export function adminState(
  configuration: StoreConfiguration,
  release: string | null,
  { node, recovery, restorePoint, engine, server, peerMessages, peerCalls }: RunningNode,
  network: TlsNetwork | null,
  monitor: Pick<ProcessMonitor, 'status'>,
): AdminRoute {
  const { nodeId, zone, region, clusterId, replicationFactor, faults } = configuration;
  return {
    method: 'GET',
    path: 'state',
    handle: () => {
      const { peers, ...store } = node.stats();
      return {
        node: nodeId,
        release,
        zone,
        region,
        clusterId,
        replicationFactor,
        faults: faults ? 'on' : 'off',
        /** Null if it is off. */
        tls: network?.state() ?? null,
        draining: server.draining,
        ...monitor.status(),
        /** How the last run ended, as this one found it. */
        recovery,
        /** Null unless the data directory was restored from a backup. */
        restorePoint,
        storage: { state: engine.state, failure: engine.failure?.message ?? null, durableLsn: engine.durableLsn },
        store,
        wire: {
          connections: server.connections,
          callsInFlight: server.callsInFlight,
          heard: peerMessages(),
          served: server.account(),
          made: peerCalls(),
        },
        /** By peer: up, suspect or down, why and for how long, and how fast it answers reads. */
        peers,
      };
    },
  };
}
