/**
 * Hand-written schedules that fail if the rule in their title is left out. Most of those for docs/internals/row-model.md are beside the code that
 * follows the rule; test/simulation/mutants/README.md lists them. Replicas a1, b1, c1; W = R = 2.
 */
import { TriptychError } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { addOf, favorites, NOTHING_KNOWN, testCluster, type Pending, type TestCluster } from '@app/store/testing';

const HOUR_MS = 3_600_000;

const ended = (cluster: TestCluster, operation: Pending<unknown>): void => {
  expect(cluster.clock.runUntil(() => operation.state !== 'waiting', 60_000)).toBe(true);
};

/** Adds a film through `via` without `missing` receiving it. */
function addWithout(cluster: TestCluster, film: string, via: string, missing: string): void {
  cluster.network.hold = ({ to, kind }) => to === missing && kind === 'apply';
  cluster.add('ann', film, { via });
  cluster.network.hold = null;
}

describe('clocks', () => {
  it.each([
    ['ahead', HOUR_MS],
    ['behind', -HOUR_MS],
  ])(
    '[F16] do not decide whether a film is removed, even if it was added through a node whose clock is an hour %s',
    (_, skewMs) => {
      const cluster = testCluster();
      cluster.skew('a1', skewMs);
      cluster.add('ann', 'x', { via: 'a1' });
      cluster.remove('ann', 'x', { via: 'b1' });
      cluster.add('ann', 'x', { via: 'b1' });
      cluster.remove('ann', 'x', { via: 'a1' });
      cluster.advance(60);
      for (const node of cluster.nodes) expect(cluster.locally(node, 'ann')).toEqual([]);
    },
  );
});

describe('a damaged row', () => {
  it('[F9] is not rebuilt from a single replica, which may lack acknowledged writes', () => {
    const cluster = testCluster();
    cluster.add('ann', 'y', { via: 'a1' });
    cluster.advance(50);
    addWithout(cluster, 'x', 'a1', 'c1');
    cluster.rot('a1', 'ann', 'x');
    cluster.touch('a1', 'ann');
    cluster.isolate('b1');
    // While b1 is away no replica can know of x, so none may answer without it.
    cluster.advance(30_000);
    expect(cluster.node('a1').stats().damagedRows).toBe(1);
    expect(() => cluster.list('ann', { via: 'c1' })).toThrow(TriptychError);
    cluster.heal();
    cluster.advance(60_000);
    expect(cluster.node('a1').stats().damagedRows).toBe(0);
    expect(cluster.list('ann', { via: 'c1' })).toEqual(['y', 'x']);
  });
});

describe('two replicas', () => {
  it.each([
    ['a1', 'c1'],
    ['c1', 'a1'],
  ])('both show the earlier of two concurrent adds of one film, made through %s and then %s', (one, other) => {
    const cluster = testCluster();
    cluster.add('ann', 'y', { via: 'b1' });
    cluster.advance(50);
    const earlier = cluster.prepare('ann', 'x', addOf({ placement: 'first', value: 'earlier' }), { via: one });
    ended(cluster, earlier);
    cluster.advance(10);
    const later = cluster.prepare('ann', 'x', addOf({ placement: 'last', value: 'later' }), { via: other });
    ended(cluster, later);
    const commits = [
      cluster.commit('ann', later.result.delta!, { via: other }),
      cluster.commit('ann', earlier.result.delta!, { via: one }),
    ];
    for (const commit of commits) ended(cluster, commit);
    cluster.advance(50);
    for (const node of cluster.nodes) {
      expect(cluster.locally(node, 'ann')).toEqual(['x', 'y']);
      expect(Buffer.from(cluster.node(node).rows.item(favorites('ann'), 'x')!.value).toString()).toBe('earlier');
    }
  });

  it('[F7] a late snapshot of a row does not bring back a film that was removed in the meantime', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(50);
    cluster.restart('b1'); // it no longer remembers single operations, so it sends the whole row
    cluster.advance(1_000);
    const late = cluster.node('b1').rows.difference(favorites('ann'), NOTHING_KNOWN)!;
    expect(late.kind).toBe('snapshot');
    cluster.isolate('b1');
    cluster.remove('ann', 'x', { via: 'a1' });
    let isMerged = false;
    if (late.kind === 'snapshot') cluster.node('a1').rows.merge(favorites('ann'), late.snapshot, () => (isMerged = true));
    cluster.advance(50);
    expect(isMerged).toBe(true);
    expect(cluster.locally('a1', 'ann')).toEqual([]);
  });
});

