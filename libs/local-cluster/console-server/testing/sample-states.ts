/** Sample responses to `GET /admin/state`. They are healthy by default. */
import type { AdminCall, GatewayReport, StoreReport } from '@app/admin-api';
import type { AdminConnection, ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { type ConsoleCircuit, nodeId, type RingMember, zoneId } from '@app/contracts';
import type { PolledGateway, PolledStore } from '../process-states.js';
import { IDLE_STORE } from '../../../../test/support/idle-store.js';

export interface GatewayFigures {
  readonly ok?: number;
  readonly failed?: number;
  readonly abandoned?: number;
  readonly inFlight?: number;
  /** Counts in buckets that end at 1, 2, 4 ms, and so on. */
  readonly latencies?: Readonly<Record<string, readonly number[]>>;
  readonly circuits?: Readonly<Record<string, ConsoleCircuit['state']>>;
}

export function gatewayState({
  ok = 0,
  failed = 0,
  abandoned = 0,
  inFlight = 0,
  latencies = {},
  circuits = {},
}: GatewayFigures = {}): PolledGateway {
  return {
    requests: { inFlight, abandoned, answered: { '2xx': ok, '5xx': failed } },
    latencies: Object.fromEntries(
      Object.entries(latencies).map(([status, counts]) => [status, { lowestMs: 1, perDoubling: 1, counts }]),
    ),
    cache: null,
    store: { nodes: [], circuits: Object.entries(circuits).map(([circuit, state]) => ({ circuit, state })) },
  };
}

export interface StoreFigures {
  readonly down?: readonly string[];
  readonly hintsWaiting?: number;
  readonly rowsRepaired?: number;
  readonly agreedAgoMs?: Readonly<Record<string, number | null>>;
  readonly epoch?: number;
  readonly members?: readonly RingMember[];
}

export function storeState({
  down = [],
  hintsWaiting = 0,
  rowsRepaired = 0,
  agreedAgoMs = {},
  epoch = 1,
  members = [],
}: StoreFigures = {}): PolledStore {
  return {
    notReadyReason: null,
    storage: { state: 'open', failure: null, durableLsn: 0 },
    store: {
      ...IDLE_STORE,
      hints: { ...IDLE_STORE.hints, waitingCount: hintsWaiting },
      antiEntropy: { isReady: true, rowsRepaired, agreedAgoMs },
      membership: { ...IDLE_STORE.membership, epoch, members },
    },
    peers: Object.fromEntries(down.map((node) => [node, { state: 'down' as const }])),
  };
}

const HOSTS = ['a1', 'b1', 'c1'];

/** Three hosts whose admin ports report what a test sets. The zone of a process is the letter in its host's name. */
export class SampleCluster implements AdminConnection {
  processes = HOSTS.flatMap((host) =>
    [host, `gateway-${host}`].map(
      (name) => ({ name, role: name === host ? 'store' : 'gateway', zone: host[0], host, state: 'running' }) as ProcessRecord,
    ),
  );
  /** By process: the fields that differ from a healthy report, or null if it does not respond. */
  reports: Record<string, StoreReport | GatewayReport | null> = {};
  isStopped = false;

  get record(): ClusterRecord {
    return { clusterId: 'films', replicationFactor: 3, processes: this.processes } as unknown as ClusterRecord;
  }

  readonly status = async (): Promise<ClusterRecord> => {
    if (this.isStopped) throw new Error('no store node responds: connection refused');
    return this.record;
  };

  readonly admin = (async ({ name, role }: ProcessRecord, { path }: AdminCall) => {
    if (this.isStopped || this.reports[name] === null || path !== 'state') throw new Error('timed out');
    if (role === 'gateway') return { ...gatewayState(), ...this.reports[name] };
    const members = HOSTS.map((node) => ({
      node: nodeId(node),
      zone: zoneId(node[0]!),
      region: 'r',
      host: node,
      port: 1,
      weight: 1,
    }));
    const peers = Object.fromEntries(HOSTS.map((node) => [node, { state: 'up' }]));
    return { ...storeState({ members }), replicationFactor: 3, peers, ...this.reports[name] };
  }) as AdminConnection['admin'];
}
