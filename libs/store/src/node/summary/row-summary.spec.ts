import { describe, expect, it } from 'vitest';
import { actorIdFrom } from '../../core/causality/dot.js';
import { leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import { EMPTY_HEADER } from '../../core/row/row-header.js';
import { RowKeys } from '../../core/row/row-keys.js';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { favorites } from '../../testing/operations.js';
import { summaryErrors } from '../../testing/summary-errors.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { CLUSTER_ID, type TestClusterOptions } from '../../testing/test-machines.js';
import { IDENTITY_FILE } from '../storage/data-directory.js';
import { STOP_NOTE_FILE } from '../storage/stop-note.js';
import { SUMMARY_SETTINGS, type SummaryStats } from './row-summary.js';

const USERS = 60;
const FILMS = ['alien', 'brazil', 'casablanca'];
const { verifyAfterMs } = SUMMARY_SETTINGS;
const writer = (name: number): MemoryRow => new MemoryRow(actorIdFrom(new Uint8Array(8).fill(name)));

/** Every tenth list is long enough to be split into several records. */
function filledCluster(options: TestClusterOptions = {}): TestCluster {
  const cluster = testCluster({ ...options, settings: { summary: { verifyAfterMs, stepBytes: 1_024 } } });
  for (let number = 0; number < USERS; number++) {
    const row = writer(1);
    const films = number % 10 === 9 ? Array.from({ length: 100 }, (_, film) => `film-${film}`) : FILMS.slice(number % 3);
    const deltas = films.map((film) => row.add(film));
    const user = `user-${number}`;
    for (const name of cluster.replicasOf(user)) cluster.node(name).rows.applyAll(favorites(user), deltas, () => {});
  }
  cluster.advance(1_000);
  return cluster;
}

function stopCleanly(cluster: TestCluster, name = 'a1'): void {
  cluster.shutDown(name);
  cluster.advance(500);
}

const statsOf = (cluster: TestCluster, name = 'a1'): SummaryStats => cluster.node(name).stats().summary;

function waitFor(cluster: TestCluster, isReached: (stats: SummaryStats) => boolean, name = 'a1'): void {
  const { summary } = cluster.node(name);
  cluster.clock.runUntil(() => isReached(summary.stats()), 3 * verifyAfterMs);
  expect(summary.stats()).toSatisfy(isReached);
}

function expectExact(cluster: TestCluster, name = 'a1'): void {
  waitFor(cluster, ({ isTreeReady, areCountsReady }) => isTreeReady && areCountsReady, name);
  expect(cluster.clock.runUntil(() => cluster.node(name).waitingSlots === 0, 60_000)).toBe(true);
  expect(summaryErrors(cluster, name, FILMS)).toEqual([]);
}

/** Makes the node's tree and counts wrong, as a bug or a memory fault would. */
function falsify(cluster: TestCluster): void {
  const { summary } = cluster.node('a1');
  summary.tree.leaves().toggle(leafOf(tokenOf('favorites', 'user-1')), new Uint8Array(16).fill(1));
  summary.changed(favorites('user-1'), EMPTY_HEADER, EMPTY_HEADER, new Map([['alien', 1]]));
}

/** Opens and closes the directory without a node, as a tool or an earlier release does. */
function openWithoutNode(cluster: TestCluster): void {
  openMemoryEngine({ disk: cluster.disk('a1'), clusterId: CLUSTER_ID, nodeId: 'a1' }).engine.close(() => {});
  cluster.advance(500);
}

describe('[A7] the tree and the counts after a clean stop', () => {
  it('are ready at once, and include the writes that were in flight at the stop', () => {
    const cluster = filledCluster();
    cluster.remove('user-0', 'alien', { level: 'ALL' });
    cluster.node('a1').rows.apply(favorites('user-2'), writer(2).add('dune'), () => {});
    stopCleanly(cluster);
    cluster.start('a1');
    expect(statsOf(cluster)).toMatchObject({ isTreeReady: true, areCountsReady: true, loads: 1, rowsScanned: 0 });
    expect(summaryErrors(cluster, 'a1', FILMS)).toEqual([]);
    cluster.advance(1_000);
    expect(cluster.node('a1').count({ table: 'favorites', item: 'dune' }).sets).toMatchObject([{ count: 1 }]);
  });

  it('let anti-entropy repair what the node missed, without a scan', () => {
    const cluster = filledCluster();
    stopCleanly(cluster);
    cluster.node('b1').rows.apply(favorites('user-2'), writer(2).add('dune'), () => {});
    cluster.start('a1');
    expect(cluster.clock.runUntil(() => cluster.locally('a1', 'user-2').includes('dune'), verifyAfterMs - 1)).toBe(true);
    expect(statsOf(cluster).rowsScanned).toBe(0);
    expectExact(cluster);
  });

  it.each<[string, (cluster: TestCluster) => void]>([
    [
      'a crash of the run that loaded them',
      (cluster) => {
        cluster.start('a1');
        cluster.crash('a1');
      },
    ],
    [
      'a run of a program that leaves the file in place',
      (cluster) => {
        const disk = cluster.disk('a1');
        const { bytes, length } = disk.file(STOP_NOTE_FILE);
        openWithoutNode(cluster);
        disk.replace(STOP_NOTE_FILE, bytes.slice(0, length));
      },
    ],
    ['a copy of the directory', (cluster) => cluster.restoreDisk('a1', cluster.snapshotDisk('a1'), 'copy')],
    ['a flipped bit in the file', (cluster) => cluster.disk('a1').flipBit(STOP_NOTE_FILE, 30)],
    ['a read error in the file', (cluster) => cluster.disk('a1').rot(STOP_NOTE_FILE)],
    ['the loss of the file', (cluster) => cluster.disk('a1').erase(STOP_NOTE_FILE)],
    [
      'the loss of all files but this one',
      (cluster) => {
        const disk = cluster.disk('a1');
        for (const name of disk.names()) if (name !== STOP_NOTE_FILE) disk.erase(name);
      },
    ],
  ])('are rebuilt from the rows after %s', (_, happen) => {
    const cluster = filledCluster();
    falsify(cluster);
    stopCleanly(cluster);
    expect(Buffer.from(cluster.disk('a1').file(IDENTITY_FILE).bytes).toString()).toContain('stopNote');
    happen(cluster);
    cluster.start('a1');
    expect(statsOf(cluster)).toMatchObject({ isTreeReady: false, areCountsReady: false, loads: 0 });
    cluster.advance(1_000);
    expectExact(cluster);
    expect(cluster.disk('a1').names()).not.toContain(STOP_NOTE_FILE);
  });

  it('are not offered once the engine has written anything', () => {
    const cluster = filledCluster();
    stopCleanly(cluster);
    const { engine } = openMemoryEngine({ disk: cluster.disk('a1'), clusterId: CLUSTER_ID, nodeId: 'a1' });
    engine.write([{ key: new RowKeys('favorites', 'user-1').header(), value: null }], () => {});
    cluster.advance(100);
    expect(engine.takeStopNote()).toBeNull();
  });

  it('are not stored if the first scan was unfinished', () => {
    const cluster = filledCluster();
    cluster.restart('a1');
    waitFor(cluster, ({ rowsScanned }) => rowsScanned > 0);
    expect(statsOf(cluster).isTreeReady).toBe(false);
    stopCleanly(cluster);
    cluster.start('a1');
    expect(statsOf(cluster).loads).toBe(0);
    expectExact(cluster);
  });

  it('are not stored while a row is damaged, so that the next run finds and rebuilds the row', () => {
    const cluster = filledCluster();
    cluster.rot('a1', 'user-0', 'alien');
    cluster.touch('a1', 'user-0');
    stopCleanly(cluster);
    cluster.start('a1');
    waitFor(cluster, ({ isTreeReady }) => isTreeReady);
    expect(cluster.node('a1').stats().damagedRows).toBe(1);
  });

  it('keep the tree but not the counts if a row was rebuilt since the last count', () => {
    const cluster = filledCluster();
    cluster.rot('a1', 'user-0', 'alien');
    cluster.touch('a1', 'user-0');
    expect(cluster.clock.runUntil(() => cluster.node('a1').stats().rebuiltRows === 1, 50_000)).toBe(true);
    stopCleanly(cluster);
    cluster.start('a1');
    expect(statsOf(cluster)).toMatchObject({ isTreeReady: true, areCountsReady: false, loads: 1 });
    expectExact(cluster);
  });

  it('follow a membership change that happened while the node was down, and the rows that it then drops', () => {
    const cluster = filledCluster({ nodesPerZone: 2 });
    stopCleanly(cluster);
    cluster.beginChange({ kind: 'weigh', node: cluster.memberOf('a2').node, weight: 3 }, { via: 'b1' });
    cluster.advance(10_000);
    cluster.start('a1');
    expect(statsOf(cluster).loads).toBe(1);
    expect(cluster.clock.runUntil(() => cluster.node('a1').stats().release.releasedRows > 0, 120_000)).toBe(true);
    expectExact(cluster);
    cluster.advance(5_000);
    stopCleanly(cluster);
    cluster.start('a1');
    expect(statsOf(cluster)).toMatchObject({ areCountsReady: true, loads: 1 });
    expectExact(cluster);
  });

  it('do not fail the stop on a full disk', () => {
    const cluster = filledCluster();
    const disk = cluster.disk('a1');
    const usedBytes = disk.names().reduce((sum, name) => sum + disk.file(name).length, 0);
    disk.limitTo(usedBytes + 1_000_000);
    const replace = disk.replace.bind(disk);
    disk.replace = (name, bytes) => replace(name, name === STOP_NOTE_FILE ? new Uint8Array(2_000_000) : bytes);
    stopCleanly(cluster);
    cluster.start('a1');
    expect([cluster.recovery('a1').cleanStop, statsOf(cluster).loads]).toEqual([true, 0]);
  });
});

describe('[A8] the scan that follows a load', () => {
  it('corrects a wrong leaf and a wrong count, and reports both', () => {
    const cluster = filledCluster();
    falsify(cluster);
    stopCleanly(cluster);
    cluster.start('a1');
    expect(summaryErrors(cluster, 'a1')).toHaveLength(2);
    waitFor(cluster, ({ scans }) => scans === 1);
    expect(statsOf(cluster)).toMatchObject({ leavesCorrected: 1, countsCorrected: 1 });
    expectExact(cluster);
  });

  it('corrects nothing when rows change under it', () => {
    const cluster = filledCluster();
    stopCleanly(cluster);
    cluster.start('a1');
    waitFor(cluster, ({ rowsScanned }) => rowsScanned > 0);
    for (let round = 0; statsOf(cluster).scans === 0; round++) {
      cluster.add(`user-${(7 * round) % (USERS + 5)}`, `new-${round % 4}`);
      cluster.remove(`user-${(11 * round) % USERS}`, 'casablanca');
      cluster.advance(10);
    }
    expect(statsOf(cluster)).toMatchObject({ leavesCorrected: 0, countsCorrected: 0 });
    expectExact(cluster);
  });

  it('finds a row that was corrupted without being read', () => {
    const cluster = filledCluster();
    cluster.rot('a1', 'user-0', 'alien');
    stopCleanly(cluster);
    cluster.start('a1');
    waitFor(cluster, ({ scans }) => scans === 1);
    expect(cluster.node('a1').stats()).toMatchObject({ summary: { leavesCorrected: 0 }, scrub: { damagedRows: 0 } });
    waitFor(cluster, ({ scans }) => scans === 2);
    expect(cluster.node('a1').stats().rebuiltRows).toBe(1);
    expectExact(cluster);
  });
});

describe('[A8] the scan after a crash', () => {
  it('reads in short steps, and yields to requests', () => {
    const durationMs = (requestsPerMs: number): number => {
      const cluster = filledCluster();
      cluster.restart('a1');
      let passedMs = 0;
      for (let before = 0; !statsOf(cluster).isTreeReady; passedMs++, before = statsOf(cluster).rowsScanned) {
        for (let i = 0; i < requestsPerMs; i++)
          cluster.node('a1').get({ ...favorites('user-1'), items: ['x'] }, cluster.context());
        cluster.advance(1);
        expect(statsOf(cluster).rowsScanned - before).toBeLessThan(10);
      }
      return passedMs;
    };
    expect(durationMs(5)).toBeGreaterThan(3 * durationMs(0));
  });
});
