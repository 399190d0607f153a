/** Tests that intact, lost and old disks are told apart, using whole clusters in virtual time. */
import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { LONGEST_WRITE_MS, nodeId } from '@app/contracts';
import { allMembers } from '../../core/membership/membership.js';
import { witnessesOf } from '../../core/membership/witnesses.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { PeerReply } from '../../ports/transport.js';
import { codeOf } from '../../testing/code-of.js';
import { favorites, type Pending } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';

/** Long enough for peers to be told. */
const TOLD_MS = 2_500;
const statusOf = (cluster: TestCluster, name: string): string => cluster.node(name).standing;
const waiting = (cluster: TestCluster, name: string): number => cluster.node(name).stats().slotSync.waitingSlots;

function restart(cluster: TestCluster, name: string, withinMs = 1_000): string {
  cluster.start(name);
  cluster.clock.runUntil(() => statusOf(cluster, name) !== 'unknown', withinMs);
  return statusOf(cluster, name);
}

describe('[W1] an honest disk keeps its vote', () => {
  it('in the new nodes of a new cluster, which serve at once', () => {
    const cluster = testCluster();
    expect(cluster.nodes.map((name) => statusOf(cluster, name))).toEqual(['new', 'new', 'new']);
    expect(cluster.clock.monotonicMs()).toBeLessThan(50);
    cluster.add('ann', 'x', { via: 'a1' });
    expect(cluster.list('ann', { via: 'b1' })).toEqual(['x']);
  });

  it.each(['crash', 'power loss', 'stop in order'])('after a %s', (kind) => {
    const cluster = testCluster({ seed: 3 });
    for (let i = 0; i < 20; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
    cluster.advance(TOLD_MS);
    cluster.add('ann', 'last', { via: 'a1' });
    if (kind === 'crash') cluster.crash('a1');
    else if (kind === 'power loss') cluster.powerLoss('a1');
    else cluster.shutDown('a1');
    cluster.advance(1_000);
    expect(restart(cluster, 'a1')).toBe('healthy');
    expect(waiting(cluster, 'a1')).toBe(0);
    expect(cluster.list('ann', { via: 'a1' })).toHaveLength(21);
  });

  it('with one of its two peers away, and with both there', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.crash('c1');
    cluster.crash('a1');
    expect(restart(cluster, 'a1')).toBe('healthy');
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
  });

  it('after a power cut and common restart of all nodes', () => {
    for (const seed of [1, 2]) {
      const cluster = testCluster({ seed, nodesPerZone: 2 });
      for (let i = 0; i < 10; i++) cluster.add(`user-${i}`, 'x');
      cluster.advance(500);
      for (let i = 0; i < 10; i++) cluster.add(`user-${i}`, 'y');
      for (const name of cluster.nodes) cluster.powerLoss(name);
      for (const name of cluster.nodes) cluster.start(name);
      for (let i = 0; i < 10; i++) expect(cluster.list(`user-${i}`)).toEqual(['x', 'y']);
      expect(cluster.nodes.map((name) => statusOf(cluster, name))).toEqual(new Array(6).fill('healthy'));
    }
  });

  it('in a single node, which has nobody to ask', () => {
    const cluster = testCluster({ zones: ['a'], replicationFactor: 1 });
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.restart('a1');
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
  });

  it('and nodes with nothing new to say soon stop telling each other', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(20_000);
    const asked = (): number => cluster.nodes.reduce((sum, name) => sum + cluster.node(name).stats().asked.witness, 0);
    const before = asked();
    cluster.advance(60_000);
    expect(asked() - before).toBeLessThan(20); // a few, for the records of the scrubber
  });
});

