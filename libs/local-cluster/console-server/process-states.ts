/** The parts of `GET /admin/state` that the console shows, and pure functions that convert them to the console's state. */
import type { GatewayState, ReportedMembership, ServicesReport, StoreNodeState } from '@app/admin-api';
import { cacheZonesOf } from '@app/cluster-admin';
import type { ConsoleCache, ConsoleCircuit, ConsoleNode, NodeTold, ZoneSample } from '@app/contracts';
import { latestFirst } from '@app/store';
import { differenceOf, percentile } from './latency-percentile.js';

export interface PolledGateway extends Pick<GatewayState, 'requests' | 'latencies' | 'store' | 'cache'> {
  /** From `GET /admin/services`. Absent if that request failed. */
  readonly services?: ServicesReport;
}

export type PolledStore = Pick<StoreNodeState, 'storage' | 'store' | 'peers' | 'notReadyReason'>;
type Traffic = Pick<GatewayState, 'requests' | 'latencies'>;

/** The responses to one poll. Processes that did not respond are omitted. */
export interface ClusterSnapshot {
  /** Wall-clock time, for display. Durations use `monotonicMs`. */
  readonly atMs: number;
  readonly monotonicMs: number;
  readonly gateways: Readonly<Record<string, PolledGateway>>;
  readonly stores: Readonly<Record<string, PolledStore>>;
}

/** Returns what a gateway served between two polls, or null if it restarted in between. */
export function sampleBetween(before: Traffic, after: Traffic, elapsedMs: number, atMs: number): ZoneSample | null {
  const seconds = elapsedMs / 1_000;
  const [answered, answeredBefore] = [total(after.requests.answered), total(before.requests.answered)];
  const requests = answered + after.requests.abandoned - answeredBefore - before.requests.abandoned;
  if (seconds <= 0 || requests < 0 || answered < answeredBefore) return null;
  const errors = failed(after) - failed(before);
  const counts = Object.entries(after.latencies).map(([status, latencies]) => differenceOf(before.latencies[status], latencies));
  return {
    atMs,
    requestsPerSecond: requests / seconds,
    errorsPerSecond: errors / seconds,
    p50Ms: percentile(counts, 0.5),
    p99Ms: percentile(counts, 0.99),
    inFlight: after.requests.inFlight,
  };
}

/** Adds up the requests of several gateways. */
export function combinedTraffic(gateways: readonly Traffic[]): Traffic {
  const sum = (countOf: (requests: Traffic['requests']) => number): number =>
    gateways.reduce((count, { requests }) => count + countOf(requests), 0);
  const answered = sumOf(gateways.map(({ requests }) => requests.answered));
  const latencies = gateways.flatMap((one, i) =>
    Object.entries(one.latencies).map(([status, counts]) => [`${i} ${status}`, counts] as const),
  );
  return {
    requests: { inFlight: sum((one) => one.inFlight), abandoned: sum((one) => one.abandoned), answered },
    latencies: Object.fromEntries(latencies),
  };
}

/** Combines the gateways' reports, because each counts only its own reads. Returns null if no gateway has cache nodes. */
export function cacheSummaryOf(gateways: Readonly<Record<string, Pick<GatewayState, 'cache'>>>): ConsoleCache | null {
  if (!Object.values(gateways).some(({ cache }) => cache)) return null;
  const zones = cacheZonesOf(Object.entries(gateways)).filter(({ nodes }) => nodes.length > 0);
  const reports = Object.values(gateways).flatMap(({ cache }) => cache?.apps ?? []);
  const byApp = [...Map.groupBy(reports, ({ app }) => app)].sort(([one], [other]) => (one < other ? -1 : 1));
  return { zones, apps: byApp.map(([app, views]) => ({ app, reads: sumOf(views.map(({ reads }) => reads)) })) };
}

/** Adds up counters by name. */
function sumOf(counts: readonly object[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const [name, count] of counts.flatMap((each) => Object.entries(each))) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}

