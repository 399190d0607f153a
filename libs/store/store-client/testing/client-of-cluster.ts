/** A client in one zone of a simulated cluster, with the ring already fetched. */
import { CircuitRegistry, ownCircuit, storeRead, storeWrite } from '@app/circuit';
import { zoneId } from '@app/contracts';
import type { TestCluster } from '@app/store/testing';
import { SeededRandom, type SimClock } from '@app/time';
import { defaultListStorePolicy } from '../list-store-policy.js';
import { ReplicatedListStore } from '../replicated-list-store.js';
import { ClusterTransport } from './cluster-transport.js';

export interface ClusterClient {
  readonly store: ReplicatedListStore;
  readonly transport: ClusterTransport;
  readonly clock: SimClock;
}

/** @param transport share one transport between clients so that they agree on which nodes are down */
export function clientOf(cluster: TestCluster, zone = 'zone-a', transport = new ClusterTransport(cluster)): ClusterClient {
  const { clock } = cluster;
  const circuits = new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, (name, policy) =>
    ownCircuit(name, policy, clock),
  );
  const seeds = cluster.ring.members;
  const store = new ReplicatedListStore({
    seeds,
    nodeName: 'gateway',
    zone: zoneId(zone),
    transport,
    circuits,
    clock,
    random: new SeededRandom(3),
    policy: defaultListStorePolicy,
  });
  store.start();
  cluster.advance(10);
  store.stop();
  return { store, transport, clock };
}