describe('a move after an add of unknown outcome', () => {
  it('[F13] keeps the film if the add had arrived, since the new place is based on that add', () => {
    const cluster = testCluster();
    for (const film of ['y', 'x']) cluster.add('ann', film, { via: 'a1' });
    const add = cluster.prepare('ann', 'z', addOf(), { via: 'a1' });
    ended(cluster, add);
    ended(cluster, cluster.commit('ann', add.result.delta!, { via: 'a1' }));
    const move = cluster.prepare('ann', 'z', { kind: 'move', placement: 'first' }, { via: 'a1', pending: add.result.delta! });
    ended(cluster, move);
    ended(cluster, cluster.commit('ann', move.result.delta!, { via: 'a1' }));
    expect(cluster.list('ann', { via: 'b1' })).toEqual(['z', 'y', 'x']);
  });
});

describe('setting a value', () => {
  it('[F20] through a node whose clock is behind gives it a later date than the value it overwrites, so no older value reappears', () => {
    const tables = [{ name: 'favorites', siblings: 'latest' as const, maxItemsPerRow: 10 }];
    // With six nodes, the two clocks that are ahead are no majority. The third replica would follow a majority.
    const cluster = testCluster({ nodesPerZone: 2, settings: { tables } });
    const [ahead, between, behind] = cluster.replicasOf('ann') as [string, string, string];
    cluster.skew(ahead, HOUR_MS);
    cluster.skew(between, HOUR_MS / 2);
    const prepared = (value: string, via: string): Uint8Array => {
      const set = cluster.prepare('ann', 'x', addOf({ value }), { via });
      ended(cluster, set);
      return set.result.delta!;
    };
    const hidden = prepared('hidden', between);
    ended(cluster, cluster.commit('ann', prepared('shown', ahead), { via: ahead }));
    const last = prepared('last', behind);
    ended(cluster, cluster.commit('ann', hidden, { via: between }));
    ended(cluster, cluster.commit('ann', last, { via: behind }));
    for (const via of [ahead, between, behind])
      expect(Buffer.from(cluster.get('ann', 'x', { via })!.value).toString()).toBe('last');
  });
});

describe('an acknowledgement', () => {
  it('[F17] is never a refusal or the hint stored after one: an add that only one replica could store has an unknown outcome', () => {
    const cluster = testCluster();
    const add = cluster.prepare('ann', 'x', addOf(), { via: 'a1' });
    ended(cluster, add);
    cluster.crash('b1');
    cluster.crash('c1');
    const commit = cluster.commit('ann', add.result.delta!, { via: 'a1' });
    ended(cluster, commit);
    expect(commit.error).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN' });
  });
});

describe('a replica that missed a write', () => {
  it('is compared at once if its hint was dropped, even if it was never seen to be down', () => {
    const antiEntropy = { roundEveryMs: HOUR_MS, lookEveryMs: 500, bytesPerSecond: 1_000_000 };
    const cluster = testCluster({
      settings: { antiEntropy, hints: { maxBytes: 0, maxBytesPerTarget: 0, maxInFlight: 1, bytesPerSecond: 1 } },
    });
    cluster.advance(2_000);
    cluster.network.onDelivery = ({ to, kind, isReply }) => !(to === 'c1' && kind === 'apply' && !isReply);
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.network.onDelivery = null;
    cluster.advance(15_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['x']);
  });
});
