/** The tests of promises.ts with the built-in engine. */
import { zoneId } from '@app/contracts';
import { connectListStore, whenReady } from '@app/store-client';
import { describe } from 'vitest';
import { localCluster } from '../../support/local-cluster.js';
import { type Engine, testPromises, untilReadable } from './promises.js';

async function triptych(): Promise<Engine> {
  const cluster = await localCluster({ nodesPerZone: 1 });
  const stores = cluster.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds: stores, clusterId: cluster.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
  await whenReady(connection, 180_000);
  const names = { last: ['c1'], others: ['a1', 'b1'], all: ['store'] };
  return {
    store: connection.store,
    kill: async (which) => {
      await cluster.kill(names[which][0]!);
    },
    start: async (which) => {
      await Promise.all(names[which].map((name) => cluster.start(name)));
      await untilReadable(connection.store, which);
    },
    forgetRemovals: async () => {},
    end: async () => {
      connection.close();
      await cluster.end();
    },
  };
}

describe('with the built-in engine', () => {
  testPromises(triptych, false);
});
