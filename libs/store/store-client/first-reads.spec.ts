import { describe, expect, it } from 'vitest';
import { testCluster, testRegions } from '@app/store/testing';
import { FirstReads } from './first-reads.js';
import { clientOf } from './testing/client-of-cluster.js';

function begun(cluster = testCluster()) {
  const { store, clock } = clientOf(cluster);
  const reads = new FirstReads({ store, clock, table: 'favorites' });
  const end = reads.begin();
  return { reads, end, cluster, percent: () => reads.unavailableReason()?.details.percent ?? 100 };
}

describe('the first reads of a gateway', () => {
  it('end at once if lists can be read, and an outage changes nothing later', () => {
    const { reads, cluster } = begun();
    cluster.advance(300);
    expect(reads.unavailableReason()).toBeNull();
    for (const node of cluster.nodes) cluster.isolate(node);
    cluster.advance(5_000);
    expect(reads.unavailableReason()).toBeNull();
  });

  it('[G9] fail while the region is joining, but not because its watermark is old', () => {
    const world = testRegions({ regions: ['us', 'eu'], linked: false });
    const eu = world.region('eu');
    world.link('us', 'eu');
    world.clock.runUntil(() => world.status('eu').links[0]!.watermarkMs !== null, 20_000);
    const joining = begun(eu);
    world.advance(500);
    expect(joining.percent()).toBe(0);
    joining.end();
    world.serve('eu');
    world.destroy('us');
    for (const node of eu.nodes) eu.skew(node, 86_400_000);
    const afterLoss = begun(eu).reads;
    world.advance(500);
    expect(world.status('eu').links[0]!.watermarkMs).not.toBeNull();
    expect(afterLoss.unavailableReason()).toBeNull();
  });

  it('last until the store nodes have compared their rows, if all start from copies', () => {
    const cluster = testCluster();
    for (let user = 0; user < 50; user++) cluster.add(`user-${user}`, 'heat-1995');
    cluster.advance(3_000);
    const copies = cluster.nodes.map((node) => [node, cluster.snapshotDisk(node)] as const);
    for (const [node, copy] of copies) cluster.restoreDisk(node, copy, 'copy');
    for (const node of cluster.nodes) cluster.start(node);
    const { reads, percent } = begun(cluster);
    cluster.advance(5_000);
    expect(percent()).toBe(0);
    expect(cluster.clock.runUntil(() => reads.unavailableReason() === null, 10_000)).toBe(true);
    for (let user = 0; user < 50; user++) expect(cluster.list(`user-${user}`)).toEqual(['heat-1995']);
  });

  it('end after a minute without progress if some lists can be read, since that is better than none', () => {
    const cluster = testCluster({ nodesPerZone: 2 });
    for (const node of ['a1', 'b1']) cluster.isolate(node);
    const { reads, percent } = begun(cluster);
    cluster.advance(50_000);
    expect(percent()).toBeGreaterThan(0);
    expect(percent()).toBeLessThan(100);
    cluster.advance(30_000);
    expect(reads.unavailableReason()).toBeNull();
  });

  it('go on while no list can be read', () => {
    const cluster = testCluster();
    for (const node of ['a1', 'b1']) cluster.isolate(node);
    const { percent } = begun(cluster);
    cluster.advance(90_000);
    expect(percent()).toBe(0);
    cluster.heal();
    cluster.advance(5_000);
    expect(percent()).toBe(100);
  });

  it('leave nothing behind', () => {
    const cluster = testCluster();
    const { end } = begun(cluster);
    end();
    const { pending } = cluster.clock;
    cluster.advance(1_000);
    expect(cluster.clock.pending).toBeLessThanOrEqual(pending);
  });
});
