import type { StoreNodeStats } from '@app/store';
import { expect, it } from 'vitest';
import { testCluster } from '../../../../libs/store/src/testing/test-cluster.js';
import { storeObservations } from './store-observations.js';

it('dropped hints, failed checkpoints and calls that the store rejects are counted, but not the mistakes of devices', () => {
  const stats = testCluster({ seed: 1, zones: ['a', 'b', 'c'], nodesPerZone: 1 })
    .node('a1')
    .stats();
  const hints = { ...stats.hints, targets: { b1: { ...stats.hints, dropped: 40 } } } as StoreNodeStats['hints'];
  const errors = new Map([
    ['STORE_READ_ONLY', { count: 3, message: 'full' }],
    ['LIST_FULL', { count: 3, message: 'long' }],
  ] as const);
  const observations = storeObservations({
    stats: { ...stats, hints, engine: { ...stats.engine, checkpointFailures: 2 } },
    history: [],
    connections: new Map(),
    calls: new Map([['store.commit', { errors }]]),
  });
  expect(observations.filter((one) => 'total' in one && one.total > 0)).toMatchObject([
    { message: 'hints dropped', total: 40, fields: { peer: 'b1' } },
    { message: 'checkpoint failed', total: 2 },
    { message: 'call rejected', total: 3, fields: { call: 'store.commit', code: 'STORE_READ_ONLY', reason: 'full' } },
  ]);
});
