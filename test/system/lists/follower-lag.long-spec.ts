/** The lag that store nodes report, for real followers on simulated nodes. */
import { defaultIfEmpty, EMPTY, type Observable, of, throwError } from 'rxjs';
import { expect, it } from 'vitest';
import { progressRow, STORED_TABLES } from '@app/contracts';
import { Follower, type FollowerSource, ScanFeed } from '@app/followers';
import { encodeProgress, progressPrefix } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { ProcessClock, testCluster } from '@app/store/testing';
import { clientOf } from '@app/store-client/testing';
import { SeededRandom } from '@app/time';
import { FollowerLags } from '../../../libs/store/src/server/follower-lags.js';

const LIST = { table: 'user-sets', suffix: ':wishes' };
const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];

function scene() {
  const cluster = testCluster({
    tablesOf: () => STORED_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false })),
  });
  const { store } = clientOf(cluster);
  const clusterId = store.changes.storeId()!;
  const write = (key: { table: string; row: string }, item: string, value: Uint8Array): unknown =>
    cluster.run(store.write({ ...key, item, operation: { kind: 'add', value } }, cluster.context()));
  const lagsOn = (name: string, aheadMs = 0): FollowerLags =>
    new FollowerLags({
      node: cluster.node(name),
      engine: cluster.engine(name),
      clusterId,
      clock: cluster.clock.at(() => aheadMs),
    });
  /** The store that serves, and that of a migration that does not. */
  const sources: FollowerSource[] = [{ store, feed: store.changes }];
  const follow = (aheadMs: number, outcome$: Observable<unknown> = EMPTY, schema = 'fits') => {
    const clock = new ProcessClock(cluster.clock.at(() => aheadMs));
    const follower = new Follower({
      name: 'sql',
      application: null,
      list: LIST,
      source: () => sources[0]!,
      standby: () => sources[1],
      schema,
      read: (_, onUnreadable) => of(schema === 'fits' ? null : onUnreadable()),
      handle: () => outcome$,
      knownOwners: () => EMPTY,
      onFailure() {},
      clock,
      random: new SeededRandom(cluster.clock.monotonicMs() | 0),
    });
    follower.start();
    return { stop: () => cluster.run(follower.stop().pipe(defaultIfEmpty(null))) };
  };
  const restartAll = (): void => {
    for (const name of cluster.nodes) {
      cluster.restart(name);
      cluster.advance(1_000);
    }
  };
  const change = (): unknown => write({ table: LIST.table, row: 'ann:wishes' }, 'tea', new Uint8Array(0));
  const lagMs = (): number => lagsOn('a1').read()[0]!.lagMs;
  change();
  return { cluster, clusterId, write, change, lagsOn, lagMs, follow, restartAll, sources };
}

it.each([25 * HOUR_MS, -25 * HOUR_MS])(
  'a stopped follower whose clock was off by %d ms stays behind across restarts',
  (aheadMs) => {
    const { cluster, change, lagsOn, lagMs, follow, restartAll } = scene();
    const follower = follow(aheadMs);
    // The list is quiet, so no position changes.
    cluster.advance(1.5 * MINUTE_MS);
    expect(lagMs()).toBeLessThan(1_000);
    follower.stop();
    change();
    cluster.advance(20_000);
    restartAll();
    for (const name of cluster.nodes)
      expect(lagsOn(name).read()).toEqual([
        {
          list: 'wishes',
          follower: 'sql',
          application: null,
          lagMs: expect.toSatisfy((ms: number) => ms > 23_000 && ms < 25_000),
        },
      ]);
    expect(lagsOn('a1', 7 * 24 * HOUR_MS).read()[0]!.lagMs).toBeGreaterThan(7 * 24 * HOUR_MS);
  },
);

it("a failing follower stays behind when it and the hosts restart, and a node's clock does not matter once it has caught up", () => {
  const { cluster, lagsOn, lagMs, follow, restartAll } = scene();
  const failure$ = throwError(() => new Error('the database is down'));
  const first = follow(0, failure$);
  cluster.advance(20_000);
  first.stop();
  restartAll();
  const second = follow(0, failure$);
  cluster.advance(5_000);
  expect(lagMs()).toBeGreaterThan(25_000);
  second.stop();
  follow(0);
  cluster.advance(5_000);
  expect(lagsOn('a1', 25 * HOUR_MS).read()[0]!.lagMs).toBeLessThan(1_000);
});

it.each(['runs', 'is stopped'])('the old store reports no follower that has moved, if it %s at the cutover', (state) => {
  const { cluster, lagsOn, lagMs, follow, sources } = scene();
  const follower = follow(0);
  cluster.advance(5_000);
  if (state === 'is stopped') follower.stop();
  const store = new MemoryListStore(cluster.clock);
  sources.unshift({ store, feed: new ScanFeed(store, cluster.clock, 10_000) });
  if (state === 'is stopped') {
    cluster.advance(20_000);
    expect(lagMs()).toBeGreaterThan(19_000);
    follow(0);
  }
  cluster.advance(15_000);
  expect(cluster.nodes.flatMap((name) => lagsOn(name).read())).toEqual([]);
});

it('an unreadable value shows until a follower with another schema has delivered it', () => {
  const { cluster, lagsOn, follow } = scene();
  const lags = lagsOn('a1');
  const older = follow(0, EMPTY, 'older');
  cluster.advance(5_000);
  older.stop();
  expect(lags.read()).toMatchObject([{ hasUnreadableValues: true }]);
  follow(0);
  cluster.advance(8_000);
  expect(lags.read()[0]).not.toHaveProperty('hasUnreadableValues');
});

it('progress that 0.4.0 wrote has a lag, which also grows on a node whose clock is behind', () => {
  const { cluster, clusterId, write, lagsOn, restartAll } = scene();
  const row = progressRow('wishes', 'shop');
  const progress = encodeProgress({ position: {}, resyncedAtMs: cluster.clock.wallMs() + 25 * HOUR_MS });
  write(row, `${progressPrefix('sql', LIST, clusterId)}part.3`, progress);
  write(row, `${progressPrefix('garbled', LIST, clusterId)}part.0`, new Uint8Array([255]));
  write(row, `${progressPrefix('elsewhere', LIST, 'other-region')}part.0`, progress);
  cluster.advance(10_000);
  restartAll();
  const lagsOf = (seconds: number) =>
    ['sql', 'garbled'].map((follower) => ({
      list: 'wishes',
      follower,
      application: 'shop',
      lagMs: expect.closeTo(1_000 * seconds, -3),
    }));
  const [right, behind] = [lagsOn('b1'), lagsOn('c1', -25 * HOUR_MS)];
  expect([right.read(), behind.read()]).toEqual([lagsOf(13), lagsOf(0)]);
  cluster.advance(5_000);
  expect([right.read(), behind.read()]).toEqual([lagsOf(18), lagsOf(5)]);
});
