import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { decodeDelta } from '../../core/row/delta.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { testRegions } from '../../testing/test-regions.js';
import type { DiskLevel } from '../storage/disk-reserve.js';
import { failureOf } from '../store-error.js';

const NO_ROOM = expect.objectContaining({ reasonCode: 'disk-reserve', applied: 'no', breaker: 'ignores' });

function setLevel(cluster: TestCluster, level: DiskLevel, names: readonly string[] = cluster.nodes): void {
  for (const name of names) cluster.node(name).room.setLevel(level);
  cluster.advance(50);
}

function clusterWithX(): TestCluster {
  const cluster = testCluster({ seed: 3 });
  cluster.add('ann', 'x', { level: 'ALL' });
  return cluster;
}

describe.each(['reserve', 'spent'] as const)('[W15] with all disks at the level %s', (level) => {
  it('every write that adds data is rejected without effect, until there is room', () => {
    const cluster = clusterWithX();
    const [node, row, items] = [cluster.node('a1'), favorites('ann'), [{ item: 'y', value: Buffer.of() }]];
    const prepare = () => cluster.run(node.prepare({ ...row, item: 'y', operation: addOf() }, cluster.context()));
    const delta = prepare().delta!;
    setLevel(cluster, level);
    for (const write of [
      prepare,
      () => cluster.move('ann', 'x', 'first'),
      () => cluster.run(node.prepareBatch({ ...row, add: items, remove: ['x'] }, cluster.context())),
      () => cluster.run(node.prepareAll({ ...row, items }, cluster.context())),
      () => cluster.run(node.commit({ ...row, delta, level: 'ONE' }, cluster.context())),
      () => cluster.run(node.commitAll({ ...row, deltas: [delta] }, cluster.context())),
    ])
      expect(write).toThrow(NO_ROOM);
    expect(cluster.list('ann', { level: 'ALL' })).toEqual(['x']);
    setLevel(cluster, 'low');
    cluster.add('ann', 'y', { level: 'ALL' });
  });

  it('a periodic table is served again after all nodes have crashed', () => {
    const tables = STORED_TABLES.map((table) =>
      table.name === 'favorites' ? { ...table, durability: 'periodic' as const } : table,
    );
    const cluster = testCluster({ seed: 3, settings: { tables } });
    const delta = decodeDelta(cluster.prepare('ann', 'x', addOf()).result.delta!);
    cluster.node('a1').rows.applyAll(favorites('ann'), [delta], () => {});
    cluster.advance(50);
    for (const name of cluster.nodes) cluster.crash(name);
    for (const name of cluster.nodes) {
      cluster.restart(name);
      cluster.node(name).room.setLevel(level);
    }
    cluster.advance(60_000);
    expect(cluster.list('ann', { level: 'ALL' })).toEqual(['x']);
  });

  it('removals, settings and new nodes work', () => {
    const cluster = clusterWithX();
    cluster.add('ann', 'y', { level: 'ALL' });
    setLevel(cluster, level);
    cluster.remove('ann', 'x', { level: 'ALL' });
    const [node, row] = [cluster.node('a1'), { table: 'catalog', row: 'settings', level: 'ALL' } as const];
    const { delta } = cluster.run(node.prepare({ ...row, item: 'limit', operation: addOf() }, cluster.context()));
    cluster.run(node.commit({ ...row, delta: delta! }, cluster.context()));
    expect(node.room.removals).toBe(1);
    expect(cluster.locally(cluster.replaceNode('b1'), 'ann')).toEqual(['y']);
  });
});

