import { nodeId } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import type { TableSchema } from '../../core/row/table-schema.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';

const NOTES: TableSchema = { name: 'notes', siblings: 'latest', maxItemsPerRow: 100 };
const FAVORITES: TableSchema = { name: 'favorites', siblings: 'earliest', maxItemsPerRow: 100, addedLater: true };

/**
 * A cluster in which only the nodes in `upgraded` run a release with the table `favorites`. `upgrade` and `goBack` restart a node
 * on the newer or older release.
 */
function mixedCluster(upgraded: readonly string[], nodesPerZone = 1, added = [FAVORITES]) {
  const newer = new Set(upgraded);
  const cluster = testCluster({ nodesPerZone, tablesOf: (node) => (newer.has(node) ? [NOTES, ...added] : [NOTES]) });
  const restart = (node: string, thenMs = 5_000): void => {
    cluster.shutDown(node);
    cluster.advance(100);
    cluster.start(node);
    cluster.advance(thenMs);
  };
  return {
    cluster,
    upgrade: (node: string, thenMs?: number): void => {
      newer.add(node);
      restart(node, thenMs);
    },
    goBack: (node: string): void => {
      newer.delete(node);
      restart(node);
    },
  };
}

const featuresAt = (cluster: TestCluster, node: string) => cluster.node(node).members.status().features;

describe('[M28] a table that was added after the founding', () => {
  it('is used at once in a cluster whose nodes all know it', () => {
    const { cluster } = mixedCluster(['a1', 'b1', 'c1']);
    cluster.advance(2_000);
    for (const node of cluster.nodes)
      expect(featuresAt(cluster, node)).toEqual({ active: ['table favorites'], waiting: [], unknown: [] });
    cluster.add('ann', 'x', { via: 'a1' });
    expect(cluster.list('ann', { via: 'b1' })).toEqual(['x']);
    expect(cluster.membership.history.at(-1)).toMatchObject({ epoch: 2, what: 'table favorites is in use', outcome: 'done' });
  });

  it('waits for the last member, and each node says for which', () => {
    const { cluster, upgrade } = mixedCluster(['a1']);
    upgrade('b1');
    cluster.advance(60_000);
    for (const node of ['a1', 'b1']) {
      expect(featuresAt(cluster, node)).toEqual({
        active: [],
        waiting: [{ feature: 'table favorites', for: ['c1'] }],
        unknown: [],
      });
    }
    expect(() => cluster.add('ann', 'x', { via: 'a1' })).toThrow(/favorites/);
    upgrade('c1', 2_000);
    cluster.add('ann', 'x', { via: 'a1' });
    expect(cluster.list('ann', { via: 'c1' })).toEqual(['x']);
  });

  it('waits for a member that is down, since it may come back with the older release', () => {
    const { cluster, upgrade } = mixedCluster(['a1']);
    cluster.crash('c1');
    upgrade('b1');
    cluster.advance(60_000);
    expect(featuresAt(cluster, 'a1').waiting).toEqual([{ feature: 'table favorites', for: ['c1'] }]);
  });

  it('does not rely on what a member said before it went down', () => {
    const { cluster, upgrade } = mixedCluster(['a1', 'b1']);
    cluster.advance(10_000);
    cluster.crash('b1');
    upgrade('c1');
    cluster.advance(60_000);
    expect(featuresAt(cluster, 'a1')).toEqual({
      active: [],
      waiting: [{ feature: 'table favorites', for: ['b1'] }],
      unknown: [],
    });
  });

  it('lets nodes return to the older release until it is used', () => {
    const { cluster, upgrade, goBack } = mixedCluster(['a1']);
    upgrade('b1');
    goBack('a1');
    upgrade('c1');
    cluster.advance(60_000);
    expect(featuresAt(cluster, 'c1')).toEqual({
      active: [],
      waiting: [{ feature: 'table favorites', for: ['a1'] }],
      unknown: [],
    });
    upgrade('a1');
    expect(featuresAt(cluster, 'c1').active).toEqual(['table favorites']);
  });

  it('does not keep an upgraded node that lost its disk from finding the others again', () => {
    const { cluster } = mixedCluster(['a1']);
    cluster.loseDisk('a1');
    cluster.start('a1');
    cluster.advance(10_000);
    for (const node of cluster.nodes) expect(cluster.node(node).members.status().gossip.strangers).toEqual([]);
  });

  it('does not move rows or ask for a sync when its use begins', () => {
    const { cluster } = mixedCluster(['a1', 'b1', 'c1', 'a2', 'b2', 'c2'], 2);
    cluster.advance(5_000);
    for (const node of cluster.nodes)
      expect(cluster.node(node).stats()).toMatchObject({ membership: { epoch: 2 }, slotSync: { syncedSlots: 0 } });
  });
});

