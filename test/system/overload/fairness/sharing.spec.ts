import { describe, expect, it } from 'vitest';
import { FOLLOWER_PRINCIPAL, nodeId, type RowKey, serviceContext, STORED_TABLES } from '@app/contracts';
import { testCluster } from '@app/store/testing';
import type { ReplicatedListStore } from '@app/store-client';
import { type Call, rowOf, SharedCluster } from './shared-cluster.js';

type Store = ReplicatedListStore;

const set =
  (store: Store, key: RowKey, item = 'item', bytes = 1): Call =>
  (context) =>
    store.write({ ...key, item, operation: { kind: 'add', value: new Uint8Array(bytes), placement: 'first' } }, context);
const page =
  (store: Store, key: RowKey): Call =>
  (context) =>
    store.list({ ...key, limit: 500 }, context);

const HOT = rowOf('hot', 'counters');
const FAVORITES = { table: 'favorites', row: 'ann' };

function scene() {
  const shared = new SharedCluster();
  const { cluster } = shared;
  /** Returns the longest time that a write took. */
  const slowestMs = (store: Store, key: RowKey): number => {
    const timesMs = [1, 2, 3].map(() => {
      const startMs = cluster.clock.monotonicMs();
      expect(shared.outcomeOf(set(store, key))).toBe('ok');
      return cluster.clock.monotonicMs() - startMs;
    });
    return Math.max(...timesMs);
  };
  const [noisy, shop, gateway] = [shared.client('noisy', 'counters'), shared.client('shop', 'wishes'), shared.client()];
  return { shared, cluster, slowestMs, noisy, shop, gateway };
}

it('a copy may pass the item limit, unless an application sends it', () => {
  const shared = new SharedCluster(
    testCluster({ tablesOf: () => STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: 1 })) }),
  );
  const [noisy, gateway] = [shared.client('noisy', 'counters'), shared.client()];
  const value = new Uint8Array(1);
  expect(shared.outcomeOf(set(noisy, HOT))).toBe('ok');
  const copy = { ...HOT, isCopy: true } as const;
  const copyWith = (store: Store): string[] => [
    shared.outcomeOf((context) => store.write({ ...copy, item: 'a', operation: { kind: 'add', value } }, context)),
    shared.outcomeOf((context) => store.addAll({ ...copy, items: [{ item: 'b', value }] }, context)),
    shared.cluster.run(store.writeAll({ ...copy, add: [{ item: 'c', value }] }, shared.cluster.context())).results[0]!.result,
  ];
  expect(copyWith(noisy)).toEqual(['LIST_FULL', 'LIST_FULL', 'rejected']);
  expect(copyWith(gateway)).toEqual(['ok', 'ok', 'added']);
});

