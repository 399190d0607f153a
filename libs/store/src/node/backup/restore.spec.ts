import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { zstdCompressor } from '../../adapters/zstd-compressor.js';
import { addOf } from '../../testing/operations.js';
import { filesOf, MemoryArchive, TestBackup, type SentMark } from '../../testing/test-backup.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';
import { listSegments } from '../storage/log-recovery.js';
import { copyFiles } from './copy-files.js';

const SMALL_FILES = { segmentBytes: 4_000, checkpoint: { minLogBytes: 12_000, sizeShare: 0.5, pieceBytes: 500 } };

function placedEverywhere(cluster: TestCluster, backup: TestBackup): SentMark {
  const mark = backup.sendMark();
  cluster.clock.runUntil(() => mark.placed.size === mark.copiers.size, 10_000);
  backup.copy(mark);
  return mark;
}

describe('a restored cluster', () => {
  it('[B2] has what was acknowledged before the moment, and nothing that began after it', () => {
    const cluster = testCluster({ seed: 1, engine: SMALL_FILES });
    const backup = new TestBackup(cluster);
    cluster.add('ann', 'alien');
    cluster.add('ann', 'brazil');
    cluster.remove('ann', 'alien');
    const first = placedEverywhere(cluster, backup);
    cluster.add('ann', 'contact');
    cluster.remove('ann', 'brazil');
    const second = placedEverywhere(cluster, backup);
    cluster.add('ann', 'dune');

    const earlier = testCluster({ seed: 2, nodesPerZone: 2 });
    backup.restore(first, earlier);
    expect(earlier.list('ann')).toEqual(['brazil']);
    const later = testCluster({ seed: 3, zones: ['a', 'b'], replicationFactor: 2 });
    backup.restore(second, later);
    expect(later.list('ann')).toEqual(['contact']);
  });

  it('[F57] builds the indexes of the backup on every node, without a declaration', () => {
    const wishes = { table: 'user-sets', list: 'wishes' };
    const cluster = testCluster({ seed: 4 });
    cluster.advance(2_000);
    cluster.run(cluster.node('a1').declareIndex(wishes, 'shop'));
    cluster.advance(2_000);
    const backup = new TestBackup(cluster);
    const restored = testCluster({ seed: 5, nodesPerZone: 2 });
    backup.restore(placedEverywhere(cluster, backup), restored);
    restored.advance(5_000);
    for (const name of restored.nodes)
      expect(restored.node(name).stats().indexes).toEqual([{ index: 'user-sets/wishes', phase: 'ready' }]);
  });

  it('[B2] takes what one node missed from the others, if all zones but one have the mark', () => {
    const cluster = testCluster({ seed: 9 });
    cluster.add('ann', 'alien');
    cluster.add('ann', 'brazil');
    const backup = new TestBackup(cluster);
    placedEverywhere(cluster, backup);
    cluster.crash('a1');
    cluster.remove('ann', 'alien');
    cluster.add('ann', 'contact');
    const mark = placedEverywhere(cluster, backup);
    expect([...mark.placed.keys()]).toEqual(['b1', 'c1']);
    expect(backup.counts(mark)).toBe(true);
    const restored = testCluster({ seed: 10 });
    backup.restore(mark, restored);
    expect(restored.list('ann')).toEqual(['brazil', 'contact']);

    cluster.crash('b1');
    expect(backup.counts({ placed: new Map([['c1', '']]) })).toBe(false);
  });

  it('[B2] keeps a removed film away when a device repeats the request that added it', () => {
    const cluster = testCluster({ seed: 4 });
    const { delta } = cluster.run(
      cluster
        .node('a1')
        .prepare({ table: 'favorites', row: 'ann', item: 'alien', operation: addOf(), level: 'QUORUM' }, cluster.context()),
    );
    const commit = (on: TestCluster): void =>
      void on.run(on.node('a1').commit({ table: 'favorites', row: 'ann', delta: delta!, level: 'QUORUM' }, on.context()));
    commit(cluster);
    cluster.remove('ann', 'alien');
    const backup = new TestBackup(cluster);
    const restored = testCluster({ seed: 5 });
    backup.restore(placedEverywhere(cluster, backup), restored);
    commit(restored);
    expect(restored.list('ann')).toEqual([]);
  });

  it('[B4] accepts new films from then on, which every replica takes for new', () => {
    const cluster = testCluster({ seed: 6 });
    cluster.add('ann', 'alien');
    const backup = new TestBackup(cluster);
    const mark = placedEverywhere(cluster, backup);
    cluster.add('ann', 'brazil'); // uses dots that the restored cluster has not seen
    const restored = testCluster({ seed: 6 });
    backup.restore(mark, restored);
    restored.add('ann', 'contact');
    restored.advance(10_000);
    for (const node of restored.nodes) expect(restored.locally(node, 'ann')).toEqual(['alien', 'contact']);
  });

  it('[B3] is refused if a segment of the log is missing', () => {
    const cluster = testCluster({ seed: 7, engine: SMALL_FILES });
    const backup = new TestBackup(cluster);
    for (let i = 0; i < 3; i++) {
      cluster.add('ann', `film-${i}`);
      placedEverywhere(cluster, backup);
    }
    const mark = placedEverywhere(cluster, backup);
    const chain = backup.chains.get('b1')!;
    chain.names.splice(chain.names.findIndex((name) => name.startsWith('log-')) + 1, 1);
    expect(() => backup.restore(mark, testCluster({ seed: 8 }))).toThrow(
      /the backup is incomplete: batches \d+ to \d+ are missing/,
    );
  });
});

