/**
 * Read repair (Jonathan Ellis for Cassandra, five NoSQL questions, 2010, question 4; Dynamo, SOSP 2007, 5), and how often it is needed:
 * "99.94% of requests saw exactly one version" (Dynamo, 6.3).
 */
import { describe, expect, it } from 'vitest';
import { testCluster, type TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { Gateway } from './gateway.js';
import { areEqual, convergenceMs, NO_HINTS, print } from './schedule.js';

/** c1 has missed the last 10 of 20 adds and a remove. Hints are off. */
function oneBehind(): TestCluster {
  const cluster = testCluster({ settings: { hints: NO_HINTS } });
  for (let i = 0; i < 10; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
  cluster.advance(50);
  cluster.network.hold = ({ to, kind }) => to === 'c1' && kind === 'apply';
  for (let i = 10; i < 20; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
  cluster.remove('ann', 'film-0', { via: 'b1' });
  return cluster;
}

describe('read repair (five NoSQL questions, question 4; Dynamo, 5)', () => {
  it('a read at R=2 that finds a stale replica repairs it before answering, removals included, in two requests', () => {
    const cluster = oneBehind();
    expect(cluster.locally('c1', 'ann')).toHaveLength(10);
    const messages: string[] = [];
    cluster.network.onDelivery = ({ kind, isReply }) => {
      if (!isReply) messages.push(kind);
    };
    const { items, achieved } = cluster.page('ann', { via: 'c1' });
    cluster.network.onDelivery = null;
    expect(items.map(({ item }) => item)).toEqual(Array.from({ length: 19 }, (_, i) => `film-${i + 1}`));
    expect(achieved.repaired).toBe(true);
    expect(cluster.locally('c1', 'ann')).toHaveLength(19);
    expect(cluster.digestAt('c1', 'ann')).toBe(cluster.digestAt('a1', 'ann'));
    expect(messages).toEqual(['digest', 'pull']);
    print('messages of a read whose coordinator is stale', messages);
  });

  it('"the coordinator then updates those nodes with the latest version": only the replicas that the read asked are repaired, and anti-entropy repairs the third', () => {
    const cluster = oneBehind();
    // c1 is not asked, since a1 and b1 agree.
    expect(cluster.page('ann', { via: 'a1' }).achieved).toMatchObject({ replicas: ['a1', 'b1'], repaired: false });
    expect(areEqual(cluster, ['ann'])).toBe(false);
    cluster.network.hold = null;
    expect(convergenceMs(cluster, ['ann'])).toBeLessThan(30_000);
  });

  it('a read at ALL repairs every stale replica, and the next read finds a single version', () => {
    const cluster = oneBehind();
    expect(cluster.page('ann', { via: 'b1', level: 'ALL' }).achieved.repaired).toBe(true);
    expect(areEqual(cluster, ['ann'])).toBe(true);
    expect(cluster.page('ann', { via: 'a1', level: 'ALL' }).achieved.repaired).toBe(false);
  });

  it('a damaged replica has no vote: a read at R=2 uses the two others, and the damaged one is rebuilt from them', () => {
    const cluster = testCluster();
    for (let i = 0; i < 5; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
    cluster.advance(50);
    cluster.rot('b1', 'ann', 'film-3');
    cluster.touch('b1', 'ann');
    expect(cluster.page('ann', { via: 'a1' }).achieved.replicas).toEqual(['a1', 'c1']);
    cluster.advance(30_000);
    expect(cluster.node('b1').stats()).toMatchObject({ damagedRows: 0, rebuiltRows: 1 });
    expect(cluster.locally('b1', 'ann')).toHaveLength(5);
  });

  it('"99.94% of requests saw exactly one version": here more than 95% of reads do, while devices write and read in three zones', () => {
    const cluster = testCluster({ seed: 31, nodesPerZone: 2 });
    const random = new SeededRandom(31);
    const gateways = ['a', 'b', 'c'].map((zone) => new Gateway(cluster, zone));
    cluster.advance(500);
    let [reads, agreed] = [0, 0];
    cluster.network.quality = { latencyMs: [0.5, 15], loss: 0.005, duplication: 0 };
    for (let i = 0; i < 400; i++) {
      const [user, gateway] = [`user-${random.below(50)}`, random.pick(gateways)];
      if (random.fraction() < 0.25) gateway.add(user, `film-${random.below(50)}`);
      else {
        reads++;
        if (gateway.list(user).versions === 1) agreed++;
      }
      cluster.advance(10 * random.fraction());
    }
    print('reads that found a single version', `${agreed} of ${reads}`);
    expect(agreed / reads).toBeGreaterThan(0.95);
    for (const gateway of gateways) gateway.stop();
  });
});
