/** Sample responses to `GET /admin/state`. They are healthy by default. */
import type { ConsoleCircuit, RingMember } from '@app/contracts';
import type { PolledGateway, PolledStore } from '../process-states.js';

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
    store: { circuits: Object.entries(circuits).map(([circuit, state]) => ({ circuit, state })) },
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
    storage: { state: 'open' },
    store: {
      damagedRows: 0,
      hints: { waitingCount: hintsWaiting, replayed: 0, targets: {} },
      antiEntropy: { rowsRepaired, agreedAgoMs },
      slotSync: { waitingSlots: 0 },
      membership: { epoch, phase: 'stable', survive: 'zone', members, next: null },
    },
    peers: Object.fromEntries(down.map((node) => [node, { state: 'down' as const }])),
  };
}