describe('[W2] a lost disk is detected', () => {
  it('even if it is lost at once, or the node had written nothing', () => {
    const cluster = testCluster();
    cluster.loseDisk('a1');
    expect(restart(cluster, 'a1')).toBe('lost-disk');
    expect(waiting(cluster, 'a1')).toBe(4096);
  });

  it('by one peer while the other is away', () => {
    const cluster = testCluster();
    cluster.crash('b1');
    cluster.loseDisk('a1');
    expect(restart(cluster, 'a1')).toBe('lost-disk');
  });

  it('and a new directory acknowledges nothing and has no vote until its peers have witnessed it', () => {
    const cluster = testCluster();
    const delta = cluster.prepare('ann', 'x', { kind: 'add', value: Buffer.from('') }, { via: 'b1' });
    cluster.advance(100);
    cluster.loseDisk('a1');
    cluster.isolate('a1');
    cluster.start('a1');
    cluster.advance(4_000);
    expect(statusOf(cluster, 'a1')).toBe('unknown');
    expect(codeOf(() => cluster.list('ann', { via: 'a1', level: 'ONE' }))).toBe('STORE_NOT_SYNCED');
    const commit = cluster.commit('ann', delta.result.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(100);
    expect(commit.error?.code).toBe('STORE_NOT_SYNCED');
  });

  it('only once: what was witnessed of the old disk is not held against the new one after its next crash', () => {
    const cluster = testCluster();
    for (let i = 0; i < 30; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
    cluster.advance(TOLD_MS);
    cluster.loseDisk('a1');
    expect(restart(cluster, 'a1')).toBe('lost-disk');
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    expect(waiting(cluster, 'a1')).toBe(0);
    cluster.crash('a1');
    expect(restart(cluster, 'a1')).toBe('healthy');
    expect(waiting(cluster, 'a1')).toBe(0);
  });
});

describe('[W3] an old disk is detected', () => {
  it.each(['rollback', 'copy'] as const)('when swapped in after a crash, as a %s of the running directory', (as) => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(TOLD_MS);
    const old = cluster.snapshotDisk('a1');
    cluster.add('ann', 'y', { via: 'a1' });
    cluster.advance(TOLD_MS);
    cluster.restoreDisk('a1', old, as);
    expect(restart(cluster, 'a1')).toBe('old-disk');
    expect(waiting(cluster, 'a1')).toBe(4096);
  });

  it('with a clean-stop marker', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.shutDown('a1');
    cluster.advance(100);
    const old = cluster.snapshotDisk('a1');
    expect(restart(cluster, 'a1')).toBe('healthy');
    cluster.advance(TOLD_MS);
    cluster.shutDown('a1');
    cluster.advance(100);
    cluster.restoreDisk('a1', old);
    expect(restart(cluster, 'a1')).toBe('old-disk'); // though no row was written in between
  });

  it('as a copy, even if nothing was written since it was made', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    cluster.shutDown('a1');
    cluster.advance(100);
    cluster.restoreDisk('a1', cluster.snapshotDisk('a1'), 'copy');
    expect(restart(cluster, 'a1')).toBe('old-disk');
  });

  it('when it is the disk before a lost one', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    const old = cluster.snapshotDisk('a1');
    cluster.loseDisk('a1');
    expect(restart(cluster, 'a1')).toBe('lost-disk');
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    cluster.restoreDisk('a1', old);
    expect(restart(cluster, 'a1')).toBe('old-disk');
  });

  it('when the only peer that saw its last hours returns later', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    const old = cluster.snapshotDisk('a1');
    cluster.crash('c1');
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(TOLD_MS);
    cluster.crash('b1');
    cluster.restoreDisk('a1', old);
    cluster.start('c1');
    cluster.start('a1');
    cluster.advance(2_000);
    cluster.start('b1');
    cluster.advance(3_000);
    expect(statusOf(cluster, 'a1')).toBe('old-disk');
    expect(waiting(cluster, 'a1')).toBe(4096);
  });

  it('after a start that no peer confirmed, even with writes taken in it', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    const old = cluster.snapshotDisk('a1');
    cluster.add('ann', 'x', { via: 'b1' });
    cluster.advance(TOLD_MS);
    const deltas = Array.from({ length: 30 }, (_, i) =>
      cluster.prepare('bob', `film-${i}`, { kind: 'add', value: Buffer.from('') }, { via: 'b1' }),
    );
    cluster.advance(100);
    cluster.restoreDisk('a1', old);
    cluster.isolate('a1');
    cluster.start('a1');
    cluster.advance(4_000);
    for (const { result } of deltas) cluster.commit('bob', result.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(1_000);
    expect(cluster.node('a1').rows.header(favorites('bob')).itemCount).toBe(30); // far more than was witnessed
    cluster.crash('a1');
    cluster.heal();
    expect(restart(cluster, 'a1')).toBe('old-disk');
  });

  it('by peers that have restarted since they witnessed it', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    const old = cluster.snapshotDisk('a1');
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(TOLD_MS);
    for (const name of cluster.nodes) cluster.powerLoss(name);
    cluster.restoreDisk('a1', old);
    for (const name of cluster.nodes) cluster.start(name);
    cluster.advance(1_000);
    expect(cluster.nodes.map((name) => statusOf(cluster, name))).toEqual(['old-disk', 'healthy', 'healthy']);
  });

  it('when it lied about its syncs', () => {
    const seeds = [1, 2, 3, 4, 5, 6].filter((seed) => {
      const cluster = testCluster({ seed });
      cluster.advance(TOLD_MS);
      cluster.disk('a1').lieAboutSyncs();
      for (let i = 0; i < 10; i++) cluster.add('ann', `film-${i}`, { via: 'a1' });
      cluster.advance(TOLD_MS);
      cluster.powerLoss('a1');
      let kept = true;
      try {
        kept = restart(cluster, 'a1') === 'healthy';
      } catch (error) {
        expect((error as { code: string }).code).toBe('STORE_RECORD_CORRUPT'); // the directory is refused and set aside
        return true;
      }
      if (kept) expect(cluster.node('a1').rows.header(favorites('ann')).itemCount).toBe(10);
      return !kept;
    });
    expect(seeds.length).toBeGreaterThan(0);
  });
});

