/** A gateway of a simulated cluster: the production store client of one zone, over the simulated network. */
import { NEVER } from 'rxjs';
import { PATTERNS, zoneId } from '@app/contracts';
import { CircuitRegistry, ownCircuit, storeRead, storeWrite } from '@app/circuit';
import { defaultListStorePolicy, ReplicatedListStore } from '@app/store-client';
import { ProcessClock, type TestCluster } from '@app/store/testing';
import type { Clock, SeededRandom } from '@app/time';

export interface Gateway {
  readonly name: string;
  readonly zone: string;
  readonly region: string;
  readonly store: ReplicatedListStore;
  /** The timers of this clock wait while the gateway is frozen. */
  readonly clock: Clock;
  readonly isFrozen: boolean;
  freeze(): void;
  resume(): void;
}

/** The trace id of a write whose COMMITs never reach the store. */
export const LOSES_COMMITS = 'loses-commits';
/** The timeout of such a write: long enough for a PREPARE, and too short for a circuit to count the lost COMMIT as a failure. */
export const LOST_COMMIT_TIMEOUT_MS = 50;
/** The range of delays after which such a COMMIT may still arrive. */
export const LATE_COMMIT_MS: readonly [number, number] = [50, 8_000];

/** The caller must stop its store: until then it keeps polling the ring. */
export function gatewayIn(
  zone: string,
  { clock: machineClock, network, nodes, regionName: region }: TestCluster,
  random: SeededRandom,
): Gateway {
  const name = `gateway-${zone}`;
  const clock = new ProcessClock(machineClock);
  let isFrozen = false;
  network.up(name, () => NEVER);
  const store = new ReplicatedListStore({
    seeds: nodes.map((host) => ({ host, port: 1 })),
    nodeName: name,
    zone: zoneId(`zone-${zone}`),
    transport: {
      call: (to, pattern, payload, context) => {
        if ((pattern === PATTERNS.commit || pattern === PATTERNS.commitAll) && context.traceId === LOSES_COMMITS) return NEVER;
        return network.call(name, to.host, pattern, payload, context);
      },
      isDown: (to) => !network.isUp(to.host),
    },
    circuits: new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, (circuit, policy) =>
      ownCircuit(circuit, policy, clock),
    ),
    clock,
    random,
    // Requests must keep reaching a node that is rebuilding, because that is where they could see lost data.
    policy: { ...defaultListStorePolicy, rebuildingForMs: 0 },
  });
  store.start();
  return {
    ...{ name, zone, region, store, clock },
    get isFrozen() {
      return isFrozen;
    },
    freeze: () => {
      isFrozen = true;
      clock.stop();
      network.stop(name);
    },
    resume: () => {
      isFrozen = false;
      clock.goOn();
      network.goOn(name);
    },
  };
}
