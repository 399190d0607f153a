import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectCassandraStore } from './connect-cassandra-store.js';
import type { CqlNode, CqlSession } from './cql-session.js';
import { COLUMNS } from './schema.js';

const turns = async (): Promise<void> => {
  for (let at = 0; at < 100; at++) await Promise.resolve();
};

const FOUND_COLUMNS = [
  ...Object.entries(COLUMNS).map(([column_name, type]) => ({ table_name: 'favorites', column_name, type })),
  { table_name: 'decrees', column_name: 'name', type: 'text' },
];

it('creates no keyspace before it knows as many nodes as there are to be copies', async () => {
  const clock = new SimClock();
  const nodes: CqlNode[] = [{ address: '10.0.0.1', rack: 'zone-a', isUp: true }];
  const created: string[] = [];
  const session: CqlSession = {
    execute: async ({ query }, { changesSchema = false }) => {
      if (query.startsWith('CREATE KEYSPACE')) created.push(query);
      expect(changesSchema).toBe(query.startsWith('CREATE'));
      return { rows: [], hasMore: false, coordinator: null, isHedged: false };
    },
    batch: async () => ({ rows: [], hasMore: false, coordinator: null, isHedged: false }),
    nodes: () => nodes,
    close: async () => {},
  };
  const options = {
    contactPoints: [{ host: '10.0.0.1', port: 9042 }],
    datacenter: 'eu',
    rack: 'zone-a',
    keyspace: 'films',
    replicationFactor: 3,
    createsSchema: true,
  };
  const connection = connectCassandraStore({ ...options, open: async () => session, clock, random: new SeededRandom(1) });
  await turns();
  expect(connection.obstacle()).toMatchObject({
    code: 'STORE_QUORUM_UNAVAILABLE',
    message: expect.stringContaining('1 node is known in the data centre eu.'),
    details: { needed: 3, alive: 1 },
  });
  nodes.push({ address: '10.0.0.2', rack: 'zone-b', isUp: true });
  clock.advance(1_000);
  await turns();
  expect(created).toEqual([]);
  nodes.push({ address: '10.0.0.3', rack: 'zone-c', isUp: true });
  clock.advance(1_000);
  await turns();
  expect(created).toEqual([expect.stringContaining("'eu': 3}")]);
  connection.close();
});

it('uses a keyspace with too few copies, and says how to add one', async () => {
  const answers: [from: string, row: Record<string, unknown>[]][] = [
    ['system_schema.columns', FOUND_COLUMNS],
    ['system_schema.keyspaces', [{ replication: { class: 'NetworkTopologyStrategy', eu: '2', us: '3' } }]],
    ['system_schema.tables', [{ gc_grace_seconds: 864_000 }]],
    ['system_views.settings', [{ value: 'group' }]],
  ];
  const session: CqlSession = {
    execute: async ({ query }) => ({
      rows: answers.find(([from]) => query.includes(from))?.[1] ?? [],
      hasMore: false,
      coordinator: null,
      isHedged: false,
    }),
    batch: () => Promise.reject(new Error('nothing is written')),
    nodes: () => [{ address: '10.0.0.1', rack: 'zone-a', isUp: true }],
    close: async () => {},
  };
  const options = {
    contactPoints: [],
    datacenter: 'eu',
    rack: 'zone-a',
    keyspace: 'films',
    createsSchema: false,
    clock: new SimClock(),
    open: async () => session,
  };
  const tables = [{ name: 'favorites', siblings: 'earliest', maxItemsPerRow: 10 }] as const;
  const warnings: string[] = [];
  for (const replicationFactor of [2, 3]) {
    const connection = connectCassandraStore({ ...options, tables, replicationFactor, warn: (text) => warnings.push(text) });
    await turns();
    expect([connection.obstacle(), connection.state().replicationFactor, connection.state().warning]).toEqual([
      null,
      2,
      warnings[0] ?? null,
    ]);
    connection.close();
  }
  expect(warnings).toEqual([expect.stringContaining('has 2 of 3 replicas')]);
  expect(warnings[0]).toContain(
    "ALTER KEYSPACE films WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': '3', 'us': '3'} and then \"nodetool repair --full films\"",
  );
});

const SIMPLE = 'org.apache.cassandra.locator.SimpleStrategy';
const BY_RACK = { class: 'org.apache.cassandra.locator.NetworkTopologyStrategy', eu: '3' };