it('what a witness has recorded never goes back, even if an older message arrives during the write', () => {
  const cluster = testCluster();
  cluster.advance(TOLD_MS);
  const say = (isAsking: boolean, lsn: number): Pending<PeerReply> => {
    const claim = { generation: 1, id: '00112233aabbccdd', lsn };
    return cluster.begin(
      cluster.node('b1').peer({ kind: 'witness', from: nodeId('z9'), isAsking, claim, hlc: 0, epoch: 1 }, cluster.context()),
    );
  };
  say(false, 5);
  cluster.advance(100);
  const told = [say(false, 12), say(false, 10)];
  cluster.advance(100);
  expect(told.map(({ state }) => state)).not.toContain('waiting');
  const asked = say(true, 12);
  cluster.advance(100);
  expect(asked.result).toMatchObject({ claim: { lsn: 12 } });
});

describe('[W11] in a cluster with more nodes than witnesses', () => {
  const COUNT = 3;
  const witnesses = (cluster: TestCluster, of = 'b1'): string[] => witnessesOf(nodeId(of), allMembers(cluster.membership), COUNT);
  const nine = (): TestCluster => {
    const cluster = testCluster({ nodesPerZone: 3, witnesses: COUNT });
    cluster.advance(TOLD_MS);
    expect(witnesses(cluster)).toEqual(['b2', 'a2', 'c3']);
    return cluster;
  };
  /** Writes to b1's log, and waits for its witnesses to learn the new position. */
  const goOn = (cluster: TestCluster): void => {
    cluster.engine('b1').write([{ key: nodeKey('n\0test'), value: Buffer.from('x') }], () => {});
    cluster.advance(TOLD_MS);
  };
  const isolateFrom = (cluster: TestCluster, names: readonly string[], node = 'b1'): void => {
    for (const name of names) {
      cluster.network.cut(node, name);
      cluster.network.cut(name, node);
    }
  };

  const loseAndSync = (cluster: TestCluster, name: string): void => {
    cluster.loseDisk(name);
    cluster.start(name);
    cluster.advance(LONGEST_WRITE_MS + 10_000);
  };

  it('an honest disk keeps its vote, with a zone away', () => {
    const cluster = nine();
    goOn(cluster);
    for (const name of ['c1', 'c2', 'c3', 'b1']) cluster.crash(name);
    expect(restart(cluster, 'b1')).toBe('healthy');
  });

  it('a new position is told to the witnesses alone, a start to all peers', () => {
    const cluster = nine();
    const told = (): number => cluster.node('b1').stats().asked.witness;
    const before = told();
    goOn(cluster);
    expect(told() - before).toBe(COUNT);
    expect(cluster.node('b1').stats().witness.toldPeers).toBe(8);
    cluster.restart('b1');
    cluster.advance(TOLD_MS);
    expect(told()).toBeGreaterThanOrEqual(2 * 8);
  });

  it('peers that were not told cannot vouch for a disk, however many they are', () => {
    const cluster = nine();
    const old = cluster.snapshotDisk('b1');
    goOn(cluster);
    cluster.restoreDisk('b1', old);
    isolateFrom(cluster, witnesses(cluster));
    cluster.start('b1');
    cluster.advance(5_000);
    expect(statusOf(cluster, 'b1')).toBe('unknown');
    cluster.heal();
    cluster.advance(1_000);
    expect(statusOf(cluster, 'b1')).toBe('old-disk');
  });

  it('nor can a single peer that became a witness while the node was away', () => {
    const cluster = nine();
    const old = cluster.snapshotDisk('b1');
    goOn(cluster);
    cluster.restoreDisk('b1', old);
    const [b2, a2, c3] = witnesses(cluster);
    expect(cluster.addNode('a')).toBe('a4');
    expect(witnesses(cluster)).toEqual([b2, 'a4', c3]);
    isolateFrom(cluster, [b2!, a2!, c3!]);
    cluster.start('b1');
    cluster.advance(5_000);
    expect(cluster.node('b1').members.membership!.epoch).toBe(3);
    expect(statusOf(cluster, 'b1')).toBe('unknown');
    cluster.heal();
    cluster.advance(1_000);
    expect(statusOf(cluster, 'b1')).toBe('old-disk');
  });

  it('a disk is detected that is so old that all the witnesses it knows have left', () => {
    const cluster = nine();
    const old = cluster.snapshotDisk('b1');
    for (const name of witnesses(cluster)) cluster.replaceNode(name);
    cluster.restoreDisk('b1', old);
    cluster.start('b1');
    cluster.advance(5_000);
    expect(statusOf(cluster, 'b1')).toBe('old-disk');
    expect(waiting(cluster, 'b1')).toBe(Math.floor(4096 / 3));
  });

  it('a disk from before the node joined is detected by all: each peer asked the new member, and was told', () => {
    const cluster = nine();
    const name = cluster.newNode('a');
    cluster.advance(500);
    const old = cluster.snapshotDisk(name);
    expect(cluster.node(name).members.membership).toBeNull();
    cluster.changeMembers({ kind: 'join', member: cluster.memberOf(name) });
    cluster.advance(TOLD_MS);
    cluster.restoreDisk(name, old);
    isolateFrom(cluster, witnesses(cluster, name), name);
    expect(restart(cluster, name)).toBe('old-disk');
  });

  it.each([1, 2, 3, 4, 5, 6])('an old disk never passes, whatever members changed and whichever are away (seed %i)', (seed) => {
    const cluster = testCluster({ seed, nodesPerZone: 3, witnesses: COUNT });
    const random = new SeededRandom(seed);
    const anyOther = (): string => random.pick(cluster.nodes.filter((name) => name !== 'b1'));
    const acts = [
      (): unknown => cluster.addNode(random.pick(['a', 'b', 'c'])),
      () => cluster.replaceNode(anyOther()),
      () => cluster.removeNode(anyOther()),
      () => cluster.restart(anyOther()),
      () => cluster.restart('b1'),
      () => loseAndSync(cluster, anyOther()),
    ];
    const live = (count: number): void => {
      for (let act = 0; act < count; act++) {
        random.pick(acts)();
        cluster.advance(TOLD_MS);
      }
    };
    live(random.below(2));
    const old = cluster.snapshotDisk('b1');
    const told = new Set<string>();
    // The first event that the old disk misses may be a membership change.
    for (let act = random.below(5), isFirst = random.fraction() < 0.5; act >= 0; act--, isFirst = false) {
      if (isFirst || act === 0) goOn(cluster);
      else live(1);
      for (const name of witnesses(cluster)) told.add(name);
    }
    cluster.restoreDisk('b1', old);
    // This change may have to wait until b1 has taken its share of the rows.
    if (random.fraction() < 0.7)
      cluster.beginChange(
        random.fraction() < 0.5
          ? { kind: 'leave', node: nodeId(anyOther()) }
          : { kind: 'join', member: cluster.memberOf(cluster.newNode(random.pick(['a', 'b', 'c']))) },
      );
    cluster.advance(random.below(20_000));
    isolateFrom(
      cluster,
      cluster.nodes.filter((name) => name !== 'b1' && random.fraction() < (told.has(name) ? 0.9 : 0.1)),
    );
    cluster.start('b1');
    for (let step = 0; step < 1_000; step++) {
      cluster.advance(5);
      expect(['unknown', 'old-disk']).toContain(statusOf(cluster, 'b1'));
    }
    cluster.heal();
    cluster.advance(3_000);
    expect(statusOf(cluster, 'b1')).toBe('old-disk');
  });

  it('a lost disk is detected by peers that are no witnesses, even if each has lost its own disk since it was told', () => {
    const cluster = nine();
    const others = cluster.nodes.filter((name) => name !== 'b1' && !witnesses(cluster).includes(name));
    for (const name of others) cluster.loseDisk(name);
    for (const name of others) cluster.start(name);
    cluster.advance(LONGEST_WRITE_MS + 10_000);
    expect(others.map((name) => waiting(cluster, name))).toEqual([0, 0, 0, 0, 0]);
    for (const name of witnesses(cluster)) cluster.crash(name);
    cluster.loseDisk('b1');
    expect(restart(cluster, 'b1')).toBe('lost-disk');
  });
});

it('stop() leaves no timer and no message in flight', () => {
  const cluster = testCluster();
  cluster.isolate('a1');
  cluster.restart('a1');
  cluster.advance(300);
  for (const name of cluster.nodes) cluster.node(name).stop();
  cluster.advance(30_000);
  expect(cluster.clock.pending).toBe(0);
});
