/** Connects a ListStore to a cluster over the wire protocol. Uses the real clock, randomness and network by default. */
import { TriptychError, type NodeId, type ZoneId } from '@app/contracts';
import { type CircuitMaker, circuitMakerFor, CircuitRegistry, type CircuitStatistics, storeRead, storeWrite } from '@app/circuit';
import { processIdentity, type TableSchema } from '@app/store';
import { type Clock, type Random, systemClock, systemRandom } from '@app/time';
import { type CallAccount, type ConnectionEvent, type LinkFaults, tcpNetwork, type WireNetwork, type WireState } from '@app/wire';
import type { ListStore, TableScan } from '@app/list-store';
import { defaultListStorePolicy, type ListStorePolicy } from '../list-store-policy.js';
import type { AttemptStats } from '../replica-calls.js';
import { ReplicatedListStore } from '../replicated-list-store.js';
import type { NodeAddress } from '../store-transport.js';
import { DirectStoreTransport, type LocalNode } from './direct-store-transport.js';
import { WireStoreTransport } from './wire-store-transport.js';

/** Tells `connectListStore` which cluster to connect to, through which nodes, and under which name and zone. */
export interface ListStoreConnectionOptions {
  /** Nodes from which to fetch the initial ring: at least one, and preferably one per zone. */
  readonly seeds: readonly NodeAddress[];
  /** Returns the store nodes at their current addresses. The client asks them for the ring if it cannot reach any known member. */
  readonly currentSeeds?: () => readonly NodeAddress[];
  readonly clusterId: string;
  /** The name that this process presents to the nodes. It must be unique in the cluster, including among node names. */
  readonly nodeName: string;
  readonly zone: ZoneId;
  /** Must match the nodes' tables, or they reject the connection. Defaults to the tables of a Triptych cluster. */
  readonly tables?: readonly TableSchema[];
  /** The build that this process runs, as reported to the nodes. */
  readonly release?: string;
  readonly policy?: ListStorePolicy;
  /**
   * Creates the circuits of each node. Default: `opossumCircuit`, or `ownCircuit` if `clock` does not use the system's timers.
   */
  readonly circuitMaker?: CircuitMaker;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly network?: WireNetwork;
  readonly faults?: LinkFaults;
  /** The `server` of a store node in this process. Calls to this node use no connection, unless `faults` is given. */
  readonly localNode?: LocalNode | undefined;
  /** Called when a connection to a node opens, fails or is closed. */
  readonly onConnection?: (event: ConnectionEvent) => void;
}

/** What `connectListStore` returns: the `store`, its readiness and state, and `close`. */
export interface ListStoreConnection {
  readonly store: ListStore & TableScan;
  /** Whether the ring is known and at least one member is not down. */
  ready(): boolean;
  obstacle(): TriptychError | null;
  state(): ListStoreState;
  /** Closes all connections. Calls in flight fail, so drain requests first. */
  close(): void;
}

/** A snapshot of a store connection for monitoring: the epoch of its ring, its nodes, its circuits and its call counts. */
export interface ListStoreState {
  readonly epoch: number | null;
  readonly nodes: readonly NodeState[];
  /** Why the last attempt to fetch the ring failed, or null if it succeeded. */
  readonly ringFailure: string | null;
  readonly attempts: AttemptStats;
  readonly circuits: readonly CircuitStatistics[];
  readonly calls: CallAccount;
}

export interface NodeState {
  readonly node: NodeId;
  readonly zone: ZoneId;
  readonly address: string;
  /** 'idle' until first used, and 'down' from a failure until the connection is re-established. */
  readonly connection: WireState['kind'];
  /** Whether this node recently lost to a hedged request, or is rebuilding. A late node is ranked after the others. */
  readonly late: boolean;
}

export function connectListStore(
  options: ListStoreConnectionOptions,
): ListStoreConnection & { readonly store: Pick<ReplicatedListStore, 'prepare'> } {
  const { seeds, clusterId, nodeName, zone, policy = defaultListStorePolicy } = options;
  const { clock = systemClock, random = systemRandom, network = tcpNetwork(), faults, onConnection } = options;
  const make = options.circuitMaker ?? circuitMakerFor(clock);
  const circuits = new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, make);
  const identity = processIdentity({
    clusterId,
    name: nodeName,
    role: 'gateway',
    tables: options.tables,
    release: options.release,
  });
  const optional = { ...(faults && { faults }), ...(onConnection && { onConnection }) };
  const wire = { identity, network, clock, random, ...optional };
  const transport =
    options.localNode && !faults ? new DirectStoreTransport(wire, options.localNode) : new WireStoreTransport(wire);
  const store = new ReplicatedListStore({
    seeds,
    currentSeeds: options.currentSeeds,
    clusterId,
    nodeName,
    zone,
    transport,
    circuits,
    clock,
    random,
    policy,
    // Close the connections to non-members after every ring response. Seeds that are not members would otherwise stay connected.
    onRing: ({ reply }) => transport.retain(reply.members),
  });
  store.start();

  const members = () => store.ring.ring?.reply.members ?? [];
  const obstacle = (): TriptychError | null => {
    if (store.ring.ring === null) {
      const details = { needed: 1, alive: 0, ringFailure: store.ring.lastFailure };
      return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'the ring has not been fetched from the store yet', details);
    }
    if (!members().every((member) => transport.isDown(member))) return null;
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no store node is reachable', { needed: 1, alive: 0 });
  };
  return {
    store,
    obstacle,
    ready: () => obstacle() === null,
    state: () => ({
      epoch: store.ring.ring?.reply.epoch ?? null,
      nodes: members().map((member) => ({
        node: member.node,
        zone: member.zone,
        address: `${member.host}:${member.port}`,
        connection: transport.stateOf(member),
        late: store.health.late().includes(member.node),
      })),
      ringFailure: store.ring.lastFailure,
      attempts: store.stats(),
      circuits: circuits.all().map((circuit) => circuit.statistics()),
      calls: transport.account(),
    }),
    close: () => {
      store.stop();
      transport.close();
      circuits.stop();
    },
  };
}
