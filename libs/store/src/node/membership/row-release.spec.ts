import { nodeId } from '@app/contracts';
import { describe, expect, it, vi } from 'vitest';
import { favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import type { TestClusterOptions } from '../../testing/test-machines.js';
import { ANTI_ENTROPY_SETTINGS } from '../repair/anti-entropy.js';
import { HINT_SETTINGS } from '../replication/hinted-handoff.js';
import { LEAF_COUNT } from '../../core/merkle/merkle-tree.js';
import { tokenCursor } from '../walk/token-cursor.js';

const USERS = 24;
const users = Array.from({ length: USERS }, (_, i) => `user-${i}`);

/** The rows of which a node has records. */
function rowsAt(cluster: TestCluster, name: string): string[] {
  const rows: string[] = [];
  for (const { row } of tokenCursor(cluster.engine(name), { ranges: [{ start: 0, end: LEAF_COUNT }] })) rows.push(row);
  return rows.sort();
}
const heldBy = (cluster: TestCluster, name: string): string[] =>
  users.filter((user) => cluster.replicasOf(user).includes(name)).sort();

function withLists(seed: number, settings: TestClusterOptions['settings'] = {}): TestCluster {
  const cluster = testCluster({ seed, nodesPerZone: 2, settings });
  for (const user of users) for (const film of ['heat', 'ran']) cluster.add(user, film);
  for (const user of users.slice(0, 6)) cluster.remove(user, 'ran');
  cluster.advance(2_000);
  return cluster;
}

describe('[M23] rows in slots that now belong to another node', () => {
  it('are dropped even if their headers do not stay cached', () => {
    const cluster = withLists(1);
    const { rows } = cluster.node('b1');
    const header = rows.header.bind(rows);
    vi.spyOn(rows, 'header').mockImplementation((...args) => ({ ...header(...args) }));
    const before = rowsAt(cluster, 'b1');
    cluster.addNode('b');
    cluster.advance(30_000);
    expect(heldBy(cluster, 'b1')).not.toEqual(before);
    expect(rowsAt(cluster, 'b1')).toEqual(heldBy(cluster, 'b1'));
  });

  it('are dropped with records, index and tree once a quorum of their owners has them; the others stay', () => {
    const cluster = withLists(1);
    const before = rowsAt(cluster, 'b1');
    expect(before).toEqual(heldBy(cluster, 'b1'));
    cluster.addNode('b');
    cluster.advance(30_000);
    for (const name of cluster.nodes) expect([name, rowsAt(cluster, name)]).toEqual([name, heldBy(cluster, name)]);
    const gone = before.filter((user) => !heldBy(cluster, 'b1').includes(user));
    expect(gone.length).toBeGreaterThan(0);
    expect(cluster.node('b1').stats().release).toEqual({ releasedRows: gone.length, handedOverRows: 0 });
    for (const user of gone) expect(cluster.node('b1').rows.header(favorites(user)).context.isEmpty).toBe(true);
    for (const user of users) expect(cluster.list(user)).toEqual(users.indexOf(user) < 6 ? ['heat'] : ['heat', 'ran']);
    // If the trees are correct, equal rows give equal trees, so no exchange finds anything to repair.
    const repaired = cluster.node('b1').stats().antiEntropy.rowsRepaired;
    cluster.advance(120_000);
    expect(cluster.node('b1').stats().antiEntropy.rowsRepaired).toBe(repaired);
  });

  it('are looked for in all of those slots, but in only a few at a time', () => {
    const cluster = withLists(1);
    cluster.advance(30_000);
    const engine = cluster.engine('b1');
    const scan = engine.scan.bind(engine);
    const slotAt = (key: Uint8Array): number => (key[2] === 1 ? 4_096 : Buffer.from(key).readUInt16BE(3) >> 4);
    const scansByMoment = new Map<number, number>();
    let slots = 0;
    vi.spyOn(engine, 'scan').mockImplementation((range, visit) => {
      if (range.start[0] !== 0 || range.start[1] !== 0x74) return scan(range, visit);
      const nowMs = cluster.clock.monotonicMs();
      scansByMoment.set(nowMs, (scansByMoment.get(nowMs) ?? 0) + 1);
      slots += slotAt(range.end) - slotAt(range.start);
      scan(range, visit);
    });
    // Measure only the second half of the interval, after the scrubber's pass has finished.
    cluster.advance(300_000);
    scansByMoment.clear();
    slots = 0;
    cluster.advance(300_000);
    expect(slots).toBe(2_048);
    expect(Math.max(...scansByMoment.values())).toBe(32);
  });

  it('return with their slots, synced, under another actor', () => {
    const cluster = withLists(2);
    const b3 = cluster.addNode('b');
    cluster.advance(30_000);
    for (const user of users) cluster.add(user, 'ikiru');
    cluster.removeNode(b3);
    cluster.advance(30_000);
    for (const name of cluster.nodes) expect([name, rowsAt(cluster, name)]).toEqual([name, heldBy(cluster, name)]);
    for (const user of users)
      for (const via of cluster.replicasOf(user))
        expect(cluster.list(user, { via })).toEqual(users.indexOf(user) < 6 ? ['heat', 'ikiru'] : ['heat', 'ran', 'ikiru']);
  });

  it('are first handed over if their owners lack something that only this node has', () => {
    // Hints and anti-entropy are off, so nothing else delivers the write.
    const cluster = withLists(3, {
      hints: { ...HINT_SETTINGS, maxBytes: 0 },
      antiEntropy: { ...ANTI_ENTROPY_SETTINGS, lookEveryMs: 1e9 },
    });
    const user = heldBy(cluster, 'b1')[0]!;
    cluster.isolate('b1');
    // A write acknowledged at ONE has no durability guarantee, but it is not lost as long as its only copy survives.
    const { delta } = cluster.run(
      cluster
        .node('b1')
        .prepare(
          { ...favorites(user), item: 'ikiru', operation: { kind: 'add', value: new Uint8Array(0) }, level: 'ONE' },
          cluster.context(),
        ),
    );
    cluster.run(cluster.node('b1').commit({ ...favorites(user), delta: delta!, level: 'ONE' }, cluster.context()));
    cluster.heal();
    cluster.setWeight('b1', 0);
    cluster.advance(30_000);
    expect(rowsAt(cluster, 'b1')).toEqual([]);
    expect(cluster.node('b1').stats().release.handedOverRows).toBe(1);
    expect(cluster.list(user)).toContain('ikiru');
  });

  it('are dropped even if damaged, and nobody waits for them to be rebuilt', () => {
    const cluster = withLists(5);
    const user = heldBy(cluster, 'b1')[0]!;
    cluster.setWeight('b1', 0);
    cluster.isolate('b1');
    expect(cluster.rot('b1', user, 'heat')).toBe(true);
    expect(() => cluster.node('b1').rows.item(favorites(user), 'heat')).toThrow('damaged');
    cluster.heal();
    cluster.advance(30_000);
    expect(rowsAt(cluster, 'b1')).toEqual([]);
    expect(cluster.node('b1').stats().damagedRows).toBe(0);
    expect(cluster.list(user)).toContain('heat');
  });

  it('stay once a change returns them, even if they were already queued for release', () => {
    for (const passedMs of [5_000, 5_020, 5_050, 5_100]) {
      const cluster = withLists(6);
      const before = heldBy(cluster, 'b1');
      const answer = cluster.beginChange({ kind: 'weigh', node: nodeId('b1'), weight: 0 });
      cluster.clock.runUntil(() => answer() !== null && cluster.isSettled && cluster.membership.epoch === 3, 60_000);
      cluster.advance(passedMs);
      const back = cluster.beginChange({ kind: 'weigh', node: nodeId('b1'), weight: 1 });
      cluster.clock.runUntil(() => back() !== null && cluster.isSettled && cluster.membership.epoch === 5, 60_000);
      expect(rowsAt(cluster, 'b1')).toEqual(before);
    }
  });

  it('are not taken for complete if they rot before they return', () => {
    const cluster = withLists(7, {
      scrub: {
        bytesPerSecond: 1e9,
        hurriedBytesPerSecond: 1e9,
        passEveryMs: 60_000,
        startAfterMs: 10,
        savePositionEveryMs: 1_000,
      },
      inlineRowBytes: 0,
    }); // split the rows: in a single-record row, the corrupt header would reveal the damage
    const user = heldBy(cluster, 'b1')[0]!;
    cluster.setWeight('b1', 0);
    cluster.isolate('b1');
    cluster.rot('b1', user, 'heat');
    cluster.advance(60_000); // one pass of the scrubber; the next comes too late
    cluster.heal();
    cluster.setWeight('b1', 1);
    const { isDamaged } = cluster.node('b1').rows.header(favorites(user));
    expect(Number(isDamaged) + cluster.node('b1').stats().rebuiltRows).toBe(1); // it may already be rebuilt from the others
    cluster.advance(20_000);
    expect(cluster.locally('b1', user)).toContain('heat');
  });

  it('stay while their owners cannot be reached', () => {
    const cluster = withLists(4);
    const user = heldBy(cluster, 'b1')[0]!;
    const before = rowsAt(cluster, 'b1');
    cluster.setWeight('b1', 0);
    cluster.isolate('b1');
    cluster.advance(60_000);
    expect(rowsAt(cluster, 'b1')).toEqual(before);
    cluster.heal();
    cluster.advance(700_000);
    expect(rowsAt(cluster, 'b1')).toEqual([]);
    expect(cluster.list(user)).toContain('heat');
  });
});
