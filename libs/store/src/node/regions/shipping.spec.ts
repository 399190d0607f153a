import { describe, expect, it } from 'vitest';
import { STORED_TABLES, serviceContext } from '@app/contracts';
import { encodeShipment, encodeWrite } from '../../core/regions/shipment.js';
import { decodeDelta, encodeDelta } from '../../core/row/delta.js';
import { decodeBatch, deltasOf } from '../../core/row/prepared-batch.js';
import { codeOf } from '../../testing/code-of.js';
import { addOf, favorites } from '../../testing/operations.js';
import type { TestCluster } from '../../testing/test-cluster.js';
import { testRegions, type TestRegionsOptions } from '../../testing/test-regions.js';

/** Long enough for a shipment, and too short for a pull round, which waits a second before it lists a difference. */
const CROSSING_MS = 200;
const NODES = ['a1', 'b1', 'c1'];

function twoRegions(options: TestRegionsOptions = {}) {
  const world = testRegions({ regions: ['us', 'eu'], ...options });
  return { world, us: world.region('us'), eu: world.region('eu') };
}

const total = (cluster: TestCluster, count: 'shippedWrites' | 'outboxWrites' | 'droppedWrites'): number =>
  cluster.nodes.flatMap((node) => cluster.node(node).regions.status().links).reduce((sum, link) => sum + link[count], 0);

function preparedAdd(cluster: TestCluster, item: string): Uint8Array {
  return cluster.run(cluster.node('a1').prepare({ ...favorites('ann'), item, operation: addOf() }, cluster.context())).delta!;
}

function writeBatch(cluster: TestCluster, added: readonly string[], remove: readonly string[] = []): void {
  const add = added.map((item) => ({ item, value: Buffer.from(item) }));
  const { batch } = cluster.run(cluster.node('a1').prepareBatch({ ...favorites('ann'), add, remove }, cluster.context()));
  const deltas = deltasOf(decodeBatch(batch, [...added, ...remove])).map((delta) => encodeDelta(delta));
  cluster.run(cluster.node('a1').commitAll({ ...favorites('ann'), deltas }, cluster.context()));
}

