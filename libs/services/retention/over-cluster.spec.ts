/** Races, wrong clocks and costs, on simulated nodes of the built-in engine. */
import { concatMap, map, type Observable, of, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { pause } from '@app/circuit';
import { KEEP_DATE, STORED_TABLES, type ListReply, type ListRequest, type Operation, PATTERNS } from '@app/contracts';
import { chunksOf, type ListStore } from '@app/list-store';
import { type TestCluster, testCluster, testRegions } from '@app/store/testing';
import { clientOf } from '@app/store-client/testing';
import { objectIn, setOf, updateOf, upsertOf } from '../../contracts/list-store/testing/field-operations.js';
import { ListStoreDriver } from '../../contracts/list-store/testing/list-store-driver.js';
import { fixedLimits } from './limit-source.js';
import { limitedStore } from './limited-store.js';
import type { ListLimits } from './limits.js';

const YEAR_MS = 365 * 86_400_000;
const OPTIONS = { tablesOf: () => STORED_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false })) };

function gatewayOf(cluster: TestCluster, limits: ListLimits, { table = 'user-sets', node = 'a1' } = {}) {
  const { store, transport, clock } = clientOf(cluster, cluster.memberOf(node).zone);
  const over = (driven: object) =>
    Object.assign(new ListStoreDriver({ store: driven as ListStore, clock, forgetSteps() {} }, []), { table, row: 'ann:cart' });
  const list = over(
    limitedStore(
      store,
      fixedLimits(limits),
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

  it('and its value wins over the defaults of an upsert in another region', () => {
    const world = testRegions({ cluster: OPTIONS });
    const [a, b] = world.clusters.map((cluster) => gatewayOf(cluster, { expireAfterMs: 20_000 }, { table: 'user-maps' }).list);
    a!.answer(a!.write('tea', setOf({ quantity: 5, isGift: false })));
    world.advance(5_000);
    world.cut(world.names[0]!, world.names[1]!);
    world.advance(5_000);
    a!.answer(a!.write('tea', updateOf({ note: 1 })));
    world.advance(12_000);
    b!.answer(b!.write('tea', upsertOf({ isGift: true }, { quantity: 1 })));
    a!.answer(a!.write('tea', updateOf({ note: 2 })));
    world.heal();
    world.advance(15_000);
    for (const list of [a!, b!]) expect(objectIn(list.found('tea'))).toEqual({ quantity: 5, isGift: true, note: 2 });
  });

  it('with a value of as many fields as fit', () => {
    const { list } = gatewayOf(testCluster(OPTIONS), { keepNewest: 5 }, { table: 'user-maps' });
    const value = Object.fromEntries(Array.from({ length: 138 }, (_, at) => [at.toString(36), 0]));
    list.answer(list.write('tea', setOf(value)));
    for (const a of [1, 2]) list.answer(list.write('tea', updateOf({ a })));
    expect(objectIn(list.found('tea'))).toEqual({ ...value, a: 2 });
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

  it('deletes nothing while a new process cannot outvote it', () => {
    const cluster = testCluster(OPTIONS);
    gatewayOf(cluster, { expireAfterMs: 60_000 }).list.added('a');
    cluster.skew('a1', skewMs);
    const { list, transport } = gatewayOf(cluster, { expireAfterMs: 60_000 });
    transport.crash('c1');
    list.added('b');
    expect(list.items()).toEqual(['a', 'b']);
    transport.start('c1');
    cluster.advance(10_000);
    expect(list.items()).toEqual(['a', 'b']);
  });
});

it("[F39] the clocks of one zone's two hosts delete nothing, although they respond first", () => {
  const cluster = testCluster({ ...OPTIONS, nodesPerZone: 2 });
  const limits = { expireAfterMs: 600_000 };
  gatewayOf(cluster, limits).list.added('tea');
  for (const node of ['a1', 'a2']) cluster.skew(node, 3_600_000);
  const { list, stored, transport } = gatewayOf(cluster, limits);
  const call = transport.call.bind(transport);
  transport.call = (to, pattern, ...rest) =>
    pause(cluster.clock, pattern === PATTERNS.ring && !to.node!.startsWith('a') ? 200 : 0).pipe(
      concatMap(() => call(to, pattern, ...rest)),
    );
  expect([list.items(), stored.items()]).toEqual([['tea'], ['tea']]);
});

describe.each(['this release', '0.4.0'])('[F36] a row that changes between the pages of a read, on nodes of %s', (release) => {
  const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `i${at}`);

  /** `change` runs once, just before the second page of a whole row is read. */
  function changingList(limits: ListLimits, count: number, change: (other: ListStoreDriver) => Observable<unknown>) {
    const cluster = testCluster(OPTIONS);
    const { list, stored, transport } = gatewayOf(cluster, limits);
    stored.options.refreshAtMs = cluster.clock.wallMs();
    for (const add of chunksOf(names(count), 500)) stored.answer(stored.writeAll({ add }));
    const other = gatewayOf(cluster, {}, { node: 'b1' }).stored;
    other.options.refreshAtMs = cluster.clock.wallMs();
    let change$: Observable<unknown> = change(other);
    const call = transport.call.bind(transport);
    transport.call = (to, pattern, payload, context) => {
      const { after, whole } = payload as ListRequest;
      const page$ = call(to, pattern, release === '0.4.0' ? { ...Object(payload), since: undefined } : payload, context);
      if (pattern !== PATTERNS.list || after === undefined || !whole) return page$;
      const before$ = change$;
      change$ = of(null);
      return before$.pipe(concatMap(() => page$));
    };
    return { list, count: (): number => other.answer(other.page({ limit: 1 })).total! };
  }
  const moveFirst = (item: string) => (other: ListStoreDriver) => other.write(item, { ...other.add(), placement: 'first' });

  it('loses no item if it never exceeds its limit', () => {
    const replace = (other: ListStoreDriver) => other.writeAll({ remove: ['i7'], add: ['new'] });
    const { list, count } = changingList({ keepNewest: 600, expireAfterMs: YEAR_MS }, 600, replace);
    expect(list.answer(list.page({ limit: 1, withTotal: true })).items).toMatchObject([{ item: 'i0' }]);
    expect(count()).toBe(600);
  });

  it('shows an item that moves to the first page', () => {
    const { list } = changingList({ keepNewest: 600 }, 610, moveFirst('i550'));
    expect(list.found('i550')?.item).toBe('i550');
  });

  it('is trimmed all the same', () => {
    const { list, count } = changingList({ keepNewest: 600 }, 610, (other) => other.write('new', other.add()));
    list.found('i550');
    expect(count()).toBe(release === '0.4.0' ? 611 : 601);
    list.found('i550');
    expect(count()).toBe(600);
  });

  it.runIf(release !== '0.4.0')('is read completely', () => {
    const { list } = changingList({ keepNewest: 600 }, 600, moveFirst('i550'));
    const { items, more } = list.answer(list.page({ limit: 500, whole: true }));
    expect([items.length, items[0]!.item, more]).toEqual([600, 'i550', false]);
  });
});

it('[F36] a read that merges replicas does not count an item whose removal it has missed', () => {
  const { list, stored, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 2 });
  list.added('old', 'removed');
  const [, removed] = list.itemsInFull();
  list.answer(list.write('removed', { kind: 'remove' }));
  list.added('new');
  const call = transport.call.bind(transport);
  let readsLeft = 2;
  const merged = (page: ListReply): ListReply => ({
    ...page,
    items: page.items.toSpliced(1, 0, removed!),
    total: 3,
    achieved: { ...page.achieved, repaired: true },
  });
  transport.call = (to, pattern, ...rest) =>
    call(to, pattern, ...rest).pipe(
      map((reply) => (pattern === PATTERNS.list && readsLeft-- > 0 ? merged(reply as ListReply) : reply)),
    );
  expect([list.items(), stored.items()]).toEqual([
    ['old', 'new'],
    ['old', 'new'],
  ]);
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

it('a batch with its own dates fails on a node of 0.4.0, which would date it now', () => {
  const { list, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 5 });
  const call = transport.call.bind(transport);
  transport.call = (to, pattern, ...rest) =>
    call(to, pattern, ...rest).pipe(tap((reply) => Reflect.deleteProperty(Object(reply), 'datesEachAdd')));
  list.answer(list.writeAll({ add: ['a'] }));
  const { code, applied } = list.failure(list.writeAll({ add: [{ item: 'b', value: list.add().value, writtenAtMs: 1 }] }));
  expect([code, applied, list.items()]).toEqual(['STORE_TABLE_UNKNOWN', 'no', ['a']]);
});

it.each([{}, { condition: () => true }])(
  'an update %o cannot keep its date on a node of 0.4.0, which would refresh the item',
  (own) => {
    const { list, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 5 }, { table: 'user-maps' });
    list.answer(list.write('a', setOf({ count: 1 })));
    list.answer(list.write('a', updateOf({ count: 2 })));
    const call = transport.call.bind(transport);
    const asOldNode = { refreshAtMs: KEEP_DATE + 1, condition: undefined };
    transport.call = (to, pattern, payload, ...rest) =>
      call(to, pattern, pattern === PATTERNS.prepare ? { ...Object(payload), ...asOldNode } : payload, ...rest);
    list.options = { ...list.options, ...own, refreshAtMs: KEEP_DATE };
    const { code, applied } = list.failure(list.write('a', updateOf({ count: 3 })));
    expect([code, applied, objectIn(list.found('a'))]).toEqual(['STORE_TABLE_UNKNOWN', 'no', { count: 2 }]);
  },
);

it('a node confirms the limits in each kind of reply, as a client of 0.4.0 requires', () => {
  const { list, transport } = gatewayOf(testCluster(OPTIONS), { keepNewest: 1 });
  const confirmed = new Set<string>();
  const call = transport.call.bind(transport);
  transport.call = (to, pattern, ...rest) =>
    call(to, pattern, ...rest).pipe(tap((reply) => Object(reply).knowsLimits === true && confirmed.add(pattern)));
  list.added('a');
  for (const call$ of [list.page({ limit: 1 }), list.get('a'), list.writeAll({ add: ['b'] })]) list.answer<unknown>(call$);
  expect(confirmed).toEqual(new Set([PATTERNS.list, PATTERNS.get, PATTERNS.prepare, PATTERNS.prepareBatch]));
});
