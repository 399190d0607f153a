import { describe, expect, it } from 'vitest';
import type { RowKey } from '@app/contracts';
import { codeOf } from '../../testing/code-of.js';
import { addOf } from '../../testing/operations.js';
import type { TestCluster } from '../../testing/test-cluster.js';
import { testRegions } from '../../testing/test-regions.js';
import { stopLocalRepair, WithoutShipping } from '../../testing/without-shipping.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';

const NODES = ['a1', 'b1', 'c1'];
const users = (count: number): string[] => Array.from({ length: count }, (_, i) => `user-${i}`);

const rowsPulled = (cluster: TestCluster): number =>
  cluster.nodes.reduce((sum, node) => sum + cluster.node(node).regions.status().links[0]!.rowsPulled, 0);

function addTo(cluster: TestCluster, key: RowKey, item: string): void {
  const { delta } = cluster.run(cluster.node('a1').prepare({ ...key, item, operation: addOf() }, cluster.context()));
  cluster.run(cluster.node('a1').commit({ ...key, delta: delta! }, cluster.context()));
}

describe('pull rounds', () => {
  it('converge within a minute after a cut of ten minutes, and bring back no removed item', () => {
    const world = new WithoutShipping();
    const { us, eu } = world;
    for (const user of users(100)) us.add(user, 'old');
    world.catchUp();
    world.cut('us', 'eu');
    for (const [index, user] of users(100).entries()) {
      (index % 2 === 0 ? us : eu).remove(user, 'old');
      us.add(user, 'from-us');
      eu.add(user, 'from-eu');
    }
    world.advance(600_000);
    world.heal();
    world.advance(20_000);
    const lists = [us, eu].flatMap((region) => NODES.flatMap((node) => users(100).map((user) => region.locally(node, user))));
    expect(new Set(lists.map((list) => list.toSorted().join()))).toEqual(new Set(['from-eu,from-us']));
  });

  it('[G9] fill a new region with another ring, report progress, and let each row cross about once', () => {
    const world = new WithoutShipping({ linked: false, cluster: (region) => (region === 'eu' ? { nodesPerZone: 2 } : {}) });
    const { us, eu } = world;
    for (const user of users(500)) us.add(user, 'x');
    world.link('us', 'eu');
    const progress: number[] = [];
    while (progress.at(-1) !== 1 && progress.length < 200) {
      expect(() => world.serve('eu')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'copy-incomplete', 'region us'));
      world.advance(250);
      progress.push(world.linkAt().progress);
    }
    expect(progress).toEqual(progress.toSorted((a, b) => a - b));
    expect(progress.some((share) => share > 0 && share < 1)).toBe(true);
    world.serve('eu');
    expect(users(500).filter((user) => eu.list(user).length === 0)).toEqual([]);
    expect(rowsPulled(eu)).toBeLessThan(650);
  });

  it('[G9] a third region serves only once it has a watermark for both others', () => {
    const world = testRegions({ regions: ['us', 'eu'] });
    world.region('eu').add('ann', 'x');
    const asia = world.addRegion('asia');
    world.link('asia', 'us');
    world.advance(10_000);
    expect(() => world.serve('asia')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'link-missing', 'region eu'));
    world.link('asia', 'eu');
    world.advance(10_000);
    world.serve('asia');
    expect(asia.list('ann')).toEqual(['x']);
  });

  it('store a few rows at a time, so that a backlog does not flood the local replicas', () => {
    const world = new WithoutShipping();
    const { us, eu } = world;
    world.cut('us', 'eu');
    for (const user of users(1_000)) us.add(user, 'x');
    const pushesByInstant = new Map<string, number>();
    eu.network.onDelivery = ({ kind, from, to }) => {
      const key = `${from} ${to} ${Math.floor(eu.clock.monotonicMs())}`;
      if (kind === 'push') pushesByInstant.set(key, (pushesByInstant.get(key) ?? 0) + 1);
    };
    world.heal();
    world.catchUp();
    expect(rowsPulled(eu)).toBeGreaterThanOrEqual(1_000);
    expect(Math.max(...pushesByInstant.values())).toSatisfy((count: number) => count > 0 && count <= 32);
  });

  it('pull a row that exceeds one message', () => {
    const world = new WithoutShipping();
    world.cut('us', 'eu');
    for (const item of users(140)) world.us.add('ann', item, { value: 'v'.repeat(8_000) });
    world.heal();
    world.catchUp();
    expect(world.eu.list('ann')).toHaveLength(140);
  });

  it('neither copy nor list the regional rows, so that equal regions need one message per source', () => {
    const world = new WithoutShipping();
    const { us, eu } = world;
    const keys = us.node('a1').regions.links.regionalRows;
    for (const key of keys) addTo(us, key, 'x');
    addTo(us, { table: 'catalog', row: 'films' }, 'x');
    world.catchUp();
    world.catchUp();
    expect(keys.map((key) => eu.node('a1').rows.header(key).itemCount)).toEqual([0, 0, 0, 0]);
    expect(eu.node('a1').rows.header({ table: 'catalog', row: 'films' }).itemCount).toBe(1);
    const sent: string[] = [];
    world.loses = ({ kind, from }) => from === 'eu/a1' && ['compare', 'list'].includes(kind) && sent.push(kind) < 0;
    world.advance(30_000);
    expect(sent).toEqual(Array(6).fill('compare'));
  });

  it('do not list or pull the writes that are being shipped', () => {
    const world = testRegions({ regions: ['us', 'eu'] });
    const kinds = new Set<string>();
    world.wan.onDelivery = ({ kind }) => void kinds.add(kind);
    for (const [index, user] of users(600).entries()) {
      world.clusters[index % 2]!.add(user, 'x');
      world.advance(20);
    }
    expect(['compare', 'list', 'pull'].filter((kind) => kinds.has(kind))).toEqual(['compare']);
  });

  it('[G8] do not restore the vote of a node that has lost its disk', () => {
    const world = new WithoutShipping();
    const { us } = world;
    world.loses = ({ kind, from }) => kind === 'compare' && from.startsWith('eu');
    stopLocalRepair(us, 'c1');
    us.add('ann', 'x', { via: 'a1' });
    us.loseDisk('a1');
    us.crash('b1');
    us.network.onDelivery = null;
    us.start('a1');
    world.advance(40_000);
    expect(codeOf(() => us.list('ann', { via: 'c1' }))).toMatch(/^STORE_/);
    us.start('b1');
    world.advance(20_000);
    expect(us.locally('a1', 'ann')).toEqual(['x']);
  });

  it('[G8] restore the writes that had crossed after two zones lose their disks', () => {
    const world = new WithoutShipping();
    const { us } = world;
    stopLocalRepair(us, 'c1');
    world.loses = ({ kind, from }) => kind === 'compare' && from.startsWith('us');
    us.add('ann', 'x', { via: 'a1' });
    world.catchUp();
    for (const node of ['a1', 'b1']) us.loseDisk(node);
    us.network.onDelivery = null;
    world.start('us');
    world.advance(20_000);
    expect(us.list('ann')).toEqual([]);
    world.loses = () => false;
    world.advance(20_000);
    expect(us.list('ann')).toEqual(['x']);
  });
});
