/**
 * What each engine keeps of its promises when machines fail: the rows of the table in docs/reference/engines.md. Both are three real nodes, in three zones,
 * with the settings that new clusters have.
 */
import { connectCassandraStore } from '@app/cassandra-store';
import { DATACENTER } from '../../libs/local-cluster/src/cassandra/node-settings.js';
import type { CallContext, Operation } from '@app/contracts';
import { zoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { openCqlSession } from '../../libs/engines/cassandra-driver/driver.js';
import { lacks } from '../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../support/cassandra.js';
import { concurrently, eventually, localCluster } from '../support/local-cluster.js';

interface Engine {
  readonly store: ListStore;
  /** Ends the node of the last zone, or all nodes at once by SIGKILL. */
  kill(which: 'last' | 'all'): Promise<void>;
  /** Starts the last node, or after the death of all the other two, which are a quorum. Settles once lists can be read. */
  start(which: 'last' | 'others'): Promise<void>;
  /** Lets time pass for tombstones, where there are any. */
  forgetRemovals(): Promise<void>;
  end(): Promise<void>;
}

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

async function triptych(): Promise<Engine> {
  const cluster = await localCluster({ nodesPerZone: 1 });
  const stores = cluster.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds: stores, clusterId: cluster.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
  await whenReady(connection, 180_000);
  const names = { last: ['c1'], others: ['a1', 'b1'], all: ['store'] };
  return {
    store: connection.store,
    kill: async (which) => void (await cluster.kill(names[which][0]!)),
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

const context = (timeoutMs = 5_000): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + timeoutMs,
  traceId: 'engines',
  priority: 'write',
  principal: { kind: 'service', name: 'test' },
});
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const listOf = (row: string) => ({ table: 'favorites', row }) as const;
const write = (store: ListStore, row: string, item: string, operation: Operation = ADD, level: 'QUORUM' | 'ALL' = 'QUORUM') =>
  lastValueFrom(store.write({ ...listOf(row), item, operation, level }, context()));
const films = async (store: ListStore, row: string, level: 'QUORUM' | 'ALL' = 'QUORUM') =>
  (await lastValueFrom(store.list({ ...listOf(row), limit: 500, level }, context()))).items.map(({ item }) => item);

/** Returns the first result of a call that does not fail. Nodes that have just started can exceed any deadline. */
const patiently = <Result>(call: () => Promise<Result>): Promise<Result> => vi.waitFor(call, 120_000);

async function untilReadable(store: ListStore, started: 'last' | 'others'): Promise<void> {
  await patiently(() => films(store, 'nobody', started === 'last' ? 'ALL' : 'QUORUM'));
}

describe.each([
  { name: 'the own engine', open: triptych, isCassandra: false },
  { name: 'Cassandra', open: cassandra, isCassandra: true },
])('with $name', ({ open, isCassandra }) => {
  const isMissing = isCassandra && lacks('cassandra', NO_CASSANDRA);
  let engine: Engine;
  beforeAll(async () => {
    if (!isMissing) engine = await open();
  }, 300_000);
  afterAll(async () => engine?.end());

  it.skipIf(isMissing)('lists are read and written while a zone is dead', async () => {
    // The next test needs the last node to have these films.
    for (const film of ['kept', 'removed']) await patiently(() => write(engine.store, 'ann', film, ADD, 'ALL'));
    await engine.kill('last');
    await patiently(() => write(engine.store, 'ann', 'added'));
    await patiently(() => write(engine.store, 'ann', 'removed', { kind: 'remove' }));
    expect(await patiently(() => films(engine.store, 'ann'))).toEqual(['kept', 'added']);
  });

  it.skipIf(isMissing)(
    `a film that was removed ${isCassandra ? 'comes back' : 'stays away'} when a node returns after the tombstones expired, if there are any`,
    async () => {
      await engine.forgetRemovals();
      await engine.start('last');
      expect((await patiently(() => films(engine.store, 'ann', 'ALL'))).includes('removed')).toBe(isCassandra);
    },
  );

  it.skipIf(isMissing)(
    `${isCassandra ? 'the last adds that were acknowledged are lost' : 'every acknowledged add is kept'} when all nodes are killed at once`,
    async () => {
      const acknowledged: string[] = [];
      const kills: Promise<void>[] = [];
      const names = Array.from({ length: 2_000 }, (_, at) => `film-${at}`);
      await concurrently(names, 16, async (film) => {
        if (kills.length > 0) return;
        await write(engine.store, `user-${film}`, film).then(
          () => acknowledged.push(film),
          () => {},
        );
        if (acknowledged.length >= 400 && kills.length === 0) kills.push(engine.kill('all'));
      });
      await Promise.all(kills);
      await engine.start('others');
      const lost: string[] = [];
      await concurrently(
        acknowledged,
        8,
        async (film) => void ((await patiently(() => films(engine.store, `user-${film}`))).length === 0 && lost.push(film)),
      );
      console.log(
        `${isCassandra ? 'Cassandra' : 'the own engine'}: ${lost.length} of ${acknowledged.length} acknowledged adds lost`,
      );
      expect(lost.length > 0).toBe(isCassandra);
    },
  );
});
