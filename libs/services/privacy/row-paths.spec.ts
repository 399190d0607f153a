/** Erasures after the row of their records is full. */
import { concatMap, Subject, throwError } from 'rxjs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CassandraListStore, MemoryPartitions } from '@app/cassandra-store/testing';
import { type Item, PATTERNS, type RowKey, STORED_TABLES, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { type TestCluster, testCluster, testRegions } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { clientOf } from '../../store/store-client/testing/client-of-cluster.js';
import { ErasedInBackup } from './erased-in-backup.js';
import { erasedAt, listSweeps, openErasures, recordErasure } from './erasure-records.js';
import { nextRowOf, recordRowOf, ROW_LIMIT, sweptRowOf } from './erasure-rows.js';
import { ErasureTimes } from './erasure-times.js';
import { fillRow } from './testing/fill-row.js';
import { FAVORITES, TestUser } from './testing/test-user.js';

const FIRST = recordRowOf('ann');
const SECOND = nextRowOf(FIRST, 'ann');
const ROW_ITEMS = 5;
const TABLES = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: ROW_ITEMS }));

beforeEach(() => {
  const limit = vi.spyOn(ROW_LIMIT, 'items', 'get').mockReturnValue(ROW_ITEMS);
  return () => limit.mockRestore();
});

const fill = (user: TestUser, key: RowKey, count?: number): unknown => user.run(fillRow(user.store, key, user.context, count));
const recordOf = (user: TestUser, subject = 'ann'): number | null => user.run(erasedAt(user.store, subject, user.context));
const formatsOf = (cluster: TestCluster): number[] =>
  cluster.nodes.map((node) => JSON.parse(Buffer.from(cluster.disk(node).file('identity.json').bytes).toString()).format);

describe.each<[string, (clock: SimClock) => ListStore]>([
  ['memory', (clock) => new MemoryListStore(clock, { maxItems: ROW_ITEMS })],
  [
    'Cassandra',
    (clock) => new CassandraListStore({ partitions: new MemoryPartitions(), tables: TABLES, clock, random: new SeededRandom(1) }),
  ],
])('in %s', (_, open) => {
  it('every reader finds an erasure that did not fit into its rows', () => {
    const clock = new SimClock();
    const user = new TestUser({ store: open(clock) }, clock);
    for (const key of [FIRST, sweptRowOf('ann')]) fill(user, key);
    user.add('alien');
    const erasure = user.erase();
    expect(user.sweep()).toBe(0);
    expect([user.items(), user.erasures().at(-1)]).toEqual([[], { ...erasure, isOpen: false }]);
    expect(user.run(listSweeps(user.store, user.context))).toContainEqual(expect.objectContaining(erasure));
    expect(user.run(new ErasureTimes(user.store, clock, user.context).of('ann/favorites'))).toBe(erasure.erasedAtMs);
    expect(() => user.add('alien', { ageMs: 3_600_000 })).toThrow('the list was erased after this change was made');
  });
});

it("a look-up does not trust Cassandra's count, which a late write can set back", () => {
  const [clock, partitions, arrival$] = [new SimClock(), new MemoryPartitions(), new Subject<null>()];
  const storeAt = (aheadMs: number): ListStore =>
    new CassandraListStore({ partitions, tables: TABLES, clock: clock.at(() => aheadMs), random: new SeededRandom(1) });
  const user = new TestUser({ store: storeAt(0) }, clock);
  fill(user, FIRST, ROW_ITEMS - 2);
  const write = partitions.write.bind(partitions);
  vi.spyOn(partitions, 'write').mockImplementationOnce((...call) => arrival$.pipe(concatMap(() => write(...call))));
  recordErasure(storeAt(1_000), { user: 'ann/favorites', erasedAtMs: 1 }, user.context).subscribe();
  fill(user, FIRST);
  const { erasedAtMs } = user.erase();
  arrival$.next(null);
  expect(recordOf(user)).toBe(erasedAtMs);
});

it('a look-up reads one row, and one more for each full row on its path', () => {
  const clock = new SimClock();
  const store = new MemoryListStore(clock, { maxItems: ROW_ITEMS });
  const user = new TestUser({ store }, clock);
  const get = vi.spyOn(store, 'get');
  const readsOfLookUp = (): number => {
    get.mockClear();
    recordOf(user);
    return get.mock.calls.length;
  };
  const reads = [readsOfLookUp()];
  for (const key of [FIRST, SECOND]) reads.push((fill(user, key), readsOfLookUp()));
  expect(reads).toEqual([1, 2, 3]);
  user.erase();
  const { erasedAtMs } = user.erase();
  expect([recordOf(user, 'ann/favorites'), user.erasures().length]).toEqual([erasedAtMs, 2 * ROW_LIMIT.items + 1]);
});

it('a migration records an erasure in both stores, although only one has the full row', () => {
  const clock = new SimClock();
  const [old, fresh] = [new MemoryListStore(clock, { maxItems: ROW_ITEMS }), new MemoryListStore(clock, { maxItems: ROW_ITEMS })];
  const user = new TestUser({ store: old, migration: { sides: { old: { store: old }, new: { store: fresh } } } }, clock);
  fill(user, FIRST);
  const { erasedAtMs } = user.erase();
  expect(user.sweep()).toBe(0);
  expect([old, fresh].map((store) => user.run(erasedAt(store, 'ann', user.context)))).toEqual([erasedAtMs, erasedAtMs]);
});

