import { nodeId } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { initialMembership } from '../../core/membership/membership.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';

/**
 * Creates a cluster on empty disks without starting it. Its nodes are configured with different addresses and `survive` values.
 */
function foundedApart(
  seed: number,
  random: SeededRandom,
): { readonly cluster: TestCluster; readonly tell: (node: string) => void } {
  const cluster = testCluster({ seed, nodesPerZone: 1 + random.below(2) });
  const { members, replicationFactor } = cluster.founding;
  const tell = (node: string): void => {
    const port = random.below(4);
    cluster.toldOtherwise.set(
      node,
      initialMembership(
        members.map((member) => ({ ...member, port })),
        replicationFactor,
        random.pick(['nothing', 'node', 'zone']),
      ),
    );
  };
  for (const node of cluster.nodes) {
    cluster.loseDisk(node);
    tell(node);
  }
  cluster.advance(1_000); // so that no earlier message arrives later
  return { cluster, tell };
}

const isWhole = (cluster: TestCluster): boolean =>
  cluster.nodes.every((node) => {
    if (!cluster.isUp(node)) return false;
    const { gossip, isInDoubt } = cluster.node(node).members.status();
    return gossip.strangers.length === 0 && !isInDoubt && cluster.node(node).waitingSlots === 0;
  }) && new Set(cluster.nodes.map((node) => cluster.node(node).members.mark)).size === 1;

describe('nodes founded with different addresses, or another `survive`', () => {
  it('decide a change that is requested before they agree', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const random = new SeededRandom(seed);
      const { cluster } = foundedApart(seed, random);
      for (const node of cluster.nodes) cluster.start(node);
      const answer = cluster.beginChange(
        { kind: 'weigh', node: nodeId('a1'), weight: 2 },
        { via: random.pick(cluster.nodes), timeoutMs: 10_000 },
      );
      cluster.clock.runUntil(() => answer() !== null, 15_000);
      expect(answer()).toMatchObject({ ok: true });
    }
  });

  it('keep their votes when they move to the epoch of another', () => {
    const cluster = testCluster({ seed: 4 });
    const { members, replicationFactor } = cluster.founding;
    for (const node of cluster.nodes) cluster.loseDisk(node);
    cluster.advance(1_000);
    // a1 and b1 will have to move to the epoch of c1, but do not hear of it yet.
    cluster.toldOtherwise.set('c1', initialMembership(members, replicationFactor, 'zone'));
    cluster.network.hold = ({ from, to, kind }) => kind === 'gossip' && (from === 'c1' || to === 'c1');
    for (const node of cluster.nodes) cluster.start(node);
    cluster.advance(5_000);
    // a1 decides the next epoch with b1, and dies before it can tell anybody.
    cluster.network.onDelivery = ({ kind }) => {
      if (kind === 'accept') cluster.network.hold = (message) => message.kind === 'learn' || message.kind === 'gossip';
    };
    cluster.beginChange({ kind: 'weigh', node: nodeId('a1'), weight: 2 }, { via: 'a1' });
    expect(cluster.clock.runUntil(() => cluster.membership.epoch === 2, 5_000)).toBe(true);
    const decided = cluster.membership;
    cluster.crash('a1');
    cluster.network.onDelivery = cluster.network.hold = null;
    cluster.clock.runUntil(() => cluster.node('b1').members.mark === cluster.node('c1').members.mark, 20_000);
    expect(cluster.node('b1').members.membership).toMatchObject({ epoch: 1, survive: 'zone' });
    const answer = cluster.beginChange({ kind: 'weigh', node: nodeId('c1'), weight: 3, gone: [nodeId('a1')] }, { via: 'c1' });
    cluster.clock.runUntil(() => answer() !== null, 20_000);
    expect(answer()).toMatchObject({ ok: false, reasonCode: 'superseded', reason: expect.stringContaining('a1 gets weight 2') });
    expect(cluster.node('c1').members.history).toEqual(decided.history);
  });

  it.each([1, 2, 3, 4, 5, 6])(
    '[M22] agree on one first epoch, whatever happens meanwhile, and never on two later ones (seed %i)',
    { timeout: 30_000 },
    (seed) => {
      const random = new SeededRandom(seed);
      const { cluster, tell } = foundedApart(seed, random);
      const decided = new Map<number, string>();
      const disks = new Map(cluster.nodes.map((node) => [node, cluster.snapshotDisk(node)]));
      cluster.network.quality = { latencyMs: [0.2, 40], loss: 0.05, duplication: 0.05 };
      for (let step = 0; step < 60; step++) {
        const node = random.pick(cluster.nodes);
        const draw = random.fraction();
        if (!cluster.isUp(node)) cluster.start(node);
        else if (draw < 0.15) cluster.crash(node);
        else if (draw < 0.2) cluster.powerLoss(node);
        else if (draw < 0.3) cluster.isolate(node);
        else if (draw < 0.4) cluster.heal();
        else if (draw < 0.75)
          cluster.beginChange(
            { kind: 'weigh', node: nodeId(random.pick(cluster.nodes)), weight: 1 + random.below(3) },
            { via: node, timeoutMs: 5_000 },
          );
        else if (isWhole(cluster)) {
          // Lose one disk at a time, because the cluster guarantees nothing once a majority has forgotten its votes.
          if (draw < 0.85) cluster.loseDisk(node);
          else cluster.restoreDisk(node, disks.get(node)!);
          tell(node);
        } else if (draw < 0.9) disks.set(node, cluster.snapshotDisk(node));
        cluster.advance(random.below(random.pick([50, 1_500, 8_000])));
        for (const name of cluster.nodes.filter((each) => cluster.isUp(each))) {
          const membership = cluster.node(name).members.membership!;
          if (membership.epoch === 1) continue;
          const text = JSON.stringify(membership);
          expect(decided.get(membership.epoch) ?? text).toBe(text);
          decided.set(membership.epoch, text);
        }
      }
      cluster.network.quality = { latencyMs: [0.2, 1], loss: 0, duplication: 0 };
      cluster.heal();
      for (const node of cluster.nodes) if (!cluster.isUp(node)) cluster.start(node);
      expect(cluster.clock.runUntil(() => isWhole(cluster), 300_000)).toBe(true);
    },
  );
});
