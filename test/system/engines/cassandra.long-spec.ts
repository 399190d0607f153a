/**
 * One node of a real Cassandra: a cluster of gateways that uses it, and the whole contract of a ListStore. The contract runs in virtual time, which stands
 * still while the server works.
 */
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import {
  contractOverPartitions,
  CqlPartitions,
  CqlDecreeLog,
  createSchema,
  indexStatement,
  PrefixedPartitions,
} from '@app/cassandra-store/testing';
import { connectCassandraStore, type ListTable } from '@app/cassandra-store';
import { type CallContext, DECLARED_LIST_TABLES, STORED_TABLES, type Operation, serviceContext } from '@app/contracts';
import { objectIn, setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { eraseUser } from '@app/privacy';
import { defineList, storedList } from '@app/services';
import { systemClock, systemRandom } from '@app/time';
import { defer, firstValueFrom, lastValueFrom, of } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openCqlSession } from '../../../libs/engines/cassandra-driver/driver.js';
import { cassandraSource } from '../../../libs/data-tools/import/sources/cassandra-source.js';
import { expectRoundTrip } from '../../../libs/data-tools/import/testing/round-trip.js';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { type BlockingSession, blockingSession } from '../../support/blocking-session.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra, type RunningCassandra } from '../../support/cassandra.js';
import { eventually, localCluster } from '../../support/local-cluster.js';
import { NO_PYTHON } from '../../support/python.js';
import { exportedByCqlsh } from './cqlsh-export.js';

