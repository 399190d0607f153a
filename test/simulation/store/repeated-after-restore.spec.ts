/**
 * Writes of unknown outcome that devices send again after the cluster was restored from a backup. They began after the restored moment, so
 * what they were based on is lost.
 */
import { expect, it } from 'vitest';
import type { Item, Operation } from '@app/contracts';
import type { PendingWrite, UncertainWrite } from '@app/list-store';
import { addOf, favorites, testCluster, type TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { TestBackup } from '../../../libs/store/src/testing/test-backup.js';
import { gatewayIn, type Gateway } from './gateway.js';

const FILM = { ...favorites('ann'), item: 'x' };
const HOUR_MS = 3_600_000;

function gatewayOf(cluster: TestCluster): Gateway {
  const gateway = gatewayIn('a', cluster, new SeededRandom(1));
  cluster.advance(100);
  return gateway;
}

/** Sends a write whose COMMIT reaches no replica in time, and returns what the device keeps of it. */
function leaveUnfinished(cluster: TestCluster, operation: Operation): PendingWrite {
  const { store } = gatewayOf(cluster);
  cluster.network.onDelivery = ({ kind }) => kind !== 'store.commit';
  const write = cluster.begin(store.write({ ...FILM, operation }, cluster.context()));
  cluster.clock.runUntil(() => write.state !== 'waiting', 10_000);
  cluster.network.onDelivery = null;
  return (write.error as UncertainWrite).pending;
}

function sendAgain(cluster: TestCluster, pending: PendingWrite): Item | null {
  const { store } = gatewayOf(cluster);
  const { operation } = pending;
  return cluster.run(store.write({ ...FILM, operation, pending }, cluster.context())).item;
}

/** Backs the cluster up. Returns a function that restores this moment in another one. */
function backedUp(cluster: TestCluster): (into: TestCluster) => void {
  const backup = new TestBackup(cluster);
  const mark = backup.sendMark();
  cluster.clock.runUntil(() => mark.placed.size === mark.copiers.size, 10_000);
  backup.copy(mark);
  return (into) => backup.restore(mark, into);
}

/** Restores a cluster to the moment after `before`. A device repeats there what it could not finish after `since`. */
function restoredAfter(
  before: (cluster: TestCluster) => void,
  since: (cluster: TestCluster) => void,
  operation: Operation,
  options: Parameters<typeof testCluster>[0] = {},
): TestCluster {
  const cluster = testCluster({ ...options, seed: 1 });
  before(cluster);
  const restore = backedUp(cluster);
  since(cluster);
  const pending = leaveUnfinished(cluster, operation);
  const restored = testCluster({ ...options, seed: 2 });
  restore(restored);
  sendAgain(restored, pending);
  return restored;
}

const addedAnew = (cluster: TestCluster): void => {
  cluster.remove('ann', 'x');
  cluster.add('ann', 'x');
};

it('[B6] a removal takes away the film that is there, although it had seen another version of it', () => {
  const restored = restoredAfter((cluster) => cluster.add('ann', 'x'), addedAnew, { kind: 'remove' });
  expect(restored.list('ann')).toEqual([]);
});

it('[B6] a move takes effect on the film that is there', () => {
  const before = (cluster: TestCluster): void => ['x', 'y'].forEach((film) => cluster.add('ann', film));
  expect(restoredAfter(before, addedAnew, { kind: 'move', placement: 'last' }).list('ann')).toEqual(['y', 'x']);
});

it('[B6] an add that only moved a film adds it if it is gone', () => {
  const before = (cluster: TestCluster): void => void cluster.add('ann', 'y');
  expect(restoredAfter(before, (cluster) => cluster.add('ann', 'x'), addOf({ placement: 'first' })).list('ann')).toEqual([
    'x',
    'y',
  ]);
});

it('[B6] a value that is set replaces the one that is there, even if a clock that was ahead had dated that one', () => {
  const tables = [{ name: 'favorites', siblings: 'latest' as const, maxItemsPerRow: 100 }];
  const before = (cluster: TestCluster): void => {
    cluster.skew('a1', HOUR_MS);
    cluster.add('ann', 'x', { via: 'a1', value: 'old' });
    cluster.skew('a1', 0);
    for (const name of cluster.nodes) cluster.restart(name);
    cluster.advance(20_000);
  };
  const restored = restoredAfter(before, addedAnew, addOf({ value: 'new' }), { settings: { tables } });
  expect(Buffer.from(restored.get('ann', 'x')!.value).toString()).toBe('new');
});

it('[B6] a removal that began before the moment, and is in the backup, does not undo what was added since', () => {
  const cluster = testCluster({ seed: 1 });
  cluster.add('ann', 'x');
  const pending = leaveUnfinished(cluster, { kind: 'remove' });
  sendAgain(cluster, pending);
  cluster.add('ann', 'x');
  const restored = testCluster({ seed: 2 });
  backedUp(cluster)(restored);
  sendAgain(restored, pending);
  expect(restored.list('ann')).toEqual(['x']);
});

it('[B6] a removal takes away the film that is there, also if copies of all data directories were put back', () => {
  const cluster = testCluster();
  cluster.add('ann', 'x');
  for (const name of cluster.nodes) cluster.shutDown(name);
  cluster.advance(1_000);
  const copies = cluster.nodes.map((name) => [name, cluster.snapshotDisk(name)] as const);
  for (const name of cluster.nodes) cluster.start(name);
  cluster.advance(5_000);
  addedAnew(cluster);
  const pending = leaveUnfinished(cluster, { kind: 'remove' });
  for (const [name, copy] of copies) cluster.restoreDisk(name, copy, 'copy');
  for (const name of cluster.nodes) cluster.start(name);
  cluster.advance(60_000);
  expect(cluster.list('ann')).toEqual(['x']);
  sendAgain(cluster, pending);
  expect(cluster.list('ann')).toEqual([]);
});
