/** The tests of promises.ts with Cassandra. Its commit log is durable, as the manual requires. They start a node six times. */
import { connectCassandraStore } from '@app/cassandra-store';
import { whenReady } from '@app/store-client';
import { describe } from 'vitest';
import { openCqlSession } from '../../../libs/engines/cassandra-driver/driver.js';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../../support/cassandra.js';
import { eventually } from '../../support/local-cluster.js';
import { type Engine, testPromises, untilReadable } from './promises.js';

async function cassandra(): Promise<Engine> {
  const settings = {
    // As for a node that is away for longer than max_hint_window: 3 hours.
    hinted_handoff_enabled: false,
    // As in cassandra_latest.yaml, the settings for new clusters.
    commitlog_disk_access_mode: 'auto',
  };
  const nodes = await runCassandra({ nodeCount: 3, settings });
  const session = await openCqlSession({ contactPoints: nodes.contactPoints, datacenter: DATACENTER, rack: 'zone-a' });
  const connection = connectCassandraStore({
    open: async () => session,
    contactPoints: nodes.contactPoints,
    datacenter: DATACENTER,
    rack: 'zone-a',
    keyspace: 'triptych',
    replicationFactor: 3,
    createsSchema: true,
  });
  await whenReady(connection, 180_000).catch(async (error: unknown) => {
    connection.close();
    await nodes.end();
    throw error;
  });
  const numbers = { last: [2], others: [0, 1] };
  return {
    store: connection.store,
    kill: (which) => (which === 'all' ? nodes.kill() : nodes.stop(2)),
    start: async (which) => {
      await nodes.start(...numbers[which]);
      await untilReadable(connection.store, which);
    },
    forgetRemovals: async () => {
      const ask = (query: string) =>
        session.execute({ query, parameters: [] }, { consistency: 'LOCAL_QUORUM', timeoutMs: 30_000 });
      // As if ten days had passed, the default. Cassandra counts whole seconds.
      await ask('ALTER TABLE triptych.favorites WITH gc_grace_seconds = 1');
      const secondsAtNode = async (): Promise<number> =>
        Math.floor(Number((await ask('SELECT toUnixTimestamp(now()) AS now FROM system.local')).rows[0]!['now']) / 1_000);
      const removedBefore = await secondsAtNode();
      await eventually(async () => (await secondsAtNode()) > removedBefore + 1, 30_000, 'the tombstones have expired');
    },
    end: async () => {
      connection.close();
      await nodes.end();
    },
  };
}

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('with Cassandra', () => {
  testPromises(cassandra, true);
});