describe('without any setting', () => {
  it.each<[string, (store: Store, loop: number) => Call]>([
    ['sets one item', (store) => set(store, HOT)],
    ['reads one list', (store) => page(store, HOT)],
    ['writes many rows', (store, loop) => set(store, rowOf(`user-${loop}`, 'counters'))],
    ['reads many lists', (store, loop) => page(store, rowOf(`user-${loop}`, 'counters'))],
  ])('an application that %s in 200 loops waits, and the others do not wait behind it', (_, callOf) => {
    const { shared, cluster, slowestMs, noisy, shop, gateway } = scene();
    const aloneMs = slowestMs(gateway, FAVORITES);
    const outcomes = shared.loops(200, (loop) => callOf(noisy, loop));
    cluster.advance(5);
    // Behind 200 calls, each of a write's two calls would take 100 ms.
    expect(slowestMs(shop, rowOf('ann', 'wishes'))).toBeLessThan(aloneMs + 50);
    expect(slowestMs(gateway, FAVORITES)).toBeLessThan(aloneMs + 50);
    expect(Object.keys(outcomes)).toEqual(['ok']);
  });

  it.each(['favorites', 'user-maps'])('a hot row of %s keeps few versions, and spares the other rows of its client', (table) => {
    const { shared, cluster, slowestMs, gateway } = scene();
    const [hot, other] = [
      { ...HOT, table },
      { ...rowOf('ann', 'counters'), table },
    ];
    const aloneMs = slowestMs(gateway, other);
    shared.loops(200, () => set(gateway, hot));
    cluster.advance(250);
    expect(cluster.node('a1').rows.versions(hot, 'item').length).toBeLessThanOrEqual(16);
    expect(slowestMs(gateway, other)).toBeLessThan(2 * aloneMs);
  });

  it('an application that has the node to itself never waits', () => {
    const { shared, cluster, noisy } = scene();
    shared.loops(100, (loop) => page(noisy, rowOf(`user-${loop}`, 'counters')));
    cluster.advance(10);
    const tenants = shared.tenants.get('a1')!;
    tenants.servedPeer(HOT);
    cluster.advance(10);
    expect(tenants.usage().calls).toMatchObject([{ application: 'noisy', list: 'counters', delayed: 0 }]);
    tenants.servedPeer(FAVORITES);
    cluster.advance(10);
    expect(tenants.usage().calls[0]!.delayed).toBeGreaterThan(0);
  });

  it('a row whose calls are rejected neither opens nor fills a circuit', () => {
    const { shared, cluster, slowestMs, noisy } = scene();
    const outcomes = shared.loops(1_200, () => set(noisy, HOT));
    cluster.advance(20);
    expect(outcomes['TOO_MANY_REQUESTS']).toBeGreaterThan(10);
    expect(slowestMs(noisy, rowOf('ann', 'counters'))).toBeLessThan(50);
    for (const node of cluster.nodes) expect(noisy.health.circuit('store-read', nodeId(node)).state).toBe('closed');
  });
});

describe('a follower that catches up', () => {
  function catchingUp(callsPerSecond = Infinity) {
    const { shared, cluster, slowestMs, shop, gateway } = scene();
    const pageOf = (loop: number): Call => page(shop, rowOf(`user-${loop}`, 'wishes'));
    const follow = (lanes: number): Record<string, number> =>
      shared.loops(lanes, (lane) => (context) => pageOf(-lane)(serviceContext(FOLLOWER_PRINCIPAL, context.deadlineMs)));
    shared.limit('shop', { callsPerSecond });
    return { shared, cluster, gateway, pageOf, follow, writeMs: () => slowestMs(shop, rowOf('ann', 'wishes')) };
  }

  it("uses what is left of the application's rate, and delays none of its requests", () => {
    const { cluster, follow, writeMs } = catchingUp(50);
    const aloneMs = writeMs();
    const reads = follow(160);
    cluster.advance(1_500);
    expect(writeMs()).toBeLessThan(aloneMs + 3);
    expect(reads['ok']).toBeGreaterThan(1.5 * 50);
  });

  it('keeps a tenth of the rate while requests exceed it', () => {
    const { shared, cluster, pageOf, follow } = catchingUp(20);
    const requests = shared.loops(60, pageOf);
    cluster.advance(1_000);
    const [before, reads] = [requests['ok']!, follow(40)];
    cluster.advance(3_000);
    const total = reads['ok']! + requests['ok']! - before;
    expect(reads['ok']! / total).toBeGreaterThan(0.08);
    expect(reads['ok']! / total).toBeLessThan(0.2);
    expect(total).toBeLessThanOrEqual(3 * 20 * 4);
  });

  it('without a rate, keeps only a few reads in flight ahead of a request', () => {
    const { cluster, follow, writeMs } = catchingUp();
    const aloneMs = writeMs();
    const reads = follow(80);
    cluster.advance(10);
    // Behind 80 reads, each of a write's two calls would take 40 ms.
    expect(writeMs()).toBeLessThan(aloneMs + 10);
    expect(Object.keys(reads)).toEqual(['ok']);
  });

  it('without a rate, makes one call at a time while requests are waiting', () => {
    const { shared, cluster, gateway, pageOf, follow } = catchingUp();
    shared.outcomeOf(page(gateway, FAVORITES));
    const [requests, reads] = [shared.loops(30, pageOf), follow(30)];
    cluster.advance(55);
    expect(reads['ok']).toBeGreaterThan(5);
    expect(requests['ok']).toBeGreaterThan(4 * reads['ok']!);
  });
});

