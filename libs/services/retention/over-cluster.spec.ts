/** Races, wrong clocks and costs, on simulated nodes of the built-in engine. */
import { map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { FILM_TABLES, type Operation, PATTERNS } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { type TestCluster, testCluster, testRegions } from '@app/store/testing';
import { clientOf } from '@app/store-client/testing';
import { objectIn, setOf, updateOf } from '../../contracts/list-store/testing/field-operations.js';
import { ListStoreDriver } from '../../contracts/list-store/testing/list-store-driver.js';
import { limitedStore } from './limited-store.js';
import type { ListLimits } from './limits.js';

const YEAR_MS = 365 * 86_400_000;
const OPTIONS = { tablesOf: () => FILM_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false })) };

function gatewayOf(cluster: TestCluster, limits: ListLimits, { table = 'user-sets', node = 'a1' } = {}) {
  const { store, transport, clock } = clientOf(cluster, cluster.memberOf(node).zone);
  const over = (driven: object) =>
    Object.assign(new ListStoreDriver({ store: driven as ListStore, clock, forgetSteps() {} }, []), { table, row: 'ann:cart' });
  const list = over(
    limitedStore(
      store,
      limits,
      clock.at(() => cluster.skewOf(node)),
    ),
  );
  // The first update activates its format.
  while (table === 'user-maps' && list.failure(list.write('none', updateOf({ a: 1 }))).code !== 'ITEM_NOT_FOUND')
    cluster.advance(1_000);
  /** Prepares a refresh, and returns a function that commits it. */
  const delayed = (item: string, operation: Operation) => {
    const key = { table, row: list.row };
    const { delta } = cluster.run(store.prepare({ ...key, item, operation, refreshAtMs: clock.wallMs() }, cluster.context()));
    return () => cluster.run(cluster.node(node).commit({ ...key, delta: delta! }, cluster.context()));
  };
  return { list, stored: over(store), store, transport, delayed };
}

describe('[F37] a refresh wins over a concurrent expiry', () => {
  it.each([
    ['an add to a set', 'user-sets', [setOf({ a: 2 })], { a: 1, b: 1, c: 1 }],
    ['a new value', 'user-maps', [setOf({ a: 2 })], { a: 2 }],
    ['updates of different fields', 'user-maps', [updateOf({ a: 2 }), updateOf({ b: 2 })], { a: 2, b: 2, c: 1 }],
  ])('%s', (_, table, operations, value) => {
    const cluster = testCluster(OPTIONS);
    const { list, stored, delayed } = gatewayOf(cluster, { expireAfterMs: 5_000 }, { table });
    list.answer(list.write('tea', setOf({ a: 1, b: 1, c: 1 })));
    cluster.advance(4_000);
    const commits = operations.map((operation) => delayed('tea', operation));
    cluster.advance(2_000);
    expect([list.items(), stored.items()]).toEqual([[], []]);
    for (const commit of commits) commit();
    expect(objectIn(list.found('tea'))).toEqual(value);
  });

  it('and keeps the time of each field, in a record that does not grow', () => {
    const cluster = testCluster(OPTIONS);
    const { list, delayed } = gatewayOf(cluster, { keepNewest: 5 }, { table: 'user-maps' });
    const text = 'x'.repeat(900);
    list.answer(list.write('tea', setOf({ text, gone: 1 })));
    const early = delayed('tea', updateOf({ a: 'early' }));
    list.answer(list.write('tea', updateOf({ a: 1, b: 1, gone: undefined })));
    const late = delayed('tea', updateOf({ b: 'late' }));
    for (let c = 1; c <= 20; c++) list.answer(list.write('tea', updateOf({ c })));
    expect(cluster.node('a1').rows.versions(list, 'tea')).toHaveLength(2);
    for (const commit of [early, late]) commit();
    expect(objectIn(list.found('tea'))).toEqual({ text, a: 1, b: 'late', c: 20 });
  });

  it('[F38] in another region, and the later of two refreshes counts', () => {
    const world = testRegions({ cluster: OPTIONS });
    const [a, b] = world.clusters.map((cluster) => gatewayOf(cluster, { expireAfterMs: 60_000 }).list);
    world.cut(world.names[0]!, world.names[1]!);
    a!.added('tea');
    const watcher = a!.watch();
    world.advance(10_000);
    b!.added('tea');
    world.heal();
    world.advance(55_000);
    expect([a!.items(), b!.found('tea')?.item, watcher.items.length]).toEqual([['tea'], 'tea', 1]);
    world.advance(5_100);
    expect([watcher.items, b!.items()]).toEqual([[], []]);
  });
});

