import { simCaches } from '@app/cache/testing';
import { zoneId, nodeId, type ConsoleCircuit, type ConsoleNode } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { gatewayState, storeState } from './testing/sample-states.js';
import {
  cacheSummaryOf,
  circuitsOf,
  combinedTraffic,
  eventsBetween,
  membershipOf,
  nodeReport,
  sampleBetween,
} from './process-states.js';

describe('what a gateway served between two polls', () => {
  const before = gatewayState({ ok: 100, failed: 2, abandoned: 1, latencies: { '2xx': [90, 10], '5xx': [0, 2] } });

  it('is given per second, with errors, abandoned requests, and percentiles of that time alone', () => {
    const after = gatewayState({
      ok: 300,
      failed: 4,
      abandoned: 3,
      inFlight: 7,
      latencies: { '2xx': [90, 208, 2], '5xx': [0, 4] },
    });
    expect(sampleBetween(before, after, 2_000, 55)).toEqual({
      atMs: 55,
      requestsPerSecond: 102,
      errorsPerSecond: 2,
      p50Ms: 2,
      p99Ms: 2,
      inFlight: 7,
    });
  });

  it('is zero without requests, and unknown if the gateway restarted', () => {
    expect(sampleBetween(before, before, 1_000, 1)).toEqual({
      atMs: 1,
      requestsPerSecond: 0,
      errorsPerSecond: 0,
      p50Ms: null,
      p99Ms: null,
      inFlight: 0,
    });
    expect(sampleBetween(before, gatewayState({ ok: 3 }), 1_000, 1)).toBeNull();
  });
});

it('a store node reports its problems and the peers it cannot reach', () => {
  const state = storeState({ down: ['c1'], hintsWaiting: 4, agreedAgoMs: { b1: 2_000, c1: 80_000 } });
  expect(nodeReport(state)).toEqual({
    isReady: true,
    storage: 'open',
    down: ['c1'],
    hintsWaiting: 4,
    hintsReplayed: 0,
    rowsRepaired: 0,
    damagedRows: 0,
    slotsUnsynced: 0,
    leastAgreed: { peer: 'c1', agoMs: 80_000 },
  });
  expect(nodeReport(storeState({ agreedAgoMs: { b1: 90_000, c1: null } })).leastAgreed).toEqual({ peer: 'c1', agoMs: null });
  expect(nodeReport(storeState({})).leastAgreed).toBeNull();
});

it('the members are those of the node with the highest epoch', () => {
  const member = { node: nodeId('a1'), zone: zoneId('zone-a'), region: 'local', host: 'h', port: 1, weight: 1 };
  expect(membershipOf({ a1: storeState({ epoch: 3 }), b1: storeState({ epoch: 4, members: [member] }) })).toMatchObject({
    epoch: 4,
    phase: 'stable',
    survive: 'zone',
    next: null,
    members: [member],
  });
  expect(membershipOf({})).toBeNull();
});