describe('shipping', () => {
  it('puts adds, moves, removals and batches on every replica of every region after one crossing', () => {
    const world = testRegions({ regions: 3 });
    const [home] = world.clusters as [TestCluster];
    for (const item of ['x', 'y', 'z']) home.add('ann', item, { value: item });
    home.move('ann', 'z', 'first');
    home.remove('ann', 'x');
    writeBatch(home, ['v', 'w'], ['y']);
    world.advance(CROSSING_MS);
    for (const region of world.clusters) {
      expect(NODES.map((node) => region.locally(node, 'ann').join(''))).toEqual(['zvw', 'zvw', 'zvw']);
      expect(region.digestAt('c1', 'ann')).toBe(home.digestAt('a1', 'ann'));
    }
    world.advance(1_000);
    expect(world.clusters.map((region) => total(region, 'shippedWrites'))).toEqual([12, 0, 0]);
  });

  it('ships a write once, however often it is committed', () => {
    const { world, us, eu } = twoRegions();
    const delta = preparedAdd(us, 'x');
    for (const via of ['a1', 'b1', 'a1']) {
      us.commit('ann', delta, { via });
      world.advance(30);
    }
    world.advance(CROSSING_MS);
    eu.commit('ann', delta);
    world.advance(1_000);
    expect([total(us, 'shippedWrites'), total(eu, 'shippedWrites')]).toEqual([1, 0]);
  });

  it('reaches the replicas of a region whose ring is different', () => {
    const { world, us, eu } = twoRegions({ cluster: (name) => ({ nodesPerZone: name === 'eu' ? 2 : 1 }) });
    const users = Array.from({ length: 12 }, (_, index) => `user-${index}`);
    for (const user of users) us.add(user, 'x');
    world.advance(CROSSING_MS);
    for (const user of users) expect(eu.replicasOf(user).map((node) => eu.locally(node, user))).toEqual([['x'], ['x'], ['x']]);
  });

  it.each(['crash', 'stop'] as const)('turns to another replica after a %s of the receiver', (fault) => {
    const { world, us, eu } = twoRegions();
    eu[fault]('a1');
    us.add('ann', 'x', { via: 'a1' });
    world.advance(1_500);
    expect([total(us, 'shippedWrites'), eu.locally('b1', 'ann')]).toEqual([1, ['x']]);
  });

  it('acknowledges a write only when a quorum of the region has it', () => {
    const { world, us, eu } = twoRegions();
    for (const node of ['b1', 'c1']) eu.crash(node);
    us.add('ann', 'x', { via: 'a1' });
    world.advance(2_000);
    expect([total(us, 'shippedWrites'), total(us, 'outboxWrites')]).toEqual([0, 1]);
    eu.start('b1');
    world.clock.runUntil(() => total(us, 'shippedWrites') === 1, 20_000);
    expect([total(us, 'shippedWrites'), eu.locally('b1', 'ann')]).toEqual([1, ['x']]);
  });

  it('keeps writes during a cut, reports their age, and ships them afterwards', () => {
    const { world, us, eu } = twoRegions();
    world.cut('us', 'eu');
    us.add('ann', 'x', { via: 'a1' });
    world.advance(60_000);
    expect(world.status('us').links[0]).toMatchObject({ outboxWrites: 1, delayMs: expect.closeTo(60_000, -2) });
    world.heal();
    world.advance(4_000);
    expect([total(us, 'shippedWrites'), total(us, 'outboxWrites'), eu.list('ann')]).toEqual([1, 0, ['x']]);
  });

  it('delays a clean stop until the outbox is empty, but not for a region that is down', () => {
    const { world, us, eu } = twoRegions();
    const flush = (withinMs: number): boolean => {
      let isFlushed = false;
      us.node('a1').regions.shipping.flush(() => (isFlushed = true));
      return world.clock.runUntil(() => isFlushed, withinMs);
    };
    us.add('ann', 'x', { via: 'a1' });
    expect([flush(300), eu.locally('a1', 'ann')]).toEqual([true, ['x']]);
    world.cut('us', 'eu');
    world.advance(5_000);
    us.add('ann', 'y', { via: 'a1' });
    expect(flush(1)).toBe(true);
  });

  it('forgets the outbox of a region that is unlinked', () => {
    const { world, us, eu } = twoRegions();
    world.cut('us', 'eu');
    us.add('ann', 'x');
    world.unlink('us', 'eu');
    world.heal();
    world.advance(10_000);
    expect([world.status('us').links, eu.list('ann')]).toEqual([[], []]);
  });

  it('does not enforce the item limit, which then rejects only new items', () => {
    const tables = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: 2 }));
    const { world, us, eu } = twoRegions({ cluster: { settings: { tables } } });
    writeBatch(us, ['a', 'b']);
    writeBatch(eu, ['c', 'd']);
    world.advance(CROSSING_MS);
    expect([us.list('ann').sort().join(''), eu.list('ann').sort().join('')]).toEqual(['abcd', 'abcd']);
    expect(codeOf(() => eu.add('ann', 'e'))).toBe('LIST_FULL');
    eu.add('ann', 'a');
    eu.move('ann', 'd', 'first');
    eu.remove('ann', 'b');
    expect(eu.list('ann').join('')).toBe('dac');
  });

  it('ships the catalog and declared lists, but not the settings', () => {
    const { world, us, eu } = twoRegions();
    const keys = [
      { table: 'catalog', row: 'films' },
      { table: 'user-sets', row: 'ann~seen' },
      { table: 'user-maps', row: 'ann~notes' },
      { table: 'catalog', row: 'settings' },
    ];
    const node = us.node('a1');
    // The first request activates the tables of declared lists.
    us.begin(node.list({ ...keys[1]!, limit: 1 }, us.context()));
    world.advance(10_000);
    for (const key of keys) {
      const { delta } = us.run(node.prepare({ ...key, item: 'x', operation: addOf() }, us.context()));
      us.run(node.commit({ ...key, delta: delta! }, us.context()));
    }
    world.advance(CROSSING_MS);
    expect(keys.map((key) => eu.node('a1').rows.item(key, 'x') !== null)).toEqual([true, true, true, false]);
    expect([total(us, 'shippedWrites') + total(us, 'outboxWrites'), total(us, 'droppedWrites')]).toEqual([3, 0]);
  });

  it('rejects the writes of a shipment that must not be stored, and commits the others', () => {
    const { us, eu } = twoRegions();
    const deltas = [decodeDelta(preparedAdd(us, 'x'))];
    const writes = [
      { key: { table: 'user-sets', row: 'ann~seen' }, deltas },
      { key: { table: 'catalog', row: 'settings' }, deltas },
      { key: favorites('ann'), deltas },
      { key: favorites(''), deltas },
      { key: favorites('bob'), deltas: [] },
    ];
    const send = (shipment: Uint8Array) =>
      eu.run(eu.node('a1').regions.answers.answer('us', { kind: 'ship', shipment }, serviceContext('test', Infinity)));
    expect(send(encodeShipment(writes.map(encodeWrite)))).toMatchObject({ failed: [0, 1, 3, 4] });
    expect(eu.list('ann')).toEqual(['x']);
    expect(codeOf(() => send(Uint8Array.of(9)))).toBe('REQUEST_INVALID');
  });
});

describe('[G1] an add that finds its item in a linked cluster', () => {
  it.each([
    ['a single add', (cluster: TestCluster) => cluster.add('ann', 'x', { value: 'other' })],
    ['a batch', (cluster: TestCluster) => writeBatch(cluster, ['x'])],
  ])('survives an older removal from another region, with its value, date and position: %s', (_, addAgain) => {
    const { world, us, eu } = twoRegions();
    us.add('ann', 'y');
    us.add('ann', 'x', { value: 'first' });
    us.move('ann', 'x', 'first');
    world.advance(CROSSING_MS);
    const before = eu.page('ann').items;
    us.remove('ann', 'x');
    addAgain(eu);
    world.advance(CROSSING_MS);
    expect([us.page('ann').items, eu.page('ann').items]).toEqual([before, before]);
  });

  it('survives the older removal of a region that was unlinked at the time', () => {
    const { world, us, eu } = twoRegions();
    us.add('ann', 'x', { level: 'EACH_QUORUM' });
    world.cut('us', 'eu');
    us.remove('ann', 'x');
    world.unlink('eu', 'us');
    eu.add('ann', 'x');
    world.heal();
    world.link('us', 'eu');
    expect(eu.list('ann', { level: 'EACH_QUORUM' })).toEqual(['x']);
  });

  it('writes nothing in an import', () => {
    const { us } = twoRegions();
    us.add('ann', 'x');
    const request = { ...favorites('ann'), items: [{ item: 'x', value: Buffer.of() }] };
    expect(us.run(us.node('a1').prepareAll(request, us.context())).deltas).toEqual([]);
  });
});