describe("an operator's limit", () => {
  it('on the rate slows down the reads and writes of all replicas of that application, until it is lifted', () => {
    const { shared, cluster, slowestMs, noisy, shop } = scene();
    const replica = shared.client('noisy', 'counters');
    shared.limit('noisy', { callsPerSecond: 10 });
    const reads = shared.loops(40, (loop) => page(noisy, rowOf(`user-${loop}`, 'counters')));
    const writes = shared.loops(40, (loop) => set(replica, rowOf(`user-${loop}`, 'counters')));
    cluster.advance(4_000);
    for (const outcomes of [reads, writes]) {
      expect(Object.keys(outcomes).sort()).toEqual(['TOO_MANY_REQUESTS', 'ok']);
      expect(outcomes['ok']).toBeGreaterThan(30);
    }
    expect(reads['ok']! + writes['ok']!).toBeLessThanOrEqual(3 * (10 * (1 + 4) + 1));
    expect(slowestMs(shop, rowOf('ann', 'wishes'))).toBeLessThan(30);
    expect(shared.outcomeOf(page(noisy, { table: 'catalog', row: 'settings' }))).toBe('ok');
    const before = reads['ok']!;
    shared.limit('noisy', {});
    cluster.advance(300);
    expect(reads['ok']).toBeGreaterThan(before + 50);
  });

  it('on storage rejects whatever adds data, and a removal makes room', () => {
    const { shared, cluster, noisy, shop } = scene();
    const operation = { kind: 'add', value: new Uint8Array(1) } as const;
    const early = { ...HOT, item: 'early', operation };
    const { delta } = cluster.run(noisy.prepare(early, cluster.context()));
    shared.limit('noisy', { maxBytes: 10_000 });
    const outcomes = ['a', 'b', 'c', 'd'].map((item) => {
      cluster.advance(50);
      return shared.outcomeOf(set(noisy, HOT, item, 4_000));
    });
    expect(outcomes).toEqual(['ok', 'ok', 'ok', 'LIST_FULL']);
    const add = [{ item: 'e', value: operation.value }];
    expect(shared.outcomeOf((context) => noisy.writeAll({ ...HOT, add, remove: [] }, context))).toBe('LIST_FULL');
    expect(shared.outcomeOf((context) => noisy.addAll({ ...HOT, items: add }, context))).toBe('LIST_FULL');
    const pending = { ...early, delta: delta!, result: null };
    expect(shared.outcomeOf((context) => noisy.write({ ...early, pending }, context))).toBe('STORE_WRITE_UNCERTAIN');
    expect(cluster.node('b1').rows.itemNames(HOT).sort()).toEqual(['a', 'b', 'c']);
    expect(shared.outcomeOf(set(shop, rowOf('ann', 'wishes')))).toBe('ok');

    shared.limit('noisy', { maxBytes: 1_000 });
    expect(shared.outcomeOf((context) => noisy.write({ ...HOT, item: 'a', operation: { kind: 'remove' } }, context))).toBe('ok');
    expect(shared.outcomeOf((context) => noisy.clear(HOT, context))).toBe('ok');
    cluster.advance(50);
    expect(shared.tenants.get('a1')!.usage().applications).toContainEqual({ name: 'noisy', bytes: 0, maxBytes: 1_000 });
    expect(shared.outcomeOf(set(noisy, HOT))).toBe('ok');
  });
});
