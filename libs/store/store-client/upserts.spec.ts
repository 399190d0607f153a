/** Upserts in a simulated cluster, for what the model (upsert-model.spec.ts) leaves out: storage, limits, paging and releases. */
import { describe, expect, it } from 'vitest';
import { STORED_TABLES, type Operation } from '@app/contracts';
import { setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { decodeSeen, encodeSeen, seenAfterLostClear } from '@app/store';
import { testCluster, testRegions } from '@app/store/testing';
import { CART, cartIn } from './testing/cart.js';
import { clientOf } from './testing/client-of-cluster.js';

const REMOVE = { kind: 'remove' } as const;
const upsert = (fields: object): Operation => upsertOf(fields, { count: 1 });

/** Activates the table, and the feature that `first` needs. */
function openCart(cluster = testCluster(), first = upsert({ a: 1 })) {
  const cart = cartIn(cluster);
  expect(() => cart.read()).toThrow('table user-maps is not active yet');
  cluster.advance(5_000);
  expect(() => cart.prepare(first)).toThrow('are not active yet');
  cluster.advance(180);
  return cart;
}

describe('[L13] upserts', () => {
  it.each([0, 1_900])(
    '[F32] merge into one item, which survives a restart and can be moved (inline bytes: %i)',
    (inlineRowBytes) => {
      const { cluster, prepare, commit, write, read, rice, stored } = openCart(testCluster({ settings: { inlineRowBytes } }));
      const [first, ...others] = cluster.nodes.map((via) => prepare(upsert({ [via]: true }), via));
      others.forEach(commit);
      const move = prepare({ kind: 'move', placement: 'first' });
      [move, first!].forEach(commit);
      for (const node of cluster.nodes) cluster.restart(node);
      cluster.advance(5_000);
      expect(rice()).toEqual({ count: 1, a1: true, b1: true, c1: true });
      expect(read().items.map(({ position }) => position)).toEqual([move.item!.position]);
      write(REMOVE);
      cluster.advance(100);
      expect(stored()).toEqual([0, 0, 0]);
    },
  );

  it('[F33] stay small after a crowd has created the item', () => {
    const { prepare, commit, write, rice } = openCart();
    const names = Array.from({ length: 40 }, (_, at) => `f${at}`);
    names.map((name) => prepare(upsert({ [name]: 1 }))).forEach(commit);
    const fields = Object.fromEntries(names.slice(1).map((name) => [name, 2]));
    write(upsert(fields));
    expect(rice()).toEqual({ count: 1, f0: 1, ...fields });
  });

  it("[F34] survive the session's late clear, with one creation for all of them", () => {
    const { cluster, prepare, commit, write, rice, stored } = openCart();
    const before = decodeSeen(write(setOf({ count: 5 })).seen);
    const late = prepare(REMOVE);
    let seen = encodeSeen(seenAfterLostClear(before, before));
    for (const name of 'abc') ({ seen } = write(upsert({ [name]: 1 }), 'a1', seen));
    commit(late);
    cluster.advance(100);
    expect([rice(), stored()]).toEqual([{ count: 1, a: 1, b: 1, c: 1 }, [2, 2, 2]]);
    write(REMOVE);
    expect(cluster.node('a1').rows.latestHeader(CART).voided.isEmpty).toBe(true);
  });

  it("[F35] end with another device's clear, together with the failed attempt that they repeat", () => {
    const { cluster, prepare, commit, write, read } = openCart();
    const failed = prepare(upsert({ a: 1 }));
    write(upsert({ a: 1 }), 'a1', failed.seen);
    cluster.run(clientOf(cluster).store.clear(CART, cluster.context()));
    commit(failed);
    expect(read().items).toEqual([]);
  });

  it.each([0, 1_900])('[F28] do not uncover an update that was waiting during a clear (inline bytes: %i)', (inlineRowBytes) => {
    const { cluster, prepare, commit, write, read, rice, stored } = openCart(testCluster({ settings: { inlineRowBytes } }));
    const late = prepare(upsert({ a: 1 }));
    write(setOf({ count: 5 }));
    const removal = prepare(REMOVE);
    write(updateOf({ secret: 1 }), 'a1', late.seen);
    commit(removal);
    cluster.advance(100);
    expect([read().items, stored()]).toEqual([[], [1, 1, 1]]);
    cluster.run(clientOf(cluster).store.clear(CART, cluster.context()));
    cluster.advance(100);
    expect(stored()).toEqual([0, 0, 0]);
    commit(late);
    expect(rice()).toBeNull();
  });

  it.each(['during', 'after'])(
    '[F35] do not uncover a cleared field that an update carries, which arrives %s the clear',
    (when) => {
      const { cluster, prepare, commit, write, read, rice } = openCart();
      const late = prepare(upsert({ a: 1 }));
      write(setOf({ count: 5 }));
      const carrier = prepare(updateOf({ b: 1 }), 'a1', write(updateOf({ secret: 1 }), 'a1', late.seen).seen);
      const within = [read().seen];
      if (when === 'during') commit(carrier);
      cluster.run(clientOf(cluster).store.clear({ ...CART, within }, cluster.context()));
      [carrier, late].forEach(commit);
      expect(rice()).toBeNull();
    },
  );

  it('[F35] do not outlive an eviction together with a late set', () => {
    const { cluster, prepare, commit, write, read, rice } = openCart();
    const late = prepare(setOf({ count: 7 }));
    write(upsert({ b: 1 }), 'a1', write(upsert({ a: 1 }), 'a1', late.seen).seen);
    const concurrent = prepare(upsert({ c: 1 }));
    cluster.run(clientOf(cluster).store.retention.evict({ ...CART, ...read() }, cluster.context()));
    [concurrent, late].forEach(commit);
    expect(rice()).toEqual({ count: 7 });
  });

  it('[F29] cannot be retried if they found an item that has since been removed', () => {
    const { cluster, prepare, write } = openCart();
    write(setOf({ count: 5 }));
    const request = { ...CART, item: 'rice', operation: upsert({ a: 1 }) };
    const { delta, item, seen } = prepare(request.operation, 'a1', prepare({ kind: 'move', placement: 'last' }).seen);
    write(REMOVE);
    const pending = { ...request, delta: delta!, result: item, basis: seen };
    expect(() => cluster.run(clientOf(cluster).store.write({ ...request, pending }, cluster.context()))).toThrow('was removed');
  });

  it('need room only for a new item, and reserve it', () => {
    const tables = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: 1 }));
    const { cluster, prepare, commit, write, rice } = openCart(testCluster({ tablesOf: () => tables }));
    const both = [prepare(upsert({ a: 1 })), prepare(upsert({ b: 1 }))];
    const tea$ = cluster.node('a1').prepare({ ...CART, item: 'tea', operation: upsert({ a: 1 }) }, cluster.context());
    expect(() => cluster.run(tea$)).toThrow('at most 1 items');
    both.forEach(commit);
    write(upsert({ c: 1 }));
    expect(rice()).toEqual({ count: 1, a: 1, b: 1, c: 1 });
  });

  it('[M28] are stored in a region only once all its nodes have confirmed the format, and then merge across regions', () => {
    const world = testRegions({ regions: ['us', 'eu'] });
    const [us, eu] = [openCart(world.region('us'), updateOf({ a: 1 })), cartIn(world.region('eu'))];
    world.advance(30_000);
    const active = (): readonly string[] => eu.cluster.node('a1').members.status().features.active;
    expect(active()).toContain('field updates');
    eu.cluster.crash('c1');
    expect(() => us.prepare(upsert({ a: 1 }))).toThrow('upserts are not active yet');
    world.advance(5_000);
    const [first, second] = [us.prepare(upsert({ a: 1 })), us.prepare(upsert({ b: 1 }))];
    us.commit(first);
    world.advance(30_000);
    expect(() => eu.commit(second)).toThrow('upserts are not active yet');
    expect(eu.rice()).toBeNull();
    eu.cluster.restart('c1');
    world.advance(40_000);
    eu.commit(second);
    world.advance(500);
    expect([us.rice(), eu.rice()]).toEqual(Array(2).fill({ count: 1, a: 1, b: 1 }));
  });
});
