import type { GatewayReport } from '@app/admin-api';
import type { CacheState } from '@app/cache';
import { expect, it } from 'vitest';
import type { ClusterRecord } from '../cluster-file.js';
import { cacheLines, cacheStatusOf } from './cache-status.js';
import type { Survey } from './survey.js';

type Zone = CacheState['zones'][number];

const node = (address: string, circuit: Zone['nodes'][number]['circuit'] = 'closed'): Zone['nodes'][number] => ({
  address,
  circuit,
  failures: 1,
  lastFailure: 'timed out',
});
const zone = (name: string, hits: number, misses: number, more: Partial<Zone> = {}): Zone => ({
  zone: name,
  isWriteOnly: false,
  hits: 5_000,
  misses: 5_000,
  recent: { hits, misses },
  nodes: [node(`${name}:1`)],
  ...more,
});

/** @param reports the report of each zone's gateway */
function surveyOf(reports: Readonly<Record<string, GatewayReport>>): Survey {
  const processes = Object.keys(reports).map((name) => ({ name: `gateway-${name}`, role: 'gateway', zone: name }));
  const gateways = new Map(Object.entries(reports).map(([name, report]) => [`gateway-${name}`, report]));
  return { record: { processes } as unknown as ClusterRecord, stores: new Map(), gateways };
}

it('has nothing to report without cache nodes, or from older gateways', () =>
  expect(cacheStatusOf(surveyOf({ a: { cache: null }, b: {} }))).toBeNull());

it('adds up the recent lookups of all gateways, and names the gateways that cannot use a node', () => {
  const warming = (hits: number, misses: number, circuit: 'closed' | 'half-open'): Zone =>
    zone('b', hits, misses, { isWriteOnly: true, nodes: [node('b:1'), node('b:2', circuit)] });
  const { zones } = cacheStatusOf(
    surveyOf({
      b: { cache: { zones: [warming(1, 3, 'closed'), zone('c', 0, 0), zone('a', 7, 3)], writeOnly: ['b', 'e'], apps: [] } },
      a: { cache: { zones: [zone('a', 90, 0), warming(0, 0, 'half-open'), zone('c', 0, 0)], writeOnly: ['b'], apps: [] } },
      d: { cache: null },
    }),
  )!;
  expect(zones.flatMap(cacheLines)).toEqual([
    'cache in a: hit rate 97.0% in 100 recent lookups, 1 of 1 node up',
    'cache in b: write-only, hit rate 25.0% in 4 recent lookups, 1 of 2 nodes up',
    '  b:2 is down for gateway-a: timed out',
    'cache in c: no recent lookups, 1 of 1 node up',
    'cache in d: no nodes, so the gateways there read from other zones',
    'cache in e: write-only, but no nodes; check the name in cache-write-only',
  ]);
  expect(zones[1]).toEqual({
    zone: 'b',
    isWriteOnly: true,
    lookups: 4,
    hitRate: 0.25,
    nodes: [
      { address: 'b:1', downFor: [], failure: null },
      { address: 'b:2', downFor: ['gateway-a'], failure: 'timed out' },
    ],
  });
});