it('[B1] a log is not copied if a segment is missing, whether in it or after what the backup has', () => {
  const cluster = testCluster({ seed: 11 });
  const backup = new TestBackup(cluster);
  const marks = Array.from({ length: 4 }, () => {
    cluster.add('ann', 'alien');
    const mark = backup.sendMark();
    cluster.clock.runUntil(() => mark.placed.size === mark.copiers.size, 10_000);
    return mark;
  });
  const from = filesOf(cluster.disk('a1'));
  const names = listSegments(from)
    .map(({ name }) => name)
    .slice(0, 4);
  const copied = (some: readonly string[], after: number | null): number => {
    const copying = copyFiles({ from, to: new MemoryArchive(), compressor: zstdCompressor }, some, marks[3]!.id, after);
    for (;;) {
      const step = copying.next();
      if (step.done === true) return step.value.throughLsn;
    }
  };
  const beforeLast = Number(names[3]!.slice('log-'.length)) - 1;
  expect(copied(names, null)).toBe(copied(names.slice(3), beforeLast));
  expect(() =>
    copied(
      names.filter((_, i) => i !== 1),
      null,
    ),
  ).toThrow(errorWith('STORE_FAILED', 'log-trimmed'));
  expect(() => copied(names.slice(3), beforeLast - 1)).toThrow(errorWith('STORE_FAILED', 'log-trimmed'));
});

describe('restored from any moment', () => {
  const USERS = ['ann', 'bob', 'cay'];
  const FILMS = ['alien', 'brazil', 'contact', 'dune', 'eraserhead', 'fargo'];

  /**
   * Each seed gives a different layout, different faults and a different schedule of writes. The acknowledged writes determine
   * what the restored lists must hold.
   */
  it.each(Array.from({ length: 8 }, (_, i) => i + 1))('[B2] lists are as they were acknowledged (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const cluster = testCluster({ seed, nodesPerZone: 1 + random.below(2), engine: random.below(2) === 0 ? SMALL_FILES : {} });
    const backup = new TestBackup(cluster);
    /** Null where an outcome is unknown. */
    const acknowledged = new Map<string, boolean | null>();
    const writeSome = (count: number): void => {
      for (let i = 0; i < count; i++) {
        const [user, film] = [random.pick(USERS), random.pick(FILMS)];
        const via = random.pick(cluster.replicasOf(user).filter((node) => cluster.isUp(node)));
        const isAdd = random.below(5) < 3;
        try {
          if (isAdd) cluster.add(user, film, { via });
          else cluster.remove(user, film, { via });
          acknowledged.set(`${user} ${film}`, isAdd);
        } catch {
          acknowledged.set(`${user} ${film}`, null);
        }
      }
    };
    writeSome(30);
    if (random.below(2) === 0) placedEverywhere(cluster, backup);
    writeSome(10);
    // One zone is away for some of the writes, and in half of the seeds it also misses the mark.
    const away = random.pick(cluster.nodes.filter((node) => node.endsWith('1')));
    cluster.crash(away);
    writeSome(10);
    if (random.below(2) === 0) cluster.start(away);
    const expected = new Map(acknowledged);
    // These writes are concurrent with the mark, so the backup may or may not include them.
    const concurrent = FILMS.slice(0, 2).map((film) => {
      const [user] = USERS as [string];
      expected.set(`${user} ${film}`, null);
      return cluster.prepare(user, film, random.below(2) === 0 ? addOf() : { kind: 'remove' });
    });
    cluster.clock.runUntil(() => concurrent.every(({ state }) => state !== 'waiting'), 10_000);
    for (const prepared of concurrent)
      if (prepared.state === 'done' && prepared.result.delta !== null) cluster.commit(USERS[0]!, prepared.result.delta);
    cluster.advance(random.below(3));
    const mark = backup.sendMark();
    cluster.clock.runUntil(() => mark.placed.size === mark.copiers.size, 10_000);
    expect(backup.counts(mark)).toBe(true);
    writeSome(20);
    backup.copy(mark);
    writeSome(5);
    placedEverywhere(cluster, backup); // a later restore point in the same chains

    const restored = testCluster({
      seed: seed + 1_000,
      nodesPerZone: 1 + random.below(3),
      zones: random.pick([
        ['a', 'b', 'c'],
        ['a', 'b', 'c', 'd'],
      ]),
    });
    backup.restore(mark, restored);
    const shown = new Map(
      [...expected.keys()].map((name) => [name, restored.list(name.split(' ')[0]!).includes(name.split(' ')[1]!)]),
    );
    for (const [name, isThere] of expected) if (isThere === null) shown.set(name, null as never);
    expect(shown).toEqual(expected);
    expect([...expected.values()].filter((isThere) => isThere !== null).length).toBeGreaterThan(8);
  });
});