describe('the events between two polls', () => {
  const node = (hintsWaiting: number, rowsRepaired = 0): ConsoleNode => ({
    node: 'a1',
    zone: 'zone-a',
    share: null,
    told: nodeReport(storeState({ hintsWaiting, rowsRepaired })),
  });
  const circuit = (name: string, state: ConsoleCircuit['state']): ConsoleCircuit => ({
    gateway: 'gateway-b',
    circuit: name,
    state,
  });
  const between = (before: { nodes?: ConsoleNode[]; circuits?: ConsoleCircuit[]; epoch?: number }, after: typeof before) =>
    eventsBetween(
      { epoch: 1, nodes: [], circuits: [], ...before },
      { epoch: 1, nodes: [], circuits: [], ...after },
      () => 'zone-b',
    ).map(({ kind, zone, text }) => `${kind} ${zone}: ${text}`);

  it('are one line for all circuits of a gateway that made the same change', () => {
    const closed = circuitsOf({
      'gateway-b': gatewayState({
        circuits: { 'store-read/a1': 'closed', 'store-read/a2': 'closed', 'store-read/c1': 'closed' },
      }),
    });
    const open = [circuit('store-read/a2', 'open'), circuit('store-read/a1', 'open'), circuit('store-read/c1', 'closed')];
    expect(between({ circuits: closed }, { circuits: open })).toEqual([
      'circuit zone-b: gateway-b: open circuits store-read/a1, store-read/a2',
    ]);
    expect(between({ circuits: open }, { circuits: open })).toEqual([]);
    expect(between({ circuits: open }, { circuits: closed })).toEqual([
      'circuit zone-b: gateway-b: closed circuits store-read/a1, store-read/a2',
    ]);
    expect(between({}, { circuits: [circuit('store-write/a1', 'half-open')] })).toEqual([
      'circuit zone-b: gateway-b: half-open circuit store-write/a1',
    ]);
  });

  it('are the first waiting hint, the delivery of the last one, repaired rows, and a membership change', () => {
    expect(between({ nodes: [node(0)] }, { nodes: [node(5)] })).toEqual([
      'repair zone-a: a1 stores hints for nodes that are down',
    ]);
    expect(between({ nodes: [node(5)] }, { nodes: [node(9)] })).toEqual([]);
    expect(between({ nodes: [node(9)] }, { nodes: [node(0)] })).toEqual(['repair zone-a: a1 delivered all its hints']);
    expect(between({ nodes: [node(0, 1)] }, { nodes: [node(0, 2)] })).toEqual([
      'repair zone-a: a1 repaired a row by anti-entropy',
    ]);
    expect(between({}, { epoch: 2 })).toEqual(['ring null: membership changed: epoch 2']);
  });

  it('do not include the figures of a node that answers again', () => {
    expect(between({ nodes: [{ ...node(0), told: null }] }, { nodes: [node(7, 3)] })).toEqual([]);
  });
});

it('adds up the traffic of the gateways in a zone', () => {
  const before = combinedTraffic([gatewayState({ ok: 10 }), gatewayState({ ok: 5, latencies: { '2xx': [5] } })]);
  const after = combinedTraffic([
    gatewayState({ ok: 11, inFlight: 1, latencies: { '2xx': [1] } }),
    gatewayState({ ok: 6, failed: 2, inFlight: 2, latencies: { '2xx': [5, 0, 0, 1] } }),
  ]);
  const sample = sampleBetween(before, after, 1_000, 0)!;
  expect(sample).toMatchObject({ requestsPerSecond: 4, errorsPerSecond: 2, inFlight: 3 });
  expect(sample.p99Ms).toBeGreaterThan(4);
});

it('the cache summary sums the reads of all gateways, and names those that cannot use a node', () => {
  const sim = simCaches();
  const caches = ['a', 'a', 'b'].map((zone) => sim.process(zone, { writeOnly: ['b'] }));
  const apps = caches.map((cache) => cache.app({ name: 'films', ttlMs: 9_000 }));
  apps[0]!.set('k', 1).subscribe();
  apps.forEach((app, at) => app.get(at === 1 ? 'missing' : 'k').subscribe());
  sim.clock.advance(10);
  sim.server('c').kill();
  sim.clock.advance(1);
  const gateways = Object.fromEntries(caches.map((cache, at) => [`g${at}`, { cache: cache.state() }]));
  expect(cacheSummaryOf({ ...gateways, uncached: { cache: null } })).toMatchObject({
    zones: [
      { zone: 'a', isWriteOnly: false, hitRate: 0.5, nodes: [{ address: 'a:1', downFor: [], failure: null }] },
      { zone: 'b', isWriteOnly: true, hitRate: 1 },
      { zone: 'c', nodes: [{ downFor: ['g0', 'g1', 'g2'], failure: 'reset' }] },
    ],
    apps: [{ app: 'films', reads: { hit: 1, fallback: 1, miss: 1, stale: 0 } }],
  });
  expect(cacheSummaryOf({ uncached: { cache: null } })).toBeNull();
});