it('[F36] a stale replica evicts nothing', () => {
  const cluster = testCluster(OPTIONS);
  const [a, b] = ['a1', 'b1'].map((node) => gatewayOf(cluster, { expireAfterMs: 5_000 }, { node }));
  a!.list.added('tea');
  cluster.advance(4_000);
  cluster.isolate('a1');
  b!.list.added('tea');
  cluster.advance(1_500);
  for (const node of ['b1', 'c1']) a!.transport.stop(node);
  a!.list.options = { level: 'ONE' };
  expect(a!.list.answer(a!.list.page({ limit: 9 }))).toMatchObject({ items: [], achieved: { level: 'ONE', fallback: false } });
  expect(a!.transport.log.join()).not.toContain(PATTERNS.prepareBatch);
});

it('[F36] evicts an item whose update follows a write that never arrives', () => {
  const cluster = testCluster(OPTIONS);
  const { list, stored, store } = gatewayOf(cluster, { keepNewest: 1 }, { table: 'user-maps' });
  list.answer(list.write('tea', setOf({ a: 1 })));
  const lost = { table: list.table, row: list.row, item: 'tea', operation: setOf({ a: 2 }) };
  list.options = { ...list.options, seen: cluster.run(store.prepare(lost, cluster.context())).seen };
  list.answer(list.write('tea', updateOf({ a: 3 })));
  list.added('rice');
  list.answer(list.write('rice', { kind: 'remove' }));
  expect([list.items(), stored.items()]).toEqual([[], []]);
});

describe.each([YEAR_MS, -YEAR_MS])('[F39] a host whose clock is off by %d ms', (skewMs) => {
  it.each(['user-sets', 'user-maps'])('changes no date or order in %s, even while another host is down', (table) => {
    const cluster = testCluster(OPTIONS);
    cluster.skew('a1', skewMs);
    const [wrong, right] = ['a1', 'b1'].map((node) =>
      gatewayOf(cluster, { keepNewest: 2, expireAfterMs: 40_000 }, { node, table }),
    );
    right!.list.added('a');
    wrong!.list.answer(wrong!.list.write('b', setOf({})));
    wrong!.transport.crash('c1');
    cluster.advance(31_000);
    wrong!.list.answer(wrong!.list.write('b', { kind: 'move', placement: 'first' }));
    wrong!.list.answer(wrong!.list.write('b', table === 'user-sets' ? setOf({}) : updateOf({ a: 1 })));
    wrong!.list.added('c');
    expect(
      wrong!.list.itemsInFull().map(({ item, writtenAtMs }) => [item, Math.abs(writtenAtMs - cluster.clock.wallMs()) < 2_000]),
    ).toEqual([
      ['b', true],
      ['c', true],
    ]);
  });

  it('makes a new process wait for a third clock', () => {
    const cluster = testCluster(OPTIONS);
    gatewayOf(cluster, { expireAfterMs: 60_000 }).list.added('a');
    cluster.skew('a1', skewMs);
    const { list, transport } = gatewayOf(cluster, { expireAfterMs: 60_000 });
    transport.stop('c1');
    expect(list.failure(list.get('a')).message).toContain('clocks agree');
    transport.goOn('c1');
    expect(list.items()).toEqual(['a']);
  });
});

it('an add to a full list costs about as many calls as an add to an empty one', () => {
  const { list, stored, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 100 });
  const callsPerAdd = (prefix: string): number => {
    transport.log.length = 0;
    for (let at = 0; at < 100; at++) list.added(prefix + at);
    return transport.log.length / 100;
  };
  expect([callsPerAdd('a'), callsPerAdd('b')]).toEqual([3.03, 3.09]);
  expect(stored.items().length).toBeLessThanOrEqual(132);
});

it.each([PATTERNS.list, PATTERNS.get, PATTERNS.prepare, PATTERNS.prepareBatch])(
  'a node that ignores limits in %s is not trusted',
  (ignored) => {
    const { list, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 1 });
    const call = transport.call.bind(transport);
    transport.call = (to, pattern, ...rest) =>
      call(to, pattern, ...rest).pipe(
        map((reply) => (pattern === ignored ? { ...Object(reply), knowsLimits: undefined } : reply)),
      );
    const calls = {
      [PATTERNS.list]: list.page({ limit: 1 }),
      [PATTERNS.get]: list.get('a'),
      [PATTERNS.prepare]: list.write('a', list.add()),
      [PATTERNS.prepareBatch]: list.writeAll({ add: ['a'] }),
    };
    expect(list.failure(calls[ignored]).code).toBe('STORE_TABLE_UNKNOWN');
  },
);
