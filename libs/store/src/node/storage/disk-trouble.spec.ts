/**
 * Tests failing and full disks in whole clusters, in virtual time. The affected node stops taking part in writes, and no read
 * fails.
 */
import { describe, expect, it } from 'vitest';
import { nodeKey } from '../../core/row/row-keys.js';
import { codeOf } from '../../testing/code-of.js';
import { addOf } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';

const READ_ONLY = { 'failing sync': { state: 'failed' }, 'full disk': { isFull: true } };

/** All replicas have x. Then the disk of a1 fails during a write that b1 coordinates. */
function failed(how: 'failing sync' | 'full disk'): TestCluster {
  const cluster = testCluster({ seed: 4 });
  cluster.add('ann', 'x', { via: 'a1' });
  cluster.add('bob', 'x', { via: 'a1' });
  cluster.advance(3_000);
  if (how === 'failing sync') cluster.failSyncs('a1');
  else cluster.fillDisk('a1');
  cluster.add('ann', 'y', { via: 'b1' });
  cluster.advance(100);
  expect(cluster.engine('a1')).toMatchObject(READ_ONLY[how]);
  return cluster;
}

describe.each(['failing sync', 'full disk'] as const)('[W9] a %s', (how) => {
  it('stops writes at that node, which refuses them before anything is sent', () => {
    const cluster = failed(how);
    expect(codeOf(() => cluster.add('ann', 'z', { via: 'a1' }))).toBe('STORE_READ_ONLY');
    const prepared = cluster.prepare('ann', 'z', { kind: 'add', value: Buffer.from('') }, { via: 'b1' });
    cluster.advance(50);
    const commit = cluster.commit('ann', prepared.result.delta!, { via: 'a1' });
    cluster.advance(50);
    expect([commit.error?.code, commit.error?.applied]).toEqual(['STORE_READ_ONLY', 'no']);
    expect(cluster.locally('b1', 'ann')).toEqual(['x', 'y']);
  });

  it('fails no write and no read that the others can serve', () => {
    const cluster = failed(how);
    cluster.add('ann', 'z', { via: 'b1' });
    cluster.remove('ann', 'x', { via: 'c1' });
    for (const via of ['b1', 'c1']) {
      expect(cluster.list('ann', { via })).toEqual(['y', 'z']);
      expect(cluster.list('bob', { via })).toEqual(['x']);
    }
  });

  it('leaves the node its vote for what it has: with another node away, reads still work', () => {
    const cluster = failed(how);
    cluster.crash('c1');
    expect(cluster.list('bob', { via: 'b1' })).toEqual(['x']);
    expect(cluster.list('bob', { via: 'a1' })).toEqual(['x']);
    expect(cluster.locally('a1', 'ann')).toEqual(['x']); // nothing after the failure counts
  });

  it('ends with a restart: nothing acknowledged is missing, and the node keeps its vote', () => {
    const cluster = failed(how);
    cluster.mendSyncs('a1');
    cluster.freeDisk('a1');
    cluster.powerLoss('a1');
    cluster.start('a1');
    cluster.advance(20_000);
    expect(cluster.node('a1').standing).toBe('healthy');
    expect(cluster.engine('a1').state).toBe('open');
    expect(cluster.locally('a1', 'ann')).toEqual(['x', 'y']); // from a hint
    cluster.add('ann', 'z', { via: 'a1' });
    for (const via of cluster.nodes) expect(cluster.list('ann', { via })).toEqual(['x', 'y', 'z']);
  });
});

it('[W9] three full disks serve reads, queue no further writes, and recover in place', () => {
  const cluster = failed('full disk');
  for (const name of cluster.nodes) cluster.fillDisk(name);
  for (const via of ['b1', 'c1']) expect(() => cluster.add('eve', 'x', { via, level: 'ONE' })).toThrow(/acknowledged|full/);
  const pendingCounts = () => cluster.nodes.map((name) => cluster.engine(name).stats().pendingBatches);
  const before = pendingCounts();
  cluster.advance(30_000);
  expect(pendingCounts()).toEqual(before);
  for (const via of cluster.nodes) expect(cluster.list('bob', { via })).toEqual(['x']);
  for (const name of cluster.nodes) cluster.freeDisk(name);
  cluster.advance(200);
  cluster.add('ann', 'z', { via: 'a1', level: 'ALL' });
  for (const name of cluster.nodes) cluster.powerLoss(name);
  for (const name of cluster.nodes) cluster.start(name);
  for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual(['x', 'y', 'z']);
});

