/** Sample responses to `GET /admin/state`. They are healthy by default. */
import type { ConsoleCircuit, RingMember } from '@app/contracts';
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
