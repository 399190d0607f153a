/** Updates of fields in a simulated cluster, in the schedules that the simulator rarely finds. */
import { describe, expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { openRetryToken, sealRetryToken } from '@app/list-store';
import { setOf, updateOf } from '@app/list-store/testing';
import { decodeDelta, decodeSeen, encodeSeen } from '@app/store';
import { testCluster, testRegions } from '@app/store/testing';
import { CART, cartIn } from './testing/cart.js';
import { clientOf } from './testing/client-of-cluster.js';

const OLDER_TABLES = STORED_TABLES.map((table) => ({ ...table, updatable: false }));
const DAY_MS = 86_400_000;

/** Activates the table, adds the item, and requests the activation of updates if `updates` is set. */
function openCart(cluster = testCluster(), updates = true) {
  const cart = cartIn(cluster);
  expect(() => cart.read()).toThrow('table user-maps is not active yet');
  cluster.advance(5_000);
  cart.write(setOf({ count: 1 }));
  if (updates) expect(() => cart.prepare(updateOf({ count: 2 }))).toThrow('field updates are not active yet');
  cluster.advance(180);
  return cart;
}

describe('[L12] updates', () => {
  it.each([0, 1_900])(
    '[F26] of different fields all survive, and merge into one version (inline bytes: %i)',
    (inlineRowBytes) => {
      const { cluster, prepare, commit, write, rice, stored } = openCart(testCluster({ settings: { inlineRowBytes } }));
      const concurrent = cluster.nodes.map((via) => prepare(updateOf({ [via]: true }), via));
      concurrent.toReversed().forEach(commit);
      expect(rice()).toEqual({ count: 1, a1: true, b1: true, c1: true });
      write(updateOf({ a1: false, b1: undefined }));
      cluster.advance(100);
      expect([rice(), stored()]).toEqual([{ count: 1, a1: false, c1: true }, [2, 2, 2]]);
    },
  );

  it('[F27] win over an earlier update with a fast clock, even if a concurrent update carries it', () => {
    const { cluster, prepare, commit, write, rice } = openCart();
    cluster.skew('c1', DAY_MS);
    write(updateOf({ count: 2 }), 'c1');
    const tick = prepare(updateOf({ done: true }), 'c1');
    write(updateOf({ count: 3 }));
    commit(tick);
    expect(rice()).toEqual({ count: 3, done: true });
  });

  it("[F27] win over the session's own late update with a fast clock", () => {
    const { cluster, prepare, commit, write, read, rice } = openCart();
    expect(decodeSeen(write(updateOf({ count: 0 })).seen).pending).toEqual([]);
    cluster.skew('c1', DAY_MS);
    const late = prepare(updateOf({ count: 2, done: true }), 'c1');
    write(updateOf({ count: 3 }), 'a1', read('b1', late.seen).seen);
    commit(late);
    expect(rice()).toEqual({ count: 3, done: true });
  });

  it.each(['before', 'after'])('[F28] leave nothing behind if they arrive %s a concurrent removal', (when) => {
    const { cluster, prepare, commit, stored } = openCart();
    const both = [prepare(updateOf({ note: 'private' })), prepare({ kind: 'remove' })];
    (when === 'before' ? both : both.toReversed()).forEach(commit);
    cluster.advance(100);
    expect(stored()).toEqual([0, 0, 0]);
  });

  it('[F28] leave nothing behind if they meet the removal in a snapshot', () => {
    const { cluster, prepare } = openCart();
    const deltas = [prepare(updateOf({ note: 'private' })), prepare({ kind: 'remove' })].map(({ delta }) => decodeDelta(delta!));
    const [a, b] = [cluster.node('a1').rows, cluster.node('b1').rows];
    [a, b].forEach((rows, at) => rows.apply(CART, deltas[at]!, () => {}));
    cluster.advance(20);
    a.takeStored([b.storedRow(CART, Infinity)!], () => {});
    expect(a.latestVersions(CART, 'rice')).toEqual([]);
  });

  it('[F28] survive a write that has not seen their cell', () => {
    const [here, there] = [openCart(), openCart(testCluster({ seed: 2 }))];
    const add = there.prepare(setOf({ count: 5 }));
    there.commit(add);
    here.commit(there.prepare(updateOf({ done: true })));
    here.write(updateOf({ count: 2 }));
    here.write({ kind: 'remove' });
    here.commit(add);
    expect(here.rice()).toEqual({ count: 5, done: true });
  });

  it('[F30] apply as a whole to a late add that an earlier update applies to', () => {
    const { prepare, commit, write, rice } = openCart();
    const late = prepare(setOf({ count: 7 }));
    write(updateOf({ a: 'phone' }), 'a1', late.seen);
    write(updateOf({ a: 'tv', b: 'tv' }));
    commit(late);
    expect(rice()).toEqual({ count: 7, a: 'tv', b: 'tv' });
  });

  it('[F30] stay whole on a late add, although a concurrent update won one field on the earlier value', () => {
    const { prepare, commit, write, rice } = openCart();
    const late = prepare(setOf({ count: 7 }));
    [prepare(updateOf({ a: 'phone', b: 'phone' }), 'a1', late.seen), prepare(updateOf({ a: 'tv' }))].forEach(commit);
    write(updateOf({ c: 'tv' }));
    commit(late);
    expect(rice()).toEqual({ count: 7, a: 'phone', b: 'phone', c: 'tv' });
  });

  it('[F30] win over an earlier update if they come between two late adds', () => {
    const { prepare, commit, write, rice } = openCart();
    const first = prepare(setOf({ count: 7 }));
    const second = prepare(setOf({ count: 8 }), 'a1', first.seen);
    write(updateOf({ a: 'phone' }), 'a1', second.seen);
    commit(first);
    write(updateOf({ a: 'tv' }));
    commit(second);
    expect(rice()).toEqual({ count: 8, a: 'tv' });
  });

  it('[F28] are cleared together with their value, even if the clear had seen only the update', () => {
    const { cluster, read, write, rice } = openCart();
    const before = decodeSeen(read().seen);
    write(setOf({ count: 2 }));
    const withValue = decodeSeen(read().seen).context;
    write(updateOf({ done: true }));
    // A third region can receive an update before the value that it applies to.
    const context = before.context.union(decodeSeen(read().seen).context.minus(withValue));
    const { store } = clientOf(cluster);
    const clear = () => cluster.run(store.clear({ ...CART, within: [encodeSeen({ ...before, context })] }, cluster.context()));
    clear();
    expect(read().items).toEqual([]);
    write(setOf({ count: 3 }));
    write(updateOf({ done: false }));
    clear();
    expect(rice()).toEqual({ count: 3, done: false });
  });

  it('fit in a retry token at their largest', () => {
    const operation = updateOf({ note: '"'.repeat(500), count: undefined });
    const { delta, item } = openCart().prepare(operation);
    const pending = { ...CART, item: 'rice', operation, delta: Uint8Array.from(delta!), result: item };
    const secrets = [{ id: 'one', key: new Uint8Array(32) }];
    expect(openRetryToken(sealRetryToken(pending, 'ann', secrets)!, 'ann', secrets)).toEqual(pending);
  });
});

describe('[M28] the format of updates', () => {
  it.each([false, true])('prevents a rollback only after an update (updated: %s)', (updates) => {
    let isOlder = false;
    const { cluster } = openCart(testCluster({ tablesOf: () => (isOlder ? OLDER_TABLES : undefined) }), updates);
    cluster.advance(60_000);
    cluster.restart('b1');
    expect(cluster.recovery('b1').hasUpdates === true).toBe(updates);
    isOlder = true;
    if (updates) expect(() => cluster.restart('b1')).toThrow('(field updates)');
    else cluster.restart('b1');
  });

  it('is not stored until every member supports it', () => {
    const { cluster, commit } = openCart(testCluster({ tablesOf: (node) => (node === 'c1' ? OLDER_TABLES : undefined) }));
    cluster.advance(10_000);
    expect(() => commit(openCart().prepare(updateOf({ count: 2 })))).toThrow('field updates are not active yet');
    expect(cluster.node('a1').members.status().features.waiting).toEqual([{ feature: 'field updates', for: ['c1'] }]);
  });

  it('reaches another region only after its upgrade, and other lists do not wait', () => {
    let older = 'eu';
    const world = testRegions({
      regions: ['us', 'eu'],
      cluster: (name) => ({ tablesOf: () => (name === older ? OLDER_TABLES : undefined) }),
    });
    const [us, eu] = [openCart(world.region('us')), cartIn(world.region('eu'))];
    world.advance(30_000);
    const { seen } = us.write(updateOf({ count: 2 }));
    us.cluster.add('ann', 'heat');
    world.advance(30_000);
    expect(eu.read('a1', seen).achieved.tokenAhead).toBe(true);
    expect([eu.rice(), eu.cluster.list('ann')]).toEqual([{ count: 1 }, ['heat']]);
    older = '';
    for (const node of eu.cluster.nodes) eu.cluster.restart(node);
    world.advance(60_000);
    eu.write(updateOf({ done: true }));
    world.advance(500);
    expect([us.rice(), eu.rice()]).toEqual(Array(2).fill({ count: 2, done: true }));
  });
});