describe('[W15] with unequal disks', () => {
  it('one node at its reserve stops no adds, but two do, also through the third', () => {
    const cluster = clusterWithX();
    setLevel(cluster, 'reserve', ['a1']);
    for (const via of cluster.nodes) cluster.add('ann', via, { via });
    setLevel(cluster, 'reserve', ['b1']);
    cluster.advance(20_000);
    expect(cluster.locally('a1', 'ann')).toHaveLength(4);
    expect(() => cluster.add('ann', 'y', { via: 'c1' })).toThrow(NO_ROOM);
    // It returns with a larger disk.
    cluster.restart('b1');
    cluster.advance(7_000);
    cluster.add('ann', 'y', { via: 'c1' });
  });

  it('a node whose margin is spent stores only removals, and catches up once it has room', () => {
    const cluster = clusterWithX();
    setLevel(cluster, 'spent', ['a1']);
    cluster.add('ann', 'y', { via: 'b1' });
    cluster.remove('ann', 'x', { via: 'b1' });
    for (const via of ['b1', 'c1']) expect(cluster.list('ann', { via })).toEqual(['y']);
    expect(() => cluster.run(cluster.node('a1').watch(favorites('ann'), cluster.context()))).toThrow('reserve');
    cluster.advance(30_000);
    expect(cluster.locally('a1', 'ann')).toEqual([]);
    setLevel(cluster, 'ok');
    cluster.advance(30_000);
    expect(cluster.locally('a1', 'ann')).toEqual(['y']);
  });

  it.each(['a1', 'b1'])('such a node stores what a read through %s needs when another zone is lost, and nothing else', (via) => {
    const cluster = clusterWithX();
    setLevel(cluster, 'spent', ['a1']);
    for (const user of ['ann', 'bob']) cluster.add(user, 'y', { via: 'b1' });
    cluster.advance(5_000);
    cluster.crash('c1');
    expect(cluster.list('ann', { via })).toEqual(['x', 'y']);
    cluster.remove('ann', 'x', { via });
    cluster.advance(30_000);
    expect([cluster.locally('a1', 'bob'), cluster.node('a1').stats().hints.waitingCount]).toEqual([[], 0]);
  });

  it.each(['is rebuilt', 'hands its rows over'])('such a node stores what a read needs while another %s', (event) => {
    const cluster = clusterWithX();
    setLevel(cluster, 'spent', ['a1']);
    const users = Array.from({ length: 100 }, (_, at) => `user-${at}`);
    for (const user of users) cluster.add(user, 'y', { via: 'b1' });
    cluster.advance(5_000);
    if (event === 'is rebuilt') {
      cluster.loseDisk('c1');
      cluster.advance(5_000);
      cluster.start('c1');
    } else {
      const joiner = cluster.newNode('c');
      cluster.node(joiner).setRebuildRate(1_000);
      cluster.beginChange({ kind: 'join', member: cluster.memberOf(joiner) });
    }
    for (const user of users) {
      expect(cluster.list(user, { via: 'b1' })).toEqual(['y']);
      cluster.advance(20);
    }
  });

  it('some replica serves every read while levels change and a node joins', async () => {
    const property = fc.property(fc.nat(), (seed) => {
      const [cluster, random] = [testCluster({ seed }), new SeededRandom(seed)];
      const succeeds = (request: (via: string) => unknown) =>
        cluster.nodes.some((via) => failureOf(() => request(via)) === undefined);
      for (let step = 0; step < 60; step++) {
        if (step === 20) {
          const joiner = cluster.newNode('c');
          cluster.node(joiner).setRebuildRate(1_000);
          cluster.beginChange({ kind: 'join', member: cluster.memberOf(joiner) });
        }
        setLevel(cluster, random.pick(['low', 'low', 'reserve', 'spent']), [random.pick(cluster.nodes)]);
        succeeds((via) => cluster.add(`user-${random.below(5)}`, `film-${step}`, { via }));
        const user = `user-${random.below(5)}`;
        expect(
          succeeds((via) => cluster.list(user, { via })),
          `step ${step}`,
        ).toBe(true);
      }
    });
    await fc.assert(property, { numRuns: 3, endOnFailure: true });
  });

  it('a rebuild does not count until its rows fit', () => {
    const cluster = clusterWithX();
    cluster.advance(3_000);
    cluster.loseDisk('a1');
    cluster.start('a1');
    setLevel(cluster, 'spent', ['a1']);
    cluster.advance(25_000);
    expect(() => cluster.list('ann', { via: 'a1', level: 'ONE' })).toThrow(expect.objectContaining({ code: 'STORE_NOT_SYNCED' }));
    setLevel(cluster, 'ok');
    cluster.advance(25_000);
    expect(cluster.list('ann', { via: 'a1', level: 'ONE' })).toEqual(['x']);
  });

  it('a region without room takes only removals from another, and catches up later', () => {
    const world = testRegions({ regions: ['us', 'eu'] });
    const [us, eu] = [world.region('us'), world.region('eu')];
    us.add('ann', 'x');
    world.advance(500);
    setLevel(eu, 'spent');
    world.advance(5_000);
    us.add('bob', 'y');
    us.remove('ann', 'x');
    world.advance(30_000);
    expect([eu.list('ann'), eu.list('bob')]).toEqual([[], []]);
    setLevel(eu, 'ok');
    world.advance(60_000);
    expect(eu.list('bob')).toEqual(['y']);
  });
});
