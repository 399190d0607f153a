/** What a cluster reports when more replicas lose their data than the guarantee covers. Replicas a1, b1, c1; W = R = 2. */
import { describe, expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { testCluster, type TestCluster } from '@app/store/testing';

const RECOVERY_MS = 60_000;
const reportsOf = (cluster: TestCluster) =>
  cluster.nodes.flatMap((name) => cluster.node(name).stats().slotSync.possibleLoss ?? []);
const reporting = (cluster: TestCluster): string[] =>
  cluster.nodes.filter((name) => cluster.node(name).stats().slotSync.possibleLoss !== null);

function recover(cluster: TestCluster): void {
  for (const name of cluster.nodes) if (!cluster.isUp(name)) cluster.start(name);
  cluster.advance(RECOVERY_MS);
  for (const name of cluster.nodes) expect(cluster.node(name).waitingSlots).toBe(0);
}

/** While a1 is down, one film is added and another removed. */
function withStaleReplica(beforeWrites: (cluster: TestCluster) => void = () => {}): TestCluster {
  const cluster = testCluster();
  cluster.add('ann', 'removed', { via: 'a1' });
  cluster.advance(2_000);
  cluster.shutDown('a1');
  beforeWrites(cluster);
  cluster.add('ann', 'added', { via: 'b1' });
  cluster.remove('ann', 'removed', { via: 'b1' });
  cluster.advance(2_000);
  return cluster;
}

describe('[W12] a loss of data beyond the guarantee', () => {
  it('is reported when two of three replicas lose their disks, until an administrator dismisses it', () => {
    const cluster = withStaleReplica();
    for (const name of ['b1', 'c1']) cluster.loseDisk(name);
    recover(cluster);
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['removed']);
    const reports = reportsOf(cluster);
    expect(reports.map(({ nodes }) => nodes)).toContainEqual(['b1', 'c1']);
    expect(reports.reduce((sum, { slotCount }) => sum + slotCount, 0)).toBeGreaterThanOrEqual(4096);

    for (const name of cluster.nodes) cluster.powerLoss(name);
    recover(cluster);
    expect(reportsOf(cluster)).toEqual(reports);

    for (const name of reporting(cluster)) cluster.node(name).dismissPossibleLoss(() => cluster.powerLoss(name));
    cluster.advance(100);
    recover(cluster);
    expect(reportsOf(cluster)).toEqual([]);
  });

  it('is reported when one of the two gets an old copy of its disk', () => {
    let old!: ReturnType<TestCluster['snapshotDisk']>;
    const cluster = withStaleReplica((before) => (old = before.snapshotDisk('c1')));
    cluster.loseDisk('b1');
    cluster.restoreDisk('c1', old, 'copy');
    recover(cluster);
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['removed']);
    expect(reportsOf(cluster).map(({ nodes }) => nodes)).toContainEqual(['b1', 'c1']);
  });

  it('is not reported when the disks are lost one after the other, or when a node joins', () => {
    const cluster = withStaleReplica();
    for (const name of ['b1', 'c1']) {
      cluster.loseDisk(name);
      recover(cluster);
    }
    cluster.addNode('b');
    expect(cluster.list('ann')).toEqual(['added']);
    expect(reportsOf(cluster)).toEqual([]);
  });

  it('is not reported when one disk is lost while another node cannot confirm its intact directory', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(2_000);
    cluster.loseDisk('b1');
    cluster.start('b1');
    cluster.advance(1_000);
    cluster.network.cut('c1', 'a1');
    cluster.restart('c1');
    cluster.advance(20_000);
    expect(cluster.node('c1').standing).toBe('unknown');
    cluster.heal();
    recover(cluster);
    expect(reportsOf(cluster)).toEqual([]);
  });

  it('is not reported when one disk is lost while the others restart with a periodic table', () => {
    const cluster = testCluster({
      settings: { tables: STORED_TABLES.map((table) => ({ ...table, durability: 'periodic' as const })) },
    });
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(20_000);
    cluster.loseDisk('a1');
    for (const name of ['b1', 'c1']) cluster.powerLoss(name);
    recover(cluster);
    expect(reportsOf(cluster)).toEqual([]);
  });
});