it('a restore puts the records that do not fit into overflow rows', () => {
  const value = Buffer.from('\u0001{"erasedAtMs":1}');
  const full = Array.from({ length: ROW_LIMIT.items }, (_, at) => ({ item: `other-${at}`, value }) as unknown as Item);
  const rows = { rowsOf: () => [], items: ({ row }: RowKey) => (row === FIRST.row ? full : []) };
  const edits = [...new ErasedInBackup(rows, 0, [{ user: 'ann', erasedAtMs: 5 }]).edits()];
  expect(edits.filter(({ put = [] }) => put.length > 0)).toMatchObject([{ key: SECOND, put: [{ item: 'ann' }] }]);
});

describe('data format 11', () => {
  it('is activated by the first record that does not fit, once nothing of 0.4.0 is left', () => {
    let hasEarlierGateway = true;
    const cluster = testCluster({
      zones: ['a'],
      replicationFactor: 1,
      tablesOf: () => TABLES,
      settings: { hasEarlierCallers: () => hasEarlierGateway },
    });
    const { store, clock, transport } = clientOf(cluster);
    const user = new TestUser({ store }, clock);
    const before = formatsOf(cluster);
    fill(user, FIRST);
    user.add('alien');
    const expectRejection = (): void => {
      expect(() => user.erase()).toThrow(/waiting for a1.*upgrade every store node, gateway and application of 0\.4\.0/);
      expect(user.run(openErasures(store, user.context))).toEqual([]);
      expect(user.run(store.list({ ...FAVORITES, limit: 9 }, user.context())).items).toHaveLength(1);
      expect([recordOf(user), formatsOf(cluster)]).toEqual([null, before]);
    };
    expectRejection();

    hasEarlierGateway = false;
    const call = transport.call.bind(transport);
    const asEarlierNode = vi
      .spyOn(transport, 'call')
      .mockImplementation((...args) =>
        args[1] === PATTERNS.activateOverflow
          ? throwError(() => new TriptychError('ROUTE_UNKNOWN', 'no handler'))
          : call(...args),
      );
    expectRejection();

    asEarlierNode.mockRestore();
    const { erasedAtMs } = user.erase();
    expect([recordOf(user), formatsOf(cluster)]).toEqual([erasedAtMs, [11]]);
  });

  const addOverflow = (user: TestUser): unknown => fill(user, SECOND, 1);

  it('waits for a node that is down, but only until it is active', () => {
    const cluster = testCluster();
    const { store, clock, transport } = clientOf(cluster);
    const user = new TestUser({ store }, clock);
    transport.crash('c1');
    cluster.advance(15_000);
    expect(() => addOverflow(user)).toThrow('waiting for c1');
    transport.start('c1');
    cluster.advance(5_000);
    addOverflow(user);
    cluster.advance(2_000);
    expect(formatsOf(cluster)).toEqual([11, 11, 11]);
    transport.crash('a1');
    addOverflow(user);
  });

  it('must be active in every linked region', () => {
    let isEuropeEarlier = true;
    const world = testRegions({
      regions: ['us', 'eu'],
      cluster: (name) => ({ settings: { hasEarlierCallers: () => name === 'eu' && isEuropeEarlier } }),
    });
    const inUs = new TestUser(clientOf(world.region('us')), world.clock);
    for (let attempt = 0; attempt < 2; attempt++) {
      world.advance(10_000);
      expect(() => addOverflow(inUs)).toThrow('waiting for the region eu');
    }
    expect(formatsOf(world.region('eu'))).not.toContain(11);
    isEuropeEarlier = false;
    world.advance(10_000);
    addOverflow(inUs);
    expect(formatsOf(world.region('eu'))).toEqual([11, 11, 11]);
  });

  it('must be active in a region that is linked later, before that region receives an overflow row', () => {
    let isEuropeEarlier = true;
    const world = testRegions({
      regions: ['us', 'eu'],
      linked: false,
      cluster: (name) => ({
        zones: ['a'],
        replicationFactor: 1,
        settings: { hasEarlierCallers: () => name === 'eu' && isEuropeEarlier },
      }),
    });
    addOverflow(new TestUser(clientOf(world.region('us')), world.clock));
    world.link('us', 'eu');
    const recordsInEurope = (): number => {
      world.advance(120_000);
      const europe = world.region('eu');
      return europe.node(europe.nodes[0]!).rows.itemNames(SECOND).length;
    };
    expect(recordsInEurope()).toBe(0);
    isEuropeEarlier = false;
    expect(recordsInEurope()).toBe(1);
  });

  it('is activated by a write that a restore replays', () => {
    const cluster = testCluster({ zones: ['a'], replicationFactor: 1 });
    const { store } = clientOf(cluster);
    const write = { ...SECOND, item: 'ann', operation: { kind: 'add', value: new Uint8Array(1) } } as const;
    const { delta } = cluster.run(store.prepare(write, cluster.context()));
    cluster.run(store.write({ ...write, pending: { ...write, delta: delta!, result: null } }, cluster.context()));
    expect(formatsOf(cluster)).toEqual([11]);
  });
});
