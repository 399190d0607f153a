/** Two real Cassandra nodes, each its own data centre, with one store connection in each. */
import { firstValueFrom, lastValueFrom, map, of } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openCqlSession } from '@app/cassandra-driver';
import { type CassandraConnection, connectCassandraStore } from '@app/cassandra-store';
import {
  type ConsistencyLevel,
  FOLLOWER_PARTS,
  STORED_TABLES,
  type Operation,
  serviceContext,
  SYSTEM_TABLE,
} from '@app/contracts';
import { Follower, ScanFeed } from '@app/followers';
import { readList } from '@app/list-store';
import { SeededRandom, systemClock } from '@app/time';
import { schemaStatements } from '../../../libs/engines/cassandra-store/schema.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra, type RunningCassandra } from '../../support/cassandra.js';
import { eventually } from '../../support/local-cluster.js';

const DATACENTERS = ['us', 'eu'];
const ROW = { table: 'favorites', row: 'ann' };
const LATE = { table: 'favorites', row: 'bob' };
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const tables = STORED_TABLES.filter(({ name }) => name === ROW.table || name === SYSTEM_TABLE);

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('Cassandra in two data centres', () => {
  let cassandra: RunningCassandra;
  const connections: CassandraConnection[] = [];
  const context = () => serviceContext('test', systemClock.monotonicMs() + 10_000);
  const write = (at: number, item: string, operation: Operation, options: { level?: ConsistencyLevel; seen?: Uint8Array } = {}) =>
    firstValueFrom(connections[at]!.store.write({ ...ROW, item, operation, ...options }, context()));
  const list = async (at: number, options: { level?: ConsistencyLevel; fallback?: ConsistencyLevel; seen?: Uint8Array } = {}) => {
    const { items, achieved, seen } = await firstValueFrom(
      connections[at]!.store.list({ ...ROW, limit: 10, ...options }, context()),
    );
    return { names: items.map(({ item }) => item), achieved, seen };
  };
  const isUp = (at: number): Promise<boolean> =>
    list(at, { level: 'EACH_QUORUM' }).then(
      () => true,
      () => false,
    );

  beforeAll(async () => {
    // Without hints, only a read can carry a write to a data centre that has missed it.
    cassandra = await runCassandra({ nodeCount: 2, datacenters: DATACENTERS, settings: { hinted_handoff_enabled: false } });
    const placeOf = (at: number) => ({
      contactPoints: [cassandra.contactPoints[at]!],
      datacenter: DATACENTERS[at]!,
      rack: 'zone-a',
    });
    const session = await openCqlSession(placeOf(0));
    const [keyspace, ...rest] = schemaStatements({ keyspace: 'films', datacenter: 'us', replicationFactor: 1 }, tables);
    for (const query of [keyspace!.replace("'us': 1", "'us': 1, 'eu': 1"), ...rest])
      await session.execute({ query, parameters: [] }, { consistency: 'LOCAL_ONE', timeoutMs: 60_000, changesSchema: true });
    await session.close();
    const common = { open: openCqlSession, keyspace: 'films', replicationFactor: 1, createsSchema: false, tables };
    connections.push(...[0, 1].map((at) => connectCassandraStore({ ...common, ...placeOf(at) })));
    await eventually(async () => (await isUp(0)) && isUp(1), 60_000, 'both connections read at EACH_QUORUM');
  }, 400_000);

  afterAll(async () => {
    for (const connection of connections) connection.close();
    await cassandra?.end();
  });

  const change = (at: number, item: string, operation: Operation, level: ConsistencyLevel = 'QUORUM') =>
    firstValueFrom(connections[at]!.store.write({ ...LATE, item, operation, level }, context()));

  it('serves a session through the loss and the return of a data centre', { timeout: 400_000 }, async () => {
    const x = await write(1, 'x', ADD, { level: 'EACH_QUORUM' });
    expect(x.achieved).toMatchObject({ level: 'EACH_QUORUM', node: cassandra.contactPoints[1]!.host });

    await change(1, 'removed-in-us', ADD, 'EACH_QUORUM');

    await cassandra.stop(1);
    await change(0, 'added-in-us', ADD);
    await change(0, 'removed-in-us', { kind: 'remove' });
    const stranded = await list(0, { seen: x.seen });
    expect(stranded).toMatchObject({ names: ['x'], achieved: { tokenAhead: true, node: cassandra.contactPoints[0]!.host } });
    await expect(list(0, { level: 'EACH_QUORUM' })).rejects.toMatchObject({ code: expect.stringMatching(/UNAVAILABLE|TIMEOUT/) });
    expect((await list(0, { level: 'EACH_QUORUM', fallback: 'QUORUM' })).achieved.fallback).toBe(true);
    const y = await write(0, 'y', ADD, { seen: stranded.seen });
    expect(y.achieved.tokenAhead).toBeUndefined();

    await cassandra.start(1);
    await eventually(
      () =>
        list(1).then(
          () => true,
          () => false,
        ),
      60_000,
      'the connection of eu has recovered',
    );
    expect((await list(1)).names).toEqual(['x']);
    // A node that has just started can exceed the time limit of the first attempts.
    await eventually(async () => (await list(1, { seen: y.seen })).achieved.tokenAhead !== true, 60_000, 'eu honors the token');
    expect((await list(1)).names).toEqual(['x', 'y']);
  });

  // Continues the previous test, in which eu has missed two writes to this row.
  it('shows a stream and a follower the writes that arrive after a later one', { timeout: 200_000 }, async () => {
    const { store } = connections[1]!;
    await change(1, 'added-in-eu', ADD);
    const streamed = new Set<string>();
    const watching = store.watch(LATE, serviceContext('test', Infinity, 'read')).subscribe((event) => {
      if (event.kind === 'full') for (const { item } of event.items) streamed.add(item);
      else for (const { kind, item } of event.changes) streamed[kind === 'removed' ? 'delete' : 'add'](item);
    });
    onTestFinished(() => watching.unsubscribe());
    const delivered: string[] = [];
    let scanCount = 0;
    const scan: typeof store.scan = (...call) => (scanCount++, store.scan(...call));
    const source = { store, feed: new ScanFeed({ scan }, systemClock, 500) };
    const follower = new Follower<string[]>({
      name: 'mirror',
      application: null,
      list: { table: LATE.table, suffix: '' },
      source: () => source,
      read: (row) => readList(store, { ...LATE, row }, context).pipe(map((items) => items.map(({ item }) => item))),
      handle: (owner, items) => of(owner === LATE.row && delivered.push(items.sort().join())),
      knownOwners: () => of([]),
      onFailure() {},
      clock: systemClock,
      random: new SeededRandom(1),
    });
    follower.start();
    onTestFinished(() => lastValueFrom(follower.stop(), { defaultValue: undefined }));
    const isSettled = async (): Promise<boolean> => {
      const { rows } = await firstValueFrom(store.scan({ table: LATE.table, part: 0, parts: 1 }, context()));
      return rows.every(({ version }) => !version.includes('new'));
    };
    await eventually(isSettled, 60_000, 'the head is too old to be read again for delayed requests');
    const countThen = scanCount;
    await eventually(
      async () => delivered.length > 0 && scanCount > countThen + 3 * FOLLOWER_PARTS,
      60_000,
      'the follower is current',
    );
    const states = (): unknown[] => [[...streamed].sort().join(), delivered.at(-1)];
    expect(states()).toEqual(Array(2).fill('added-in-eu,removed-in-us'));

    // Like a hint, a read repair writes the cells with their original timestamps.
    await firstValueFrom(store.list({ ...LATE, limit: 10, level: 'EACH_QUORUM' }, context()));
    await expect.poll(states, { timeout: 60_000 }).toEqual(Array(2).fill('added-in-eu,added-in-us'));
  });
});
