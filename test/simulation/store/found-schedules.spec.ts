/** Schedules in which the simulator once found a bug, replayed as tests. Replicas a1, b1, c1; W = R = 2. */
import { describe, expect, it } from 'vitest';
import { addOf, testCluster, type Pending, type TestCluster } from '@app/store/testing';

const ended = (cluster: TestCluster, operation: Pending<unknown>): void => {
  expect(cluster.clock.runUntil(() => operation.state !== 'waiting', 60_000)).toBe(true);
};

describe('a remove', () => {
  it('[F4] [F12] does not rely on an earlier remove that is only on its way to disk at the coordinator (seed 258)', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(50);
    // The first remove is committed at a1 alone: its disk is stalled, and its messages to the others are held back.
    const first = cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'a1' });
    ended(cluster, first);
    cluster.disk('a1').stall();
    cluster.network.hold = ({ from, kind }) => from === 'a1' && kind === 'apply';
    cluster.commit('ann', first.result.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(5);
    // For the second one, a1 no longer has the film, but a quorum still does.
    const second = cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'a1' });
    ended(cluster, second);
    expect(second.result.delta).not.toBeNull();
    cluster.network.hold = null;
    cluster.powerLoss('a1');
    ended(cluster, cluster.commit('ann', second.result.delta!, { via: 'b1' }));
    expect(cluster.list('ann', { via: 'c1' })).toEqual([]);
    cluster.start('a1');
    cluster.advance(30_000);
    for (const node of cluster.nodes) expect(cluster.locally(node, 'ann')).toEqual([]);
  });

  it.each(['neither is on disk there', 'the older one is on its way to disk elsewhere'])(
    '[F7] also removes what the removed version had superseded, even if a quorum never received it: %s',
    (which) => {
      const cluster = testCluster();
      const { network } = cluster;
      const first = cluster.prepare('ann', 'x', addOf(), { via: 'a1' });
      ended(cluster, first);
      network.onDelivery = ({ kind }) => kind !== 'apply';
      // The second add supersedes the first, and only b1 has it.
      const where = which.startsWith('neither') ? 'b1' : 'a1';
      cluster.disk(where).stall();
      cluster.commit('ann', first.result.delta!, { via: where, level: 'ONE' });
      const second = cluster.prepare('ann', 'x', addOf(), { via: where });
      ended(cluster, second);
      if (where === 'a1') cluster.disk('b1').stall();
      cluster.commit('ann', second.result.delta!, { via: 'b1', level: 'ONE' });
      const remove = cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'b1' });
      ended(cluster, remove);
      cluster.disk('b1').resume();
      cluster.advance(5);
      cluster.isolate('b1');
      cluster.powerLoss('a1');
      cluster.start('a1');
      network.onDelivery = null;
      cluster.advance(3_000);
      ended(cluster, cluster.commit('ann', remove.result.delta!, { via: 'c1' }));
      expect(cluster.list('ann', { via: 'c1' })).toEqual([]);
      // The device retries the first add with the same delta.
      const again = cluster.commit('ann', first.result.delta!, { via: 'c1' });
      ended(cluster, again);
      expect(again.state).toBe('done');
      const shown = cluster.list('ann', { via: 'c1' });
      cluster.heal();
      cluster.advance(30_000);
      // Nothing has removed the film since, so the list must not change.
      expect(cluster.list('ann', { via: 'c1' })).toEqual(shown);
    },
  );

  it('does not undo an add that it had not seen, even if it is committed after that add', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    const [one, other] = [
      cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'a1' }),
      cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'b1' }),
    ];
    ended(cluster, one);
    ended(cluster, other);
    ended(cluster, cluster.commit('ann', one.result.delta!, { via: 'a1' }));
    const again = cluster.prepare('ann', 'x', addOf(), { via: 'c1' });
    ended(cluster, again);
    ended(cluster, cluster.commit('ann', again.result.delta!, { via: 'c1' }));
    ended(cluster, cluster.commit('ann', other.result.delta!, { via: 'b1' }));
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
  });
});