const total = (counts: Readonly<Record<string, number>>): number => Object.values(counts).reduce((sum, count) => sum + count, 0);
const failed = ({ requests }: Traffic): number => (requests.answered['5xx'] ?? 0) + requests.abandoned;

export function nodeReport({ storage, store, peers, notReadyReason }: PolledStore): NodeTold {
  const agreed = Object.entries(store.antiEntropy.agreedAgoMs).map(([peer, agoMs]) => ({ peer, agoMs }));
  return {
    isReady: notReadyReason === null,
    storage: storage.state,
    down: Object.entries(peers)
      .flatMap(([node, { state }]) => (state === 'down' ? [node] : []))
      .sort(),
    hintsWaiting: store.hints.waitingCount,
    hintsReplayed: store.hints.replayed,
    rowsRepaired: store.antiEntropy.rowsRepaired,
    damagedRows: store.damagedRows,
    slotsUnsynced: store.slotSync.waitingSlots,
    leastAgreed:
      agreed.toSorted((a, b) => (b.agoMs ?? Infinity) - (a.agoMs ?? Infinity) || (a.peer < b.peer ? -1 : 1))[0] ?? null,
  };
}

export function circuitsOf(gateways: ClusterSnapshot['gateways']): ConsoleCircuit[] {
  return Object.entries(gateways).flatMap(([gateway, { store, services }]) =>
    [...(services?.circuits ?? []), ...store.circuits].map(({ circuit, state }) => ({ gateway, circuit, state })),
  );
}

/** Returns the membership with the highest epoch. */
export function membershipOf(stores: ClusterSnapshot['stores']): ReportedMembership | null {
  return latestFirst(Object.values(stores).map(({ store }) => store.membership))[0] ?? null;
}

export interface ObservedEvent {
  readonly kind: 'circuit' | 'repair' | 'ring';
  readonly zone: string | null;
  readonly text: string;
}

export interface Observed {
  readonly epoch: number | null;
  readonly nodes: readonly ConsoleNode[];
  readonly circuits: readonly ConsoleCircuit[];
}

/** Returns the events between two polls: circuit state changes, hints stored or delivered, repairs, and membership changes. */
export function eventsBetween(before: Observed, after: Observed, zoneOf: (process: string) => string | null): ObservedEvent[] {
  const events: ObservedEvent[] = [];
  for (const gateway of new Set(after.circuits.map((circuit) => circuit.gateway))) {
    for (const state of ['open', 'half-open', 'closed'] as const) {
      const changed = after.circuits.filter(
        (one) => one.gateway === gateway && one.state === state && (stateIn(before, one) ?? 'closed') !== state,
      );
      if (changed.length === 0) continue;
      const names = changed
        .map(({ circuit }) => circuit)
        .sort()
        .join(', ');
      events.push({
        kind: 'circuit',
        zone: zoneOf(gateway),
        text: `${gateway}: ${state} ${changed.length === 1 ? 'circuit' : 'circuits'} ${names}`,
      });
    }
  }
  for (const { node, zone, told } of after.nodes) {
    const earlier = before.nodes.find((one) => one.node === node)?.told;
    if (told === null || !earlier) continue;
    const report = (text: string): void => void events.push({ kind: 'repair', zone, text: `${node} ${text}` });
    if (earlier.hintsWaiting === 0 && told.hintsWaiting > 0) report('stores hints for nodes that are down');
    if (earlier.hintsWaiting > 0 && told.hintsWaiting === 0) report('delivered all its hints');
    const repaired = told.rowsRepaired - earlier.rowsRepaired;
    if (repaired > 0) report(`repaired ${repaired === 1 ? 'a row' : `${repaired} rows`} by anti-entropy`);
  }
  if (before.epoch !== null && after.epoch !== null && after.epoch > before.epoch) {
    events.push({ kind: 'ring', zone: null, text: `membership changed: epoch ${after.epoch}` });
  }
  return events;
}

const stateIn = ({ circuits }: Observed, { gateway, circuit }: ConsoleCircuit): ConsoleCircuit['state'] | undefined =>
  circuits.find((one) => one.gateway === gateway && one.circuit === circuit)?.state;