const KEYSPACE = 'contract';
/** The oldest version that the docs accept. The tests in test/system/engines run the version of a local cluster. */
const OLDEST_VERSION = '5.0.0';
/** Cassandra's default is 100,000, which would take much longer to reach. */
const TOMBSTONES_MAX = 5_000;

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('over Apache Cassandra', () => {
  let cassandra: RunningCassandra | undefined;
  let session: BlockingSession | undefined;
  let partitions: CqlPartitions;
  const changeSchema = (query: string): unknown =>
    session!.execute({ query, parameters: [] }, { consistency: 'LOCAL_ONE', timeoutMs: 60_000, changesSchema: true });
  beforeAll(async () => {
    cassandra = await runCassandra({ version: OLDEST_VERSION, settings: { tombstone_failure_threshold: TOMBSTONES_MAX } });
    const opened = (session = blockingSession({
      contactPoints: cassandra.contactPoints,
      datacenter: DATACENTER,
      rack: 'zone-a',
    }));
    await createSchema(
      { execute: async (...words) => opened.execute(...words) },
      { keyspace: KEYSPACE, datacenter: DATACENTER, replicationFactor: 1 },
      STORED_TABLES,
    );
    for (const table of Object.values(DECLARED_LIST_TABLES)) changeSchema(indexStatement(KEYSPACE, table));
    partitions = new CqlPartitions(
      {
        execute: (...words) => defer(() => of(opened.execute(...words))),
        batch: (...words) => defer(() => of(opened.batch(...words))),
      },
      KEYSPACE,
    );
  }, 300_000);
  afterAll(async () => {
    await session?.close();
    await cassandra?.end();
  });

  it('confirms which rows are empty, because the count in a head can be wrong', async () => {
    const call = { consistency: 'LOCAL_QUORUM', timeoutMs: 20_000 } as const;
    const item = { item: 'heat', position: 'a', value: Uint8Array.of(1), writtenAtMs: 1 };
    const write = (row: string, stamp: number, change: Parameters<CqlPartitions['write']>[1]['changes'][number]) =>
      lastValueFrom(
        partitions.write({ table: 'bookmarks', row }, { stamp, head: { stamp, itemCount: 0 }, changes: [change] }, call),
      );
    for (const row of ['left', 'miscounted']) await write(row, 1, { kind: 'put', item });
    await write('left', 2, { kind: 'remove', item: 'heat' });
    const emptyRows = async (): Promise<string[]> => {
      const range = { table: 'bookmarks', after: -(2n ** 63n), to: 2n ** 63n - 1n, limit: 500, findsEmpty: true } as const;
      return (await lastValueFrom(partitions.readTable(range, call))).flatMap(({ row, isEmpty }) => (isEmpty ? row : []));
    };
    expect(await emptyRows()).toEqual(['left']);
  });

  it('gateways serve the lists in it, and say what they know of an answer', async () => {
    const environment = { ...process.env, TRIPTYCH_CASSANDRA_SCHEMA: 'create', TRIPTYCH_REPLICATION_FACTOR: '1' };
    const cluster = await localCluster({
      zones: 2,
      nodesPerZone: 1,
      cassandra: { contactPoints: cassandra!.contactPoints, jars: null },
      environment,
    });
    try {
      expect(cluster.processes.map(({ role }) => role).sort()).toEqual(['gateway', 'gateway', 'round-robin']);
      // Cassandra and the gateways have just started, and one request below writes 500 films.
      await runOn(cluster.dataDirectory, ['settings', 'request-timeout=10s']);
      const film = '/v1/users/ann/favorites/heat-1995';
      const added = await cluster.at('a').put(film).expect(200).expect('Consistency-Achieved', 'quorum; fallback=no');
      expect(added.headers['served-by']).toBe('zone=zone-a; gateway=gateway-a; node=127.0.0.1');
      expect(await cluster.films('b', 'ann')).toEqual(['heat-1995']);
      expect((await cluster.at('b').get('/v1/films/heat-1995/favorites-count').expect(200)).body).toMatchObject({
        count: 1,
        coverage: 1,
      });
      const sorted = await cluster.at('a').get('/v1/users/ann/favorites?sort=added&order=desc').expect(200);
      expect(sorted.body).toEqual({ items: [added.body], nextCursor: null, total: 1 });
      await cluster.at('b').get('/v1/users/ann/favorites').set('If-None-Match', sorted.headers['etag']!).expect(304);
      await cluster.at('b').delete(film).expect(204);
      expect(await cluster.films('a', 'ann', 'one')).toEqual([]);
      await cluster.at('a').put('/v1/users/cy/ratings/heat-1995').send({ stars: 4 }).expect(200);
      expect((await cluster.at('b').get('/v1/users/cy/export').expect(200)).body.ratings).toMatchObject([{ stars: 4 }]);
      const { erasedAt } = (await cluster.at('b').post('/v1/users/cy/erase').expect(200)).body;
      expect((await cluster.at('a').get('/v1/users/cy/export').expect(200)).body).toMatchObject({ erasedAt, ratings: [] });
      // This batch exceeds batch_size_fail_threshold (50 KiB), which does not apply to a single partition.
      const add = ['heat-1995', ...Array.from({ length: 499 }, (_, at) => `film-${999 - at}`.padEnd(128, 'x'))];
      await cluster
        .at('a')
        .post('/v1/users/bob/favorites')
        .send({ add, device: 'x'.repeat(128) })
        .expect(200);
      expect(await cluster.films('b', 'bob')).toEqual(add);
      expect((await cluster.at('b').get('/v1/users/bob/favorites?limit=1')).body.total).toBe(500);
      await cluster.at('b').post('/v1/users/bob/favorites').send({ clear: true }).expect(200, { removed: 500 });
      expect(await cluster.films('a', 'bob')).toEqual([]);
      expect((await cluster.at('b').get('/v1/films/heat-1995/favorites-count').expect(200)).body.count).toBe(0);

      const printed: string[] = [];
      await cluster.at('a').put(film).expect(200);
      await runOn(cluster.dataDirectory, ['export', 'favorites'], (line) => printed.push(line));
      await runOn(cluster.dataDirectory, ['audit', '--json'], (line) => printed.push(line));
      expect(printed.map((line) => JSON.parse(line))).toMatchObject([
        { row: 'ann', item: 'heat-1995' },
        [{ body: '{"action":"export favorites"}' }],
      ]);

      const gateway = cluster.processes.find(({ role }) => role === 'gateway')!;
      const edit = (method: 'PUT' | 'DELETE', id: string, body?: object) =>
        cluster.connection.admin(gateway, { method, path: `catalog/films/${id}`, body, timeoutMs: 30_000 });
      for (const title of ['ran', 'heat', 'emma']) await edit('PUT', title, { title });
      await edit('PUT', 'ran', { title: 'Ran' });
      await edit('DELETE', 'heat');
      const { body } = await cluster.at('b').get('/v1/films').expect(200);
      expect(body).toMatchObject({ items: [{ title: 'Ran' }, { title: 'emma' }], total: 2 });
    } finally {
      await cluster.end();
    }
  });

  it('lists are read out of a table of one’s own, whatever the type of its users', async () => {
    const ask = (query: string, ...parameters: unknown[]): void =>
      void session!.execute({ query, parameters }, { consistency: 'LOCAL_QUORUM', timeoutMs: 30_000 });
    ask(`CREATE KEYSPACE "Shop" WITH replication = {'class': 'NetworkTopologyStrategy', '${DATACENTER}': 1}`);
    const [{ host, port }] = cassandra!.contactPoints as [{ host: string; port: number }];
    const context = {
      deadlineMs: Infinity,
      traceId: 't',
      priority: 'background',
      principal: { kind: 'service', name: 'test' },
    } as const;
    const users = {
      int: ['7', '-8'],
      bigint: ['9007199254740993'],
      text: ['ann'],
      uuid: ['123e4567-e89b-42d3-a456-426614174000'],
    };
    for (const [type, ids] of Object.entries(users)) {
      ask(
        `CREATE TABLE "Shop"."Of_${type}" ("Member" ${type}, movie_id text, added_at timestamp, PRIMARY KEY ("Member", movie_id))`,
      );
      for (const id of ids) {
        const literal = type === 'text' ? `'${id}'` : id;
        ask(
          `INSERT INTO "Shop"."Of_${type}" ("Member", movie_id, added_at) VALUES (${literal}, 'alien-1979', '2024-03-01T00:00:00Z')`,
        );
        ask(
          `INSERT INTO "Shop"."Of_${type}" ("Member", movie_id, added_at) VALUES (${literal}, 'heat-1995', '2024-01-02T03:04:05Z')`,
        );
      }
      const source = await cassandraSource(
        `cassandra://${host}:${port}/Shop/Of_${type}?datacenter=${DATACENTER}`,
        { table: 'favorites', nowMs: Date.parse('2026-12-01') },
        openCqlSession,
      );
      try {
        const found: string[] = [];
        for (let part = 0; part < 4; part++)
          found.push(
            ...(await firstValueFrom(source.scan({ table: 'favorites', part, parts: 4 }, context))).rows.map(({ row }) => row),
          );
        expect(found.sort()).toEqual([...ids].sort());
        for (const row of ids) {
          const { items } = await firstValueFrom(source.list({ table: 'favorites', row, limit: 10 }, context));
          expect(items.map(({ item, writtenAtMs }) => [item, new Date(writtenAtMs).toISOString()])).toEqual([
            ['heat-1995', '2024-01-02T03:04:05.000Z'],
            ['alien-1979', '2024-03-01T00:00:00.000Z'],
          ]);
        }
      } finally {
        source.close();
      }
    }
  });

  it.skipIf(lacks('python', NO_PYTHON))('a table that cqlsh exports is imported as it was written', async () => {
    for (const { header, lines, schema, values } of await exportedByCqlsh(cassandra!.contactPoints[0]!, session!)) {
      await expectRoundTrip(header + lines.join(''), schema, 'cqlsh', values, '--order rows');
      // A single row fits the most dialects, so it tests the detection.
      for (const [at, line] of lines.entries()) await expectRoundTrip(header + line, schema, 'cqlsh', [values[at]]);
    }
  });

  it('a keyspace from before declared lists still serves, and gains their tables and then updates without a restart', async () => {
    const place = { keyspace: 'former', datacenter: DATACENTER, replicationFactor: 1 };
    const create = (tables: readonly ListTable[]): Promise<void> =>
      createSchema({ execute: async (...words) => session!.execute(...words) }, place, tables);
    await create(STORED_TABLES.filter((table) => !('addedLater' in table)));
    const { contactPoints } = cassandra!;
    const connection = connectCassandraStore({
      ...place,
      contactPoints,
      rack: 'zone-a',
      open: openCqlSession,
      createsSchema: false,
    });
    const context = (): CallContext => serviceContext('test', systemClock.monotonicMs() + 20_000);
    const operation = { kind: 'add', value: Uint8Array.of(1) } as const;
    const add = (table: string, row: string) =>
      firstValueFrom(connection.store.write({ table, row, item: 'heat', operation }, context()));
    const scan = async () =>
      (await firstValueFrom(connection.store.scan({ table: 'user-sets', part: 0, parts: 1 }, context()))).rows;
    try {
      await eventually(async () => connection.ready(), 60_000, 'the store is ready');
      await add('favorites', 'ann');
      await expect(add('user-sets', 'ann:hidden')).rejects.toMatchObject({
        code: 'STORE_TABLE_UNKNOWN',
        message: expect.stringContaining('TRIPTYCH_CASSANDRA_SCHEMA=create'),
      });
      expect(await scan()).toEqual([]);
      await create(STORED_TABLES.map((table) => ({ ...table, updatable: false })));
      await add('user-sets', 'ann:hidden');
      expect(await scan()).toMatchObject([{ row: 'ann:hidden' }]);

      const cart = { table: 'user-maps', row: 'ann:cart' };
      const write = (item: string, change: Operation) =>
        firstValueFrom(connection.store.write({ ...cart, item, operation: change }, context()));
      await write('rice', setOf({ count: 1 }));
      await expect(write('rice', updateOf({ done: true }))).rejects.toMatchObject({
        code: 'STORE_TABLE_UNKNOWN',
        message: expect.stringContaining('TRIPTYCH_CASSANDRA_SCHEMA=create'),
      });
      await create(STORED_TABLES);
      await write('rice', updateOf({ done: true }));
      await write('tea', upsertOf({ done: true }, { count: 2 }));
      await write('rice', { kind: 'move', placement: { after: 'tea' } });
      const { items, seen } = await firstValueFrom(connection.store.list({ ...cart, limit: 9 }, context()));
      expect(items.map(objectIn)).toEqual([2, 1].map((count) => ({ count, done: true })));

      const retention = connection.store.retention!;
      expect(await firstValueFrom(retention.clocks(context())[0]!.wallMs$)).toBeGreaterThanOrEqual(items[0]!.writtenAtMs);
      await firstValueFrom(retention.evict({ ...cart, items, seen }, context()));
      const query = 'SELECT item FROM former.user_maps';
      expect(session!.execute({ query, parameters: [] }, { consistency: 'LOCAL_ONE', timeoutMs: 30_000 }).rows).toEqual([
        { item: '' },
      ]);
    } finally {
      connection.close();
    }
  });

  it('finds the owners of an item once an operator has run the statement that the error gives', async () => {
    const place = { keyspace: 'owners', datacenter: DATACENTER, replicationFactor: 1 };
    const tables = STORED_TABLES.filter(({ name }) => name === DECLARED_LIST_TABLES.set);
    const { contactPoints } = cassandra!;
    const connection = connectCassandraStore({
      ...place,
      contactPoints,
      tables,
      rack: 'zone-a',
      open: openCqlSession,
      createsSchema: true,
    });
    onTestFinished(() => connection.close());
    await eventually(async () => connection.ready(), 60_000, 'the store is ready');
    const context = (): CallContext => serviceContext('test', systemClock.monotonicMs() + 20_000);
    const listOf = (name: string) => storedList(defineList(name, { kind: 'set', indexed: true }), connection.store, systemClock);
    const [wishes, read] = [listOf('wishes'), listOf('read')];
    const users = Array.from({ length: 150 }, (_, at) => `user-${100 + at}`);
    for (const list of [wishes, read])
      await Promise.all(users.map((user) => lastValueFrom(list.add({ user, item: 'emma' }, context()))));
    await lastValueFrom(wishes.remove({ user: users.pop()!, item: 'emma' }, context()));
    await lastValueFrom(wishes.clear({ user: users.pop()! }, context()));
    const owners = async (after?: string): Promise<string[]> => {
      const page = await lastValueFrom(wishes.owners({ item: 'emma', limit: 40, after }, context()));
      return [...page.owners, ...(page.next === null ? [] : await owners(page.next))].sort();
    };
    const statement = "CREATE INDEX IF NOT EXISTS user_sets_by_item ON owners.user_sets (item) USING 'sai'";
    const missing = { code: 'INDEX_NOT_READY', message: expect.stringContaining(statement) };
    await expect(owners()).rejects.toMatchObject(missing);

    changeSchema(statement);
    let found: string[] | null = null;
    const untilBuilt = (error: { code: string }): null => (expect(error).toMatchObject({ code: 'INDEX_NOT_READY' }), null);
    await eventually(async () => (found = await owners().catch(untilBuilt)) !== null, 60_000, 'the index is built');
    expect(found).toEqual(users);
    expect(await lastValueFrom(wishes.estimateOwners({ item: 'emma' }, context()))).toEqual({ count: users.length });

    changeSchema('DROP INDEX owners.user_sets_by_item');
    await expect(owners()).rejects.toMatchObject(missing);
  });

  it('a list with too many tombstones says so, and can be cleared or erased', async () => {
    const connection = connectCassandraStore({
      keyspace: KEYSPACE,
      datacenter: DATACENTER,
      replicationFactor: 1,
      contactPoints: cassandra!.contactPoints,
      rack: 'zone-a',
      open: openCqlSession,
      createsSchema: false,
    });
    onTestFinished(() => connection.close());
    await eventually(async () => connection.ready(), 60_000, 'the store is ready');
    const { store } = connection;
    const context = (): CallContext => serviceContext('test', systemClock.monotonicMs() + 20_000);
    const add = (row: string, item: string) =>
      firstValueFrom(
        store.write({ table: 'favorites', row, item, operation: { kind: 'add', value: Uint8Array.of(1) } }, context()),
      );
    const films = async (row: string) =>
      (await firstValueFrom(store.list({ table: 'favorites', row, limit: 9 }, context()))).items.map(({ item }) => item);
    for (const row of ['cleared', 'erased']) {
      await add(row, 'old');
      for (let batch = 0; batch * 500 <= TOMBSTONES_MAX; batch++) {
        const remove = Array.from({ length: 500 }, (_, at) => `film-${batch}-${at}`);
        await firstValueFrom(store.writeAll({ table: 'favorites', row, remove }, context()));
      }
      await expect(films(row)).rejects.toThrow(/too many removals.*clear the list/);
    }
    expect(await firstValueFrom(store.clear({ table: 'favorites', row: 'cleared' }, context()))).toMatchObject({ removed: 1 });
    await lastValueFrom(eraseUser({ store, clock: systemClock, random: systemRandom }, 'erased', context));
    for (const row of ['cleared', 'erased']) {
      await add(row, 'new');
      expect(await films(row)).toEqual(['new']);
    }
  });

  let tests = 0;
  const blocking = (): ReturnType<ConstructorParameters<typeof CqlDecreeLog>[0]> => ({
    execute: (...words) => defer(() => of(session!.execute(...words))),
  });
  contractOverPartitions(
    'CassandraListStore',
    () => new PrefixedPartitions(partitions, `test-${++tests}`),
    () => new CqlDecreeLog(blocking, KEYSPACE, `test-${++tests}`),
  );
});
