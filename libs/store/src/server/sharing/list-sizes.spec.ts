import { expect, it, vi } from 'vitest';
import { SeededRandom } from '@app/time';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { ListSizes } from './list-sizes.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { Scheduler } from '../../ports/scheduler.js';

const track = (cluster: TestCluster, node: string): ListSizes =>
  new ListSizes(cluster.node(node), cluster.engine(node), cluster.clock);

function bytesOnceComplete(cluster: TestCluster, sizes: ListSizes): number {
  expect(cluster.clock.runUntil(() => sizes.isComplete, 60_000)).toBe(true);
  return sizes.bytes.get('favorites')!;
}

it('agrees with a new scan after writes during its own scan, and after rows have moved between nodes', () => {
  const cluster = testCluster();
  const random = new SeededRandom(7);
  const below = (count: number): number => Math.floor(count * random.fraction());
  const write = (): void => {
    const [user, item] = [below(20), `item-${below(8)}`];
    if (below(3) === 0) cluster.remove(`user-${user}`, item);
    else cluster.add(`user-${user}`, item, { value: 'x'.repeat(below([50, 900, 8_000, 8_000][user % 4]!)), placement: 'first' });
  };
  for (let count = 0; count < 300; count++) write();
  const old = track(cluster, 'a1');
  let writesDuringScan = 0;
  for (; !old.isComplete; write()) if (old.bytes.size > 0) writesDuringScan++;
  expect(writesDuringScan).toBeGreaterThan(0);
  for (let count = 0; count < 100; count++) write();
  cluster.advance(100);
  const allBytes = old.bytes.get('favorites');

  const joining = cluster.newNode('a');
  const joined = track(cluster, joining);
  bytesOnceComplete(cluster, joined);
  cluster.changeMembers({ kind: 'join', member: cluster.memberOf(joining) });
  const tracked = (): number[] => [old, joined].map(({ bytes }) => bytes.get('favorites')!);
  expect(cluster.clock.runUntil(() => tracked()[0]! + tracked()[1]! === allBytes, 600_000)).toBe(true);
  expect(tracked()).toEqual(['a1', joining].map((node) => bytesOnceComplete(cluster, track(cluster, node))));
});

it.each([10, 5_000])('counts an item of %i bytes with a small overhead, and nothing once it is removed', (length) => {
  const cluster = testCluster();
  const sizes = track(cluster, 'a1');
  cluster.add('ann', 'heat', { value: 'x'.repeat(length), level: 'ALL' });
  expect(bytesOnceComplete(cluster, sizes) - length).toSatisfy((overhead) => overhead > 0 && overhead < 50);
  cluster.remove('ann', 'heat', { level: 'ALL' });
  expect(sizes.bytes.get('favorites')).toBe(0);
});

it('does not block the event loop for many reads of a slow disk in a row', () => {
  const cluster = testCluster();
  for (let user = 0; user < 50; user++) cluster.add(`user-${user}`, 'heat', { level: 'ALL' });
  let [readCount, mostInOneStep] = [0, 0];
  const scan: StorageEngine['scan'] = (range, visit) => {
    const before = readCount;
    cluster.engine('a1').scan(range, (key, record) => (readCount++, visit(key, record)));
    mostInOneStep = Math.max(mostInOneStep, readCount - before);
  };
  const sizes = new ListSizes(cluster.node('a1'), { scan }, { monotonicMs: () => 10 * readCount });
  expect(bytesOnceComplete(cluster, sizes)).toBe(bytesOnceComplete(cluster, track(cluster, 'a1')));
  expect(mostInOneStep).toBe(2);
});

it.each([
  [true, 3_000],
  [false, 1],
])('after a slow step, with reads from disk: %s, it rests for %i ms', (isCold, restMs) => {
  const cluster = testCluster();
  for (const user of ['ann', 'bob']) cluster.add(user, 'heat', { level: 'ALL' });
  const after = vi.fn<Scheduler['after']>();
  const node = { rows: {}, systemRowOf() {}, summary: { tree: { isReady: true } }, scheduler: { isServing: true, after } };
  let nowMs = 0;
  const scan: StorageEngine['scan'] = (range, visit) => ((nowMs += 20), cluster.engine('a1').scan(range, visit));
  const prefetcher = { isNeeded: () => isCold } as never;
  const sizes = new ListSizes(node as never, { scan, prefetcher }, { monotonicMs: () => nowMs });
  after.mock.lastCall![2]();
  expect([sizes.isComplete, after.mock.lastCall![1]]).toEqual([false, restMs]);
});
