/**
 * Tests that replicas catch up on missed writes in clusters where nobody reads. The hint budget is zero, so anti-entropy does all
 * the work.
 */
import { describe, expect, it, vi } from 'vitest';
import { LONGEST_WRITE_MS } from '@app/contracts';
import { actorIdFrom } from '../../core/causality/dot.js';
import { leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import type { Delta } from '../../core/row/delta.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import type { TestClusterOptions } from '../../testing/test-machines.js';
import { ANTI_ENTROPY_SETTINGS, AntiEntropy, type AntiEntropySettings, type AntiEntropyStats } from './anti-entropy.js';
import { HINT_SETTINGS } from '../replication/hinted-handoff.js';
import { SUMMARY_SETTINGS } from '../summary/row-summary.js';

interface Options extends Omit<TestClusterOptions, 'settings'>, Partial<AntiEntropySettings> {}

function clusterWithoutHints({ roundEveryMs, lookEveryMs, bytesPerSecond, rowsPerPage, ...options }: Options = {}): TestCluster {
  const given = Object.entries({ roundEveryMs, lookEveryMs, bytesPerSecond, rowsPerPage }).filter(
    ([, value]) => value !== undefined,
  );
  const antiEntropy = { ...ANTI_ENTROPY_SETTINGS, ...Object.fromEntries(given) };
  const summary = { ...SUMMARY_SETTINGS, stepBytes: 2_048 }; // building a tree takes a while
  return testCluster({ ...options, settings: { antiEntropy, summary, hints: { ...HINT_SETTINGS, maxBytes: 0 } } });
}

/** Messages that members exchange regardless of their rows: heartbeats, gossip, and reports about their data directories. */
const MEMBERS_TALK: ReadonlySet<string> = new Set(['ping', 'pong', 'gossip', 'witness', 'witnessed']);

const statsOf = (cluster: TestCluster, name: string): AntiEntropyStats => cluster.node(name).stats().antiEntropy;
const sum = (cluster: TestCluster, count: (stats: AntiEntropyStats) => number): number =>
  cluster.nodes.reduce((total, name) => total + count(statsOf(cluster, name)), 0);

const areEqual = (cluster: TestCluster, users: readonly string[]): boolean =>
  users.every((user) => new Set(cluster.replicasOf(user).map((name) => cluster.digestAt(name, user))).size === 1);

/** Runs until all replicas of these users' rows are equal. Returns the elapsed time in milliseconds. */
function convergence(cluster: TestCluster, users: readonly string[], withinMs = 60_000): number {
  for (let passedMs = 0; passedMs < withinMs; passedMs += 100) {
    if (areEqual(cluster, users)) return passedMs;
    cluster.advance(100);
  }
  return Infinity;
}

/** Writes operations straight into one replica's store, like an `apply` that reaches it alone. */
function applyAt(cluster: TestCluster, name: string, user: string, deltas: readonly Delta[]): void {
  cluster.node(name).rows.applyAll(favorites(user), deltas, (error) => expect(error).toBeUndefined());
}

const film = (number: number): string => `film-${number}`.padEnd(20, '-');
const rowOf = (name: number): MemoryRow => new MemoryRow(actorIdFrom(Buffer.from(String(name).padStart(8, '0'))));

describe('[A1] replicas become equal without any read', () => {
  it('soon after a node is back: adds and removals', () => {
    const cluster = clusterWithoutHints({ roundEveryMs: 3_600_000 });
    for (const film of ['x', 'y', 'z']) cluster.add('ann', film, { via: 'a1' });
    cluster.advance(50);
    cluster.crash('c1');
    cluster.remove('ann', 'x', { via: 'a1' });
    cluster.add('ann', 'w', { via: 'b1' });
    cluster.add('bob', 'v', { via: 'b1' });
    cluster.advance(20_000);
    cluster.start('c1');
    expect(cluster.locally('c1', 'ann')).toEqual(['x', 'y', 'z']);
    expect(convergence(cluster, ['ann', 'bob'])).toBeLessThan(3_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['y', 'z', 'w']);
    expect(cluster.locally('c1', 'bob')).toEqual(['v']);
  });

  it('after a partition that no connection noticed', () => {
    const cluster = clusterWithoutHints({ roundEveryMs: 3_600_000 });
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(50);
    cluster.isolate('c1');
    cluster.add('ann', 'y', { via: 'a1' });
    cluster.remove('ann', 'x', { via: 'b1' });
    cluster.add('ann', 'z', { via: 'c1', level: 'ONE' });
    cluster.advance(15_000);
    cluster.heal();
    // Hints were dropped, so a comparison is due and retried every few seconds.
    expect(convergence(cluster, ['ann'])).toBeLessThan(20_000);
    for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual(['y', 'z']);
  });

  it('with two nodes in each zone, comparing only the slots that both nodes of a pair hold', () => {
    const cluster = clusterWithoutHints({ nodesPerZone: 2 });
    const users = Array.from({ length: 30 }, (_, number) => `user-${number}`);
    cluster.crash('b1');
    for (const user of users) {
      const via = cluster.replicasOf(user).find((name) => name !== 'b1')!;
      cluster.add(user, 'x', { via });
      cluster.add(user, 'y', { via });
      cluster.remove(user, 'x', { via });
    }
    cluster.start('b1');
    expect(convergence(cluster, users)).toBeLessThan(60_000);
    for (const user of users) {
      for (const name of cluster.nodes)
        expect(cluster.locally(name, user)).toEqual(cluster.replicasOf(user).includes(name) ? ['y'] : []);
    }
    // In the end every pair that shares slots agrees, as seen from both sides.
    cluster.advance(200_000);
    for (const name of cluster.nodes) {
      const { agreedAgoMs } = statsOf(cluster, name);
      expect(Object.keys(agreedAgoMs)).toHaveLength(cluster.nodes.length - 2);
      for (const agoMs of Object.values(agreedAgoMs)) expect(agoMs).toBeLessThan(100_000);
    }
  });

  it('after one replica missed a removal, which is spread and not undone', () => {
    const cluster = clusterWithoutHints();
    const row = rowOf(1);
    const [add, removal] = [row.add('x'), row.remove('x')];
    for (const name of cluster.nodes) applyAt(cluster, name, 'ann', [add]);
    for (const name of ['a1', 'b1']) applyAt(cluster, name, 'ann', [removal]);
    cluster.advance(10);
    expect(cluster.locally('c1', 'ann')).toEqual(['x']);
    expect(convergence(cluster, ['ann'])).toBeLessThan(30_000);
    for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual([]);
  });

  it('when the missing operations are no longer remembered and the whole row is sent', () => {
    const cluster = clusterWithoutHints();
    const row = rowOf(1);
    const deltas = [row.add('x'), row.add('y'), row.remove('x')];
    applyAt(cluster, 'a1', 'ann', deltas);
    applyAt(cluster, 'b1', 'ann', [deltas[0]!]);
    cluster.advance(10);
    for (const name of cluster.nodes) cluster.restart(name);
    expect(convergence(cluster, ['ann'])).toBeLessThan(30_000);
    for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual(['y']);
  });

  it('after a replica was away for 30 days with a wrong clock: no removed film comes back', () => {
    const days = 24 * 3_600_000;
    for (const skewMs of [-60 * days, 60 * days]) {
      const cluster = clusterWithoutHints();
      for (const film of ['x', 'y', 'z']) cluster.add('ann', film, { via: 'c1' });
      cluster.advance(50);
      cluster.crash('c1');
      cluster.remove('ann', 'x', { via: 'a1' });
      cluster.remove('ann', 'y', { via: 'b1' });
      cluster.add('ann', 'y', { via: 'b1', value: 'again' });
      cluster.sleep(30 * days);
      cluster.skew('c1', skewMs);
      cluster.start('c1');
      expect(cluster.locally('c1', 'ann')).toEqual(['x', 'y', 'z']);
      cluster.advance(60_000);
      for (const name of cluster.nodes) expect(cluster.locally(name, 'ann').toSorted()).toEqual(['y', 'z']);
      expect(areEqual(cluster, ['ann'])).toBe(true);
    }
  });

  it('soon even if thousands of rows differ', () => {
    const cluster = clusterWithoutHints({ zones: ['a', 'b'], replicationFactor: 2, roundEveryMs: 1_000 });
    const users = Array.from({ length: 2_000 }, (_, number) => `user-${number}`);
    users.forEach((user, number) => applyAt(cluster, 'a1', user, [rowOf(number).add(film(1))]));
    cluster.advance(1);
    expect(convergence(cluster, users, 120_000)).toBeLessThan(20_000);
  });

  it('when two rows with the same content share a leaf', () => {
    const cluster = clusterWithoutHints();
    const byLeaf = new Map<number, string>();
    let pair: [string, string] | null = null;
    for (let number = 0; pair === null; number++) {
      const user = `user-${number}`;
      const leaf = leafOf(tokenOf('favorites', user));
      if (byLeaf.has(leaf)) pair = [byLeaf.get(leaf)!, user];
      byLeaf.set(leaf, user);
    }
    // Neither replica has any items left. Both digests cover the same context and no versions, so they are equal.
    const row = rowOf(1);
    const deltas = [row.add('x'), row.remove('x')];
    for (const user of pair) for (const name of ['a1', 'b1']) applyAt(cluster, name, user, deltas);
    cluster.advance(10);
    expect(cluster.digestAt('a1', pair[0])).toBe(cluster.digestAt('a1', pair[1]));
    expect(convergence(cluster, pair)).toBeLessThan(30_000);
  });
});

describe('[A5] what it costs', () => {
  it('equal trees cost one request and its reply', () => {
    const cluster = clusterWithoutHints();
    for (let number = 0; number < 40; number++) cluster.add(`user-${number}`, 'x', { via: 'a1' });
    cluster.advance(30_000);
    const messages: string[] = [];
    cluster.network.onDelivery = ({ kind, isReply }) => {
      if (!MEMBERS_TALK.has(kind)) messages.push(`${kind}${isReply ? ' answered' : ''}`);
    };
    const [roundsBefore, bytesBefore] = [sum(cluster, ({ rounds }) => rounds), sum(cluster, ({ bytes }) => bytes)];
    cluster.advance(60_000);
    const rounds = sum(cluster, (stats) => stats.rounds) - roundsBefore;
    expect(rounds).toBeGreaterThan(12);
    expect(messages.filter((message) => message === 'tree')).toHaveLength(rounds);
    expect(messages.filter((message) => message === 'tree answered')).toHaveLength(rounds);
    expect(messages).toHaveLength(2 * rounds);
    expect(sum(cluster, ({ bytes }) => bytes) - bytesBefore).toBe(17 * rounds);
    expect(sum(cluster, ({ equalRounds }) => equalRounds)).toBe(sum(cluster, (stats) => stats.rounds));
  });

  it('the bytes sent are in proportion to the number of rows that differ, among 2,000', () => {
    const cluster = clusterWithoutHints({ zones: ['a', 'b'], replicationFactor: 2 });
    const rows = Array.from({ length: 2_000 }, (_, number) => rowOf(number));
    rows.forEach((row, number) => {
      const deltas = [row.add(film(1)), row.add(film(2))];
      for (const name of cluster.nodes) applyAt(cluster, name, `user-${number}`, deltas);
    });
    cluster.advance(25_000);
    const costs = new Map<number, { bytes: number; messages: number; compared: number }>();
    for (const d of [1, 10, 100]) {
      const total = (): number[] => [
        sum(cluster, ({ bytes }) => bytes),
        sum(cluster, ({ messages }) => messages),
        sum(cluster, ({ rowsCompared }) => rowsCompared),
      ];
      const before = total();
      const users = Array.from({ length: d }, (_, i) => (i * 19 + d) % 2_000);
      for (const number of users) applyAt(cluster, 'a1', `user-${number}`, [rows[number]!.add(film(d))]);
      cluster.advance(1);
      expect(
        convergence(
          cluster,
          users.map((number) => `user-${number}`),
        ),
      ).toBeLessThan(30_000);
      const [bytes = 0, messages = 0, compared = 0] = total().map((after, i) => after - before[i]!);
      costs.set(d, { bytes, messages, compared });
    }
    if (process.env.TRIPTYCH_PRINT)
      console.table([...costs].map(([d, cost]) => ({ d, ...cost, 'bytes per row': Math.round(cost.bytes / d) })));
    const [one, ten, hundred] = [costs.get(1)!, costs.get(10)!, costs.get(100)!];
    expect(one.bytes).toBeLessThan(2_000);
    expect(hundred.bytes / ten.bytes).toBeGreaterThan(5);
    expect(hundred.bytes / ten.bytes).toBeLessThan(12);
    expect(ten.bytes / one.bytes).toBeLessThan(12);
    // Both nodes may find and list the differing rows before either node has repaired them.
    expect(hundred.compared).toBeLessThanOrEqual(220);
    expect(hundred.messages).toBeLessThan(300);
  });

  it('neither side lists more than two pages of rows at a time, and one round still repairs all rows', () => {
    const cluster = clusterWithoutHints({ zones: ['a', 'b'], replicationFactor: 2, roundEveryMs: 600_000, rowsPerPage: 1 });
    const users = Array.from({ length: 200 }, (_, number) => `user-${number}`);
    users.forEach((user, number) => applyAt(cluster, cluster.nodes[number % 2]!, user, [rowOf(number).add('x')]));
    const listings = cluster.nodes.map((name) => vi.spyOn(cluster.node(name).summary.tree, 'list'));
    const rounds = (): number => sum(cluster, (stats) => stats.rounds);
    while (rounds() === 0) cluster.advance(1_000);
    expect(convergence(cluster, users, 10_000)).toBeLessThan(10_000);
    expect([rounds(), sum(cluster, ({ rowsRepaired }) => rowsRepaired)]).toEqual([1, users.length]);
    expect(Math.max(...listings.flatMap(({ mock }) => mock.results.map(({ value }) => value.rows.length)))).toBe(2);
  });

  it('repairs keep to the rate limit', () => {
    const cluster = clusterWithoutHints({ zones: ['a', 'b'], replicationFactor: 2, bytesPerSecond: 2_000 });
    const users = Array.from({ length: 40 }, (_, number) => `user-${number}`);
    users.forEach((user, number) => applyAt(cluster, 'a1', user, [rowOf(number).add('x'.repeat(200))]));
    cluster.advance(1);
    const tookMs = convergence(cluster, users, 120_000);
    // At most two nodes transfer 40 rows at 2 kB per second each. A row has over 400 bytes: 200 for the name and 200 for the
    // place.
    expect(tookMs).toBeGreaterThan(4_000);
    expect(tookMs).toBeLessThan(60_000);
  });

  it('a write on its way to a replica is not sent again', () => {
    const cluster = clusterWithoutHints({ roundEveryMs: 200, lookEveryMs: 50 });
    for (let number = 0; number < 8; number++) {
      cluster.network.hold = ({ kind }) => kind === 'apply';
      cluster.add(`user-${number}`, 'x', { via: 'a1', level: 'ONE' });
      cluster.advance(350);
      cluster.network.release();
      cluster.advance(1_000);
    }
    expect(sum(cluster, ({ rowsCompared }) => rowsCompared)).toBeGreaterThan(0);
    expect(cluster.nodes.map((name) => cluster.node(name).stats().asked.push)).toEqual([0, 0, 0]);
  });

  it('a peer is compared with after it has taken its hints', () => {
    const cluster = testCluster({ settings: { hints: { ...HINT_SETTINGS, bytesPerSecond: 2_000 } } });
    cluster.advance(2_000);
    cluster.crash('c1');
    const users = Array.from({ length: 100 }, (_, number) => `user-${number}`);
    for (const user of users) cluster.add(user, 'x', { via: 'a1' });
    cluster.advance(1_500);
    cluster.start('c1');
    const waiting = (): number => cluster.node('a1').stats().hints.waitingCount;
    expect(waiting()).toBe(100);
    expect(cluster.clock.runUntil(() => waiting() === 0, 20_000)).toBe(true);
    expect(areEqual(cluster, users)).toBe(true);
    expect(statsOf(cluster, 'a1').rowsRepaired).toBe(0);
    cluster.advance(3_000);
    expect(statsOf(cluster, 'a1').agreedAgoMs['c1' as never]).toBeLessThan(3_000);
  });
});

describe('[A6] what it leaves alone', () => {
  it('a damaged row is neither source nor target, and is equal again once rebuilt', () => {
    const cluster = clusterWithoutHints({ roundEveryMs: 1_000 });
    for (const film of ['x', 'y', 'z']) cluster.add('ann', film, { via: 'a1' });
    cluster.advance(3_000);
    expect(cluster.rot('c1', 'ann', 'x')).toBe(true);
    const asked: string[] = [];
    cluster.network.onDelivery = ({ from, kind, isReply }) => {
      if (!isReply && !MEMBERS_TALK.has(kind)) asked.push(`${from} ${kind}`);
    };
    expect(() => cluster.node('c1').rows.item(favorites('ann'), 'x')).toThrow('damaged');
    cluster.advance(LONGEST_WRITE_MS - 10);
    expect(cluster.node('c1').stats().damagedRows).toBe(1);
    expect(asked.filter((message) => /pull|push/.test(message))).toEqual([]);
    expect(asked.filter((message) => /leaves/.test(message)).length).toBeGreaterThan(0);
    expect(convergence(cluster, ['ann'])).toBeLessThan(5_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['x', 'y', 'z']);
    cluster.advance(5_000);
    const agreed = sum(cluster, ({ equalRounds }) => equalRounds);
    cluster.advance(5_000);
    expect(sum(cluster, ({ equalRounds }) => equalRounds)).toBeGreaterThan(agreed);
  });

  it('a node compares with nobody until its own tree is complete', () => {
    const cluster = clusterWithoutHints({ zones: ['a', 'b'], replicationFactor: 2, roundEveryMs: 10, lookEveryMs: 5 });
    for (let number = 0; number < 600; number++)
      for (const name of cluster.nodes) applyAt(cluster, name, `user-${number}`, [rowOf(number).add('x')]);
    cluster.advance(1_000);
    cluster.restart('b1');
    const asked = cluster.node('a1').stats().asked;
    cluster.advance(40);
    expect(cluster.node('a1').stats().asked.tree).toBeGreaterThan(asked.tree);
    expect(statsOf(cluster, 'b1')).toMatchObject({ isReady: false, rounds: 0 });
    const { rowsCompared, failedRounds } = statsOf(cluster, 'a1');
    expect({ rowsCompared, failedRounds }).toEqual({ rowsCompared: 0, failedRounds: 0 });
    cluster.advance(6_000);
    expect(statsOf(cluster, 'b1')).toMatchObject({ isReady: true, rowsCompared: 0, failedRounds: 0 });
    // An incomplete tree would differ from the peer's, and its rows would then be listed.
    expect(cluster.node('a1').stats().asked.leaves).toBe(asked.leaves);
    expect(statsOf(cluster, 'b1').equalRounds).toBeGreaterThan(0);
    expect(statsOf(cluster, 'a1').agreedAgoMs['b1' as never]).toBeLessThan(1_000);
  });

  it('stop() leaves no timer and no message in flight, whenever it is called', () => {
    for (let stopAfterMs = 0; stopAfterMs < 2_400; stopAfterMs += 301) {
      const cluster = clusterWithoutHints({ roundEveryMs: 300, lookEveryMs: 100, bytesPerSecond: 500 });
      for (let number = 0; number < 20; number++) applyAt(cluster, 'a1', `user-${number}`, [rowOf(number).add('x'.repeat(100))]);
      cluster.advance(1 + stopAfterMs);
      for (const name of cluster.nodes) cluster.node(name).stop();
      const rounds = sum(cluster, (stats) => stats.rounds);
      cluster.advance(60_000);
      expect(cluster.clock.pending).toBe(0);
      expect(sum(cluster, (stats) => stats.rounds)).toBe(rounds);
    }
  });
});

it('the peer of a comparison that has taken 30 minutes stops yielding to clients too, until the comparison ends', () => {
  const cluster = clusterWithoutHints({ roundEveryMs: 1e12, bytesPerSecond: 20, rowsPerPage: 1 });
  const users = Array.from({ length: 400 }, (_, number) => `user-${number}`);
  for (const user of users) applyAt(cluster, 'b1', user, [rowOf(1).add(film(1))]);
  cluster.advance(5_000);
  const peerRests = (): boolean => {
    const { scheduler } = cluster.node('b1');
    let slices = 0;
    cluster.begin(cluster.node('b1').list({ ...favorites('ann'), limit: 1 }, cluster.context()));
    for (let slice = 0; slice < 2; slice++) scheduler.run('anti-entropy', () => slices++);
    return slices < 2;
  };
  const compare = vi.spyOn(AntiEntropy.prototype, 'stats');
  statsOf(cluster, 'a1');
  (compare.mock.contexts[0] as AntiEntropy).compareSoon(cluster.memberOf('b1').node);
  compare.mockRestore();
  cluster.advance(10 * 60_000);
  expect(peerRests()).toBe(true);
  cluster.advance(21 * 60_000);
  expect([statsOf(cluster, 'a1').rounds, statsOf(cluster, 'b1').rounds]).toEqual([1, 0]);
  expect(statsOf(cluster, 'a1').rowsRepaired).toBeLessThan(users.length);
  expect(peerRests()).toBe(false);
  cluster.crash('a1');
  cluster.advance(60_000);
  expect(peerRests()).toBe(true);
});