describe('[M28] tables that are activated by use', () => {
  const OPTIONAL = [FAVORITES, { ...FAVORITES, name: 'tags' }].map((table) => ({ ...table, activatedByUse: true }));
  const ALL = ['a1', 'b1', 'c1'];

  it('stay inactive while no client requests them, so a node can be rolled back', () => {
    const { cluster, goBack } = mixedCluster(ALL, 1, OPTIONAL);
    cluster.advance(60_000);
    for (const node of ALL) expect(featuresAt(cluster, node)).toEqual({ active: [], waiting: [], unknown: [] });
    goBack('a1');
    expect(cluster.membership.epoch).toBe(1);
  });

  it.each([[['c1']], [ALL]])('are all active within a second of a request to %j', (asked) => {
    const { cluster, goBack } = mixedCluster(ALL, 1, OPTIONAL);
    cluster.advance(5_000);
    for (const via of asked)
      expect(() => cluster.list('ann', { via })).toThrow(errorWith('STORE_TABLE_UNKNOWN', 'table-not-active', 'favorites'));
    cluster.advance(1_000);
    for (const node of ALL) expect(featuresAt(cluster, node).active).toEqual(['table favorites', 'table tags']);
    cluster.add('ann', 'x', { via: 'b1' });
    expect(() => goBack('a1')).toThrow(errorWith('STORE_FAILED', 'other-format', 'features'));
  });

  it('store nothing while a member runs the older release, and name that member', () => {
    const { cluster, upgrade } = mixedCluster(['a1', 'b1'], 1, OPTIONAL);
    cluster.advance(5_000);
    expect(() => cluster.add('ann', 'x', { via: 'b1' })).toThrow(errorWith('STORE_TABLE_UNKNOWN', 'table-not-active'));
    cluster.advance(60_000);
    expect(featuresAt(cluster, 'b1')).toMatchObject({ active: [], waiting: [{ for: ['c1'] }, { for: ['c1'] }] });
    upgrade('c1');
    expect(cluster.list('ann', { via: 'c1' })).toEqual([]);
  });
});

describe('[M29] a node without a feature that is in use', () => {
  it('does not start on its data', () => {
    const { cluster, goBack } = mixedCluster(['a1', 'b1', 'c1']);
    cluster.advance(2_000);
    expect(() => goBack('a1')).toThrow(errorWith('STORE_FAILED', 'other-format', '(table favorites)'));
  });

  it('on an empty disk, serves nothing and says what it lacks, until it is upgraded', () => {
    const { cluster, upgrade, goBack } = mixedCluster(['a1', 'b1', 'c1']);
    cluster.advance(2_000);
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.loseDisk('c1');
    cluster.start('c1');
    goBack('c1');
    expect(featuresAt(cluster, 'c1')).toEqual({ active: [], waiting: [], unknown: ['table favorites'] });
    expect(cluster.locally('c1', 'ann')).toEqual([]);
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
    upgrade('c1');
    cluster.advance(30_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['x']);
  });
});

describe('[M29] a new node without a feature that is in use', () => {
  it.each(['join', 'replace'] as const)('is refused (%s), and admitted once it is upgraded', (kind) => {
    const { cluster, upgrade } = mixedCluster(['a1', 'b1', 'c1']);
    cluster.advance(2_000);
    const member = cluster.memberOf(cluster.newNode('b'));
    const change = kind === 'join' ? ({ kind, member } as const) : ({ kind, node: nodeId('b1'), member } as const);
    expect(() => cluster.changeMembers(change, { via: 'a1' })).toThrow(
      errorWith(
        'MEMBERSHIP_REFUSED',
        'feature-unavailable',
        'b2 cannot enter epoch 2: upgrade it if its release lacks the features in use (table favorites)',
      ),
    );
    expect(cluster.membership).toMatchObject({ epoch: 2, next: null });
    upgrade('b2');
    cluster.changeMembers(change, { via: 'a1' });
    expect(cluster.membership.members.map(({ node }) => node)).toContain('b2');
  });
});

describe('[M29] a new node with every feature that is in use', () => {
  it('is not told to upgrade if a message to it is lost', () => {
    const { cluster } = mixedCluster(['a1', 'b1', 'c1', 'b2']);
    cluster.advance(2_000);
    const change = { kind: 'join', member: cluster.memberOf(cluster.newNode('b')) } as const;
    cluster.network.onDelivery = ({ kind, to }) => kind !== 'learn' || to !== 'b2';
    expect(() => cluster.changeMembers(change, { via: 'a1' })).toThrow(
      errorWith('MEMBERSHIP_REFUSED', 'new-node-unreachable', 'b2 did not confirm epoch 2 (a1 to b2: WIRE_DEADLINE): try again'),
    );
    cluster.network.onDelivery = null;
    cluster.changeMembers(change, { via: 'a1' });
    expect(cluster.membership.members.map(({ node }) => node)).toContain('b2');
  });
});

describe('[M29] the directory of a node', () => {
  it('refuses older releases from the moment on when a feature is used, also after a clean stop', () => {
    const { cluster, upgrade } = mixedCluster(['a1', 'b1']);
    const formatOf = (node: string): unknown => {
      const disk = cluster.disk(node).mount();
      const { format } = JSON.parse(Buffer.from(disk.read('identity.json')).toString());
      disk.close(() => {});
      cluster.advance(10);
      return format;
    };
    for (const node of ['a1', 'b1']) cluster.shutDown(node);
    cluster.advance(1_000);
    expect(formatOf('a1')).toBe(3);
    for (const node of ['a1', 'b1']) cluster.start(node);
    upgrade('c1');
    cluster.shutDown('b1');
    cluster.crash('c1');
    cluster.advance(1_000);
    expect([formatOf('b1'), formatOf('c1')]).toEqual([4, 4]);
  });
});