describe('[W9] while a disk is failing', () => {
  it('its node still answers others that restart', () => {
    const cluster = failed('full disk');
    cluster.crash('c1');
    cluster.restart('b1');
    cluster.advance(500);
    expect(cluster.node('b1').standing).toBe('healthy');
    expect(cluster.list('bob', { via: 'b1' })).toEqual(['x']);
  });

  it.each(['failing sync', 'full disk'] as const)(
    '[F10] %s: a write prepared at its node reuses no dot in flight to that disk',
    (how) => {
      const cluster = testCluster({ seed: 4 });
      cluster.add('ann', 'x', { via: 'a1' });
      cluster.advance(3_000);
      const adding = cluster.prepare('ann', 'y', addOf(), { via: 'a1' });
      cluster.advance(50);
      const add = adding.result.delta!;
      const removing = cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'a1' }); // reads at a quorum, which takes a moment
      if (how === 'failing sync') cluster.failSyncs('a1');
      else cluster.fillDisk('a1');
      const added = cluster.commit('ann', add, { via: 'a1' });
      cluster.advance(50);
      expect([cluster.engine('a1'), added.state, removing.state]).toMatchObject([READ_ONLY[how], 'done', 'done']);
      const removed = cluster.commit('ann', removing.result.delta!, { via: 'b1' });
      cluster.advance(50);
      expect(removed.state).toBe('done');
      for (const via of ['b1', 'c1']) expect(cluster.list('ann', { via })).toEqual(['y']);
    },
  );

  it('the others do not go on repairing it in vain', () => {
    const cluster = failed('full disk');
    for (let number = 0; number < 100; number++) cluster.add(`user-${number}`, 'x', { via: 'b1' });
    cluster.advance(60_000);
    const repairs = (): number => cluster.nodes.reduce((sum, name) => sum + cluster.node(name).stats().asked.pull, 0);
    const before = repairs();
    cluster.advance(60_000);
    expect(repairs() - before).toBeLessThan(200); // 1,200 if each round tried all rows
    cluster.freeDisk('a1');
    cluster.restart('a1');
    cluster.advance(20_000);
    expect(cluster.locally('a1', 'user-99')).toEqual(['x']);
  });

  it('a node that lost its disk can also be rebuilt from it', () => {
    const cluster = failed('failing sync');
    cluster.loseDisk('b1');
    cluster.start('b1');
    cluster.advance(25_000);
    expect(cluster.node('b1').stats().slotSync).toMatchObject({ waitingSlots: 0 });
    expect(cluster.list('ann', { via: 'b1' })).toEqual(['x', 'y']);
  });
});

it.each([
  ['membership', 'membership'],
  ['directory', 'n\0directory'],
])(
  '[W1] a node whose record of its %s has rotted starts after a clean stop, as the member that it was and with its vote',
  (_, name) => {
    const cluster = testCluster({ seed: 4 });
    cluster.setWeight('b1', 2); // so that falling back to the initial membership would be wrong
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(3_000);
    const { membership, witness } = cluster.node('a1').stats();
    cluster.table('a1').rot(nodeKey(name));
    cluster.shutDown('a1');
    cluster.advance(500);
    cluster.start('a1');
    cluster.advance(3_000);
    const after = cluster.node('a1').stats();
    expect([after.membership, after.witness]).toMatchObject([
      { epoch: membership.epoch, isInDoubt: false },
      { standing: 'healthy', directory: { id: witness.directory.id } },
    ]);
    expect(cluster.list('ann', { via: 'a1', level: 'ONE' })).toEqual(['x']);
  },
);
