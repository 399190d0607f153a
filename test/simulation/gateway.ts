/** A gateway of a simulated cluster: the production store client of one zone, over the simulated network. */
import { NEVER } from 'rxjs';
import { PATTERNS, zoneId } from '@app/contracts';
import { CircuitRegistry, ownCircuit, storeRead, storeWrite } from '@app/circuit';
import { defaultListStorePolicy, ReplicatedListStore } from '@app/store-client';
import type { TestCluster } from '@app/store/testing';
import type { SeededRandom } from '@app/time';

export interface Gateway {
  readonly name: string;
  readonly zone: string;
  readonly store: ReplicatedListStore;
}

/** The trace id of a write whose COMMITs never reach the store. */
export const LOSES_COMMITS = 'loses-commits';

/** The caller must stop its store: until then it keeps polling the ring. */
export function gatewayIn(zone: string, { clock, network, nodes }: TestCluster, random: SeededRandom): Gateway {
  const name = `gateway-${zone}`;
  network.up(name, () => NEVER);
  const store = new ReplicatedListStore({
    seeds: nodes.map((host) => ({ host, port: 1 })),
    nodeName: name,
    zone: zoneId(`zone-${zone}`),
    transport: {
      call: (to, pattern, payload, context) =>
        pattern === PATTERNS.commit && context.traceId === LOSES_COMMITS
          ? NEVER
          : network.call(name, to.host, pattern, payload, context),
      isDown: (to) => !network.isUp(to.host),
    },
    circuits: new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, (circuit, policy) =>
      ownCircuit(circuit, policy, clock),
    ),
    clock,
    random,
    policy: defaultListStorePolicy,
  });
  store.start();
  return { name, zone, store };
}
