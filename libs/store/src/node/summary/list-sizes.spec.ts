import { expect, it } from 'vitest';
import { SeededRandom } from '@app/time';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { summaryOf } from '../../testing/summary-of.js';
import { RowHasher } from '../../core/row/row-header.js';
import type { Scheduler } from '../../ports/scheduler.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { SUMMARY_SETTINGS } from './row-summary.js';

function bytesOnceComplete(cluster: TestCluster, node: string): number {
  const { sizes } = cluster.node(node).summary;
  expect(cluster.clock.runUntil(() => sizes.isComplete, 60_000)).toBe(true);
  return sizes.bytes.get('favorites')!;
}

it('agrees with a new scan after writes during its own scan, and after rows have moved between nodes', () => {
  const cluster = testCluster({ settings: { summary: { ...SUMMARY_SETTINGS, stepBytes: 8_192 } } });
  const random = new SeededRandom(7);
  const below = (count: number): number => Math.floor(count * random.fraction());
  const write = (): void => {
    const [user, item] = [below(20), `item-${below(8)}`];
    if (below(3) === 0) cluster.remove(`user-${user}`, item, { via: 'b1' });
    else
      cluster.add(`user-${user}`, item, {
        via: 'b1',
        value: 'x'.repeat(below([50, 900, 8_000, 8_000][user % 4]!)),
        placement: 'first',
      });
  };
  for (let count = 0; count < 300; count++) write();
  cluster.restart('a1');
  const old = cluster.node('a1').summary.sizes;
  let writesDuringScan = 0;
  for (; !old.isComplete; write()) if (old.bytes.size > 0) writesDuringScan++;
  expect(writesDuringScan).toBeGreaterThan(0);
  for (let count = 0; count < 100; count++) write();
  cluster.advance(30_000);
  const allBytes = old.bytes.get('favorites');
  expect(allBytes).toBe(bytesOnceComplete(cluster, 'b1'));

  const joining = cluster.newNode('a');
  const joined = cluster.node(joining).summary.sizes;
  cluster.changeMembers({ kind: 'join', member: cluster.memberOf(joining) });
  const tracked = (): number[] => [old, joined].map(({ bytes }) => bytes.get('favorites')!);
  expect(cluster.clock.runUntil(() => tracked()[0]! + tracked()[1]! === allBytes, 600_000)).toBe(true);
  const before = tracked();
  for (const node of ['a1', joining]) cluster.restart(node);
  expect(['a1', joining].map((node) => bytesOnceComplete(cluster, node))).toEqual(before);
});

it.each([10, 5_000])('counts an item of %i bytes with a small overhead, and nothing once it is removed', (length) => {
  const cluster = testCluster();
  const { sizes } = cluster.node('a1').summary;
  cluster.add('ann', 'heat', { value: 'x'.repeat(length), level: 'ALL' });
  expect(bytesOnceComplete(cluster, 'a1') - length).toSatisfy((overhead) => overhead > 0 && overhead < 50);
  cluster.remove('ann', 'heat', { level: 'ALL' });
  expect(sizes.bytes.get('favorites')).toBe(0);
});

it.each([1_024, 0])('counts the empty rows, but not as bytes, with single records of up to %i bytes', (inlineRowBytes) => {
  const cluster = testCluster({ settings: { inlineRowBytes } });
  for (const user of ['ann', 'bob', 'cy']) {
    cluster.add(user, 'heat', { level: 'ALL' });
    cluster.remove(user, 'heat', { level: 'ALL' });
  }
  const measured = (): unknown[] => [
    bytesOnceComplete(cluster, 'a1') ?? 0,
    cluster.node('a1').summary.sizes.emptyRows.get('favorites'),
  ];
  expect(measured()).toEqual([0, 3]);
  cluster.add('ann', 'heat', { level: 'ALL' });
  const [bytes] = measured();
  expect(measured()).toEqual([bytes, 2]);
  cluster.restart('a1');
  expect(measured()).toEqual([bytes, 2]);
});

it('are measured in the pass that builds the tree, and are known at once after a clean stop', () => {
  const cluster = testCluster();
  for (let user = 0; user < 50; user++) cluster.add(`user-${user}`, 'heat', { level: 'ALL' });
  const bytes = bytesOnceComplete(cluster, 'a1');
  cluster.restart('a1');
  const { summary } = cluster.node('a1');
  cluster.clock.runUntil(() => summary.tree.isReady, 10_000);
  expect([summary.sizes.isComplete, summary.sizes.bytes.get('favorites'), summary.stats().scans]).toEqual([true, bytes, 1]);
  cluster.shutDown('a1');
  cluster.advance(500);
  cluster.start('a1');
  const { sizes } = cluster.node('a1').summary;
  expect([sizes.isComplete, sizes.bytes.get('favorites')]).toEqual([true, bytes]);
});

/** Scans a1's rows with a summary of its own, on a busy node whose every record takes 20 ms. Returns its delays, in ms. */
function delaysOnSlowDisk(isCold: boolean, isAwaited: boolean): number[] {
  const cluster = testCluster();
  for (const user of ['ann', 'bob']) cluster.add(user, 'heat', { level: 'ALL' });
  let nowMs = 0;
  const scan: StorageEngine['scan'] = (range, visit) =>
    cluster.engine('a1').scan(range, (key, record) => ((nowMs += 20), visit(key, record)));
  const delays: number[] = [];
  const scheduler: Scheduler = {
    isServing: true,
    run: (_, slice) => cluster.clock.after(0, slice),
    after: (_, delayMs, slice) => (delays.push(delayMs), cluster.clock.after(0, slice)),
    watchLag: () => () => {},
  };
  const prefetcher = { isNeeded: () => isCold, prefetch: (_: unknown, loaded: () => void) => cluster.clock.after(0, loaded) };
  const engine = { scan, prefetcher, onCleanStop() {}, takeStopNote: () => null };
  const clock = { after: cluster.clock.after.bind(cluster.clock), monotonicMs: () => nowMs } as never;
  const hashKey = new Uint8Array(16);
  const summary = summaryOf({ engine, rows: cluster.node('a1').rows, hasher: new RowHasher(hashKey), hashKey, clock, scheduler });
  cluster.advance(10);
  if (isAwaited) return delays;
  delays.length = 0;
  summary.damaged({ table: 'favorites', row: 'ann' });
  cluster.advance(60_010);
  return delays;
}

it.each([
  [true, false, 3_000],
  [false, false, 1],
  [true, true, 1],
])(
  'a slow read ends its step; with reads from disk: %s, and a tree that is awaited: %s, it rests for %i ms',
  (isCold, isAwaited, restMs) => {
    expect(delaysOnSlowDisk(isCold, isAwaited)).toEqual([0, restMs, restMs]);
  },
);