it.each<[string, Record<string, object | Error>, boolean, RegExp[]]>([
  ['nothing if both keyspaces are spread over racks', { films: BY_RACK, system_auth: BY_RACK }, true, []],
  [
    'the default system_auth',
    { films: BY_RACK, system_auth: { class: SIMPLE, replication_factor: '1' } },
    true,
    [/1 of 3 replicas and uses SimpleStrategy.* \{'class': 'NetworkTopologyStrategy', 'eu': '3'\}.*repair --full system_auth/],
  ],
  [
    'one copy of system_auth',
    { films: BY_RACK, system_auth: { ...BY_RACK, eu: '1', us: '2' } },
    true,
    [/1 of 3 replicas, .*'eu': '3', 'us': '2'/],
  ],
  [
    'SimpleStrategy in both keyspaces',
    { films: { class: SIMPLE, replication_factor: '3' }, system_auth: { class: SIMPLE, replication_factor: '3' } },
    true,
    [/films uses SimpleStrategy/, /system_auth uses SimpleStrategy/],
  ],
  ['nothing without a password', { films: BY_RACK, system_auth: { class: SIMPLE, replication_factor: '1' } }, false, []],
  ['nothing if the role may not look', { films: BY_RACK, system_auth: new Error('Unauthorized') }, true, []],
  ['nothing if system_auth is hidden', { films: BY_RACK }, true, []],
])('starts, and warns about %s', async (_, keyspaces, hasPassword, expected) => {
  const rowsFor = (query: string, replication: object | Error | undefined): Record<string, unknown>[] => {
    if (replication instanceof Error) throw replication;
    if (query.includes('.settings')) return [{ value: 'group' }];
    if (query.includes('.columns')) {
      return FOUND_COLUMNS;
    }
    return query.includes('.keyspaces') && replication !== undefined ? [{ replication }] : [];
  };
  const session: CqlSession = {
    execute: async ({ query, parameters: [name] }) => ({
      rows: rowsFor(query, keyspaces[name as string]),
      hasMore: false,
      coordinator: null,
      isHedged: false,
    }),
    batch: () => Promise.reject(new Error('nothing is written')),
    nodes: () => [{ address: '10.0.0.1', rack: 'zone-a', isUp: true }],
    close: async () => {},
  };
  const warnings: string[] = [];
  const connection = connectCassandraStore({
    ...{ contactPoints: [], datacenter: 'eu', rack: 'zone-a', keyspace: 'films', createsSchema: false, replicationFactor: 3 },
    ...(hasPassword && { credentials: { user: 'films', password: 'secret' } }),
    tables: [{ name: 'favorites', siblings: 'earliest', maxItemsPerRow: 10 }],
    clock: new SimClock(),
    open: async () => session,
    warn: (text) => warnings.push(text),
  });
  await turns();
  expect(connection.obstacle()).toBeNull();
  expect(warnings).toEqual(expected.map((message) => expect.stringMatching(message)));
  expect(connection.state().warning).toBe(warnings.join('\n') || null);
  connection.close();
});

describe('the commit log', () => {
  const UNAUTHORIZED = Object.assign(new Error('no SELECT permission'), { code: 0x2100 });
  const TIMED_OUT = new Error('timed out');

  async function connect(syncs: (string | Error)[], durability?: 'periodic') {
    const rowsFor = (query: string, node: number): Record<string, unknown>[] => {
      if (query.includes('.columns')) return FOUND_COLUMNS;
      if (!query.includes('.settings')) return [{ replication: BY_RACK }];
      if (syncs[node] instanceof Error) throw syncs[node];
      return [{ value: syncs[node] }];
    };
    const session: CqlSession = {
      execute: async ({ query }, { node = '0' }) => ({
        rows: rowsFor(query, Number(node.at(-1))),
        hasMore: false,
        coordinator: null,
        isHedged: false,
      }),
      batch: () => Promise.reject(new Error('nothing is written')),
      nodes: () => syncs.map((_, at) => ({ address: `10.0.0.${at}`, rack: `zone-${at}`, isUp: true })),
      close: async () => {},
    };
    const [clock, warnings] = [new SimClock(), [] as string[]];
    const connection = connectCassandraStore({
      ...{ contactPoints: [], datacenter: 'eu', rack: 'zone-0', keyspace: 'films', createsSchema: false, replicationFactor: 3 },
      ...{ clock, open: async () => session, warn: (text) => warnings.push(text), ...(durability && { durability }) },
      tables: [{ name: 'favorites', siblings: 'earliest', maxItemsPerRow: 10 }],
    });
    onTestFinished(() => connection.close());
    await turns();
    return { connection, warnings, retry: () => (clock.advance(1_000), turns()) };
  }

  it.each<[string | Error, RegExp]>([
    ['periodic', /is periodic on 10.0.0.2, .*commitlog_sync: group.*TRIPTYCH_CASSANDRA_DURABILITY=periodic/],
    [UNAUTHORIZED, /GRANT SELECT ON system_views.settings.*TRIPTYCH_CASSANDRA_DURABILITY=periodic/],
  ])('keeps the store unavailable while one node reports %s', async (sync, remedy) => {
    const syncs = ['group', 'batch', sync];
    const { connection, warnings, retry } = await connect(syncs);
    await retry();
    expect([connection.obstacle()?.message, ...warnings]).toEqual([expect.stringMatching(remedy), expect.stringMatching(remedy)]);
    syncs[2] = 'group';
    await retry();
    expect(connection.ready()).toBe(true);
  });

  it('may be periodic if the operator has chosen that', async () => {
    const { connection } = await connect(['group', 'periodic', UNAUTHORIZED], 'periodic');
    expect([connection.ready(), connection.state().commitLogSync]).toEqual([true, 'periodic']);
  });

  it('must be known for at least one node', async () => {
    expect((await connect([TIMED_OUT, 'group', 'group'])).connection.ready()).toBe(true);
    expect((await connect([TIMED_OUT, TIMED_OUT, TIMED_OUT])).connection.ready()).toBe(false);
  });
});
