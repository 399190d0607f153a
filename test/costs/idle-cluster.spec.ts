/** An idle cluster sends few messages, however large it is, and still does what its timers are for. */
import { describe, expect, it } from 'vitest';
import { TestCluster } from '@app/store/testing';
import { BACKGROUND } from './growing-cluster.js';
import { Traffic } from './traffic.js';

const ZONES = ['a', 'b', 'c'];

function idleCluster(nodes: number): TestCluster {
  const cluster = new TestCluster({ seed: 3, zones: ZONES, nodesPerZone: nodes / ZONES.length, mayIdle: true });
  cluster.add('ann', 'alien');
  // The first scrub writes its position when it ends, which the node then reports to its witnesses.
  cluster.advance(100_000);
  return cluster;
}

/** Returns the requests and responses per node and second. */
function messagesOf(cluster: TestCluster): number {
  const traffic = new Traffic(cluster);
  cluster.advance(60_000);
  return traffic.of(Object.values(BACKGROUND).flat()).messages / cluster.nodes.length / 60;
}

describe('an idle cluster', () => {
  it('sends as few messages per node with 48 nodes as with 9', () => {
    const [small, large] = [messagesOf(idleCluster(9)), messagesOf(idleCluster(48))];
    expect(large).toBeLessThanOrEqual(1.1 * small);
    // Six heartbeats in five seconds, one comparison in ten, and one gossip exchange in fifteen.
    expect(small).toBeLessThanOrEqual(2.8);
  }, 120_000);

  it('reports a write to the witnesses within a second, and resumes its heartbeats', () => {
    const cluster = idleCluster(3);
    const traffic = new Traffic(cluster);
    cluster.add('ann', 'brazil');
    cluster.advance(1_100);
    expect(traffic.of(BACKGROUND.witnesses).messages).toBeGreaterThanOrEqual(3 * 2 * 2);
    traffic.reset();
    cluster.advance(10_000);
    expect(traffic.of([...BACKGROUND.heartbeats, ...BACKGROUND.gossip]).messages / 3 / 10).toBeGreaterThan(3);
  });

  it('marks a frozen peer down within two rounds, and mistakes no round for a stall', () => {
    const cluster = idleCluster(3);
    cluster.stop('c1');
    cluster.advance(10_100);
    const { peers, stalls } = cluster.node('a1').stats();
    expect(peers).toMatchObject({ b1: { state: 'up' }, c1: { state: 'down' } });
    expect(stalls).toBe(0);
  });
});
