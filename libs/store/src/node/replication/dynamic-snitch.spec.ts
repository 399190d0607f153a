/**
 * Tests coordinators whose replicas become slow, hang and recover, under a steady load in virtual time. The same seed gives the
 * same measurements. The comments next to the assertions show the measured values.
 */
import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { DynamicSnitch, type DynamicSnitchPorts } from './dynamic-snitch.js';

const USERS = Array.from({ length: 40 }, (_, i) => `user-${i}`);
const HEDGES_PER_READ = 0.05;
const HEDGE_BURST = 20;

/** Multiplies the latency of all links of these nodes by `factor`, in both directions. The normal latency is 0.2 to 1 ms. */
function slowDown(cluster: TestCluster, names: readonly string[], factor: number): void {
  const quality = { latencyMs: [0.2 * factor, factor], loss: 0, duplication: 0 } as const;
  for (const name of names) {
    for (const other of cluster.nodes) {
      cluster.network.degrade(name, other, quality);
      cluster.network.degrade(other, name, quality);
    }
  }
}

interface Seen {
  readonly reads: number;
  readonly failed: number;
  readonly hedged: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** Of the digest requests that a1 sends to b1 and c1, the fraction that goes to b1. */
  readonly shareOfB1: number;
}

/** Reads the users' lists in turn, one every 5 ms. Each read goes through a replica that is listed in `via`. */
function read(cluster: TestCluster, durationMs: number, via: readonly string[] = ['a1']): Seen {
  const { clock } = cluster;
  const latenciesMs: number[] = [];
  const asked = { b1: 0, c1: 0 };
  let [failed, hedged] = [0, 0];
  cluster.network.onDelivery = ({ from, to, kind, isReply }) => {
    if (from === 'a1' && kind === 'digest' && !isReply && (to === 'b1' || to === 'c1')) asked[to]++;
  };
  const untilMs = clock.monotonicMs() + durationMs;
  for (let i = 0; clock.monotonicMs() < untilMs; i++) {
    const user = USERS[i % USERS.length]!;
    const coordinator = cluster.replicasOf(user).find((name) => via.includes(name))!;
    const beganMs = clock.monotonicMs();
    cluster
      .node(coordinator)
      .list({ ...favorites(user), limit: 10, level: 'QUORUM' }, cluster.context(1_500))
      .subscribe({
        next: ({ achieved }) => {
          latenciesMs.push(clock.monotonicMs() - beganMs);
          if (achieved.hedged) hedged++;
        },
        error: () => failed++,
      });
    cluster.advance(5);
  }
  latenciesMs.sort((a, b) => a - b);
  return {
    reads: latenciesMs.length,
    failed,
    hedged,
    p99Ms: latenciesMs[Math.ceil(latenciesMs.length * 0.99) - 1] ?? Infinity,
    maxMs: latenciesMs.at(-1) ?? Infinity,
    shareOfB1: asked.b1 / (asked.b1 + asked.c1),
  };
}

/** A cluster whose nodes have measured each other's latency. */
function loaded({ nodesPerZone = 1, via = ['a1'] }: { nodesPerZone?: number; via?: readonly string[] } = {}): TestCluster {
  const cluster = testCluster({ seed: 11, nodesPerZone });
  for (const user of USERS) cluster.add(user, 'x', { via: cluster.replicasOf(user).find((name) => via.includes(name))! });
  read(cluster, 3_000, via);
  return cluster;
}

describe('[D2] a replica that is ten times slower', () => {
  it('loses its share of the reads within a second, and regains it within two seconds of its recovery', () => {
    const cluster = loaded();
    const healthy = read(cluster, 2_000);
    expect(healthy.shareOfB1).toBeCloseTo(0.5, 1);
    slowDown(cluster, ['b1'], 10);
    const first = read(cluster, 1_000);
    expect(first.shareOfB1).toBeLessThan(0.1); // 0.04
    expect(first.p99Ms).toBeLessThan(10); // 6.6, healthy 1.9
    const later = read(cluster, 5_000);
    expect(later.shareOfB1).toBeLessThan(0.02); // two requests a second, in addition to the reads
    expect(later.p99Ms).toBeLessThan(1.2 * healthy.p99Ms);
    expect(later.hedged).toBe(0);
    cluster.heal();
    read(cluster, 2_000);
    expect(read(cluster, 1_000).shareOfB1).toBeCloseTo(0.5, 1);
  });

  it('costs readers nothing once it is noticed, even a whole zone', () => {
    const via = ['a1', 'a2', 'c1', 'c2'];
    const cluster = loaded({ nodesPerZone: 2, via });
    const healthy = read(cluster, 10_000, via);
    slowDown(cluster, ['b1', 'b2'], 10);
    const first = read(cluster, 1_000, via);
    const slow = read(cluster, 10_000, via);
    expect([healthy.failed, first.failed, slow.failed]).toEqual([0, 0, 0]);
    expect(first.p99Ms).toBeLessThan(10); // 6.6
    expect(slow.p99Ms).toBeLessThan(1.2 * healthy.p99Ms); // 1.88 both
  });
});

describe('[D3] a replica that hangs', () => {
  it('is passed over at once and asked first again when it recovers, with few hedges', () => {
    const cluster = loaded();
    const healthy = read(cluster, 2_000);
    cluster.stop('b1');
    const hanging = read(cluster, 10_000);
    expect(hanging.failed).toBe(0);
    expect(hanging.maxMs).toBeLessThan(10); // 6.1, for reads in flight when it stopped
    expect(hanging.p99Ms).toBeLessThan(1.2 * healthy.p99Ms);
    expect(hanging.hedged).toBeLessThanOrEqual(5); // 3 of 2,000
    cluster.goOn('b1');
    read(cluster, 4_000);
    expect(read(cluster, 1_000).shareOfB1).toBeCloseTo(0.5, 1);
  });

  it('or loses some requests is hedged after its own usual latency, not after a fixed time', () => {
    const cluster = loaded();
    const quality = { latencyMs: [0.2, 1], loss: 0.03, duplication: 0 } as const;
    cluster.network.degrade('a1', 'b1', quality);
    const seen = read(cluster, 10_000);
    expect(seen.failed).toBe(0);
    expect(seen.hedged).toBeGreaterThan(0);
    expect(seen.maxMs).toBeLessThan(10);
  });
});

describe('[D5] hedges', () => {
  it('are at most a twentieth of the reads and a burst, even when a third of all requests are lost', () => {
    const cluster = loaded();
    const quality = { latencyMs: [0.2, 1], loss: 0.3, duplication: 0 } as const;
    for (const name of ['b1', 'c1']) cluster.network.degrade('a1', name, quality);
    const { reads, failed, hedged } = read(cluster, 10_000);
    expect(hedged).toBeGreaterThan(HEDGE_BURST);
    expect(hedged).toBeLessThanOrEqual(HEDGE_BURST + HEDGES_PER_READ * (reads + failed));
  });

  it('are few when all replicas are slow', () => {
    const cluster = loaded();
    slowDown(cluster, ['a1', 'b1', 'c1'], 30);
    const seen = read(cluster, 10_000); // 29 of 1,993
    expect(seen.failed).toBe(0);
    expect(seen.hedged).toBeGreaterThan(0);
    expect(seen.hedged).toBeLessThanOrEqual(HEDGE_BURST + HEDGES_PER_READ * seen.reads);
    // The higher latency soon counts as normal.
    expect(read(cluster, 5_000).hedged).toBeLessThan(0.02 * 1_000);
  });

  it('are reported in the answer', () => {
    const cluster = loaded();
    cluster.network.hold = ({ to, kind }) => to === 'b1' && kind === 'digest';
    const answers = USERS.map((user) => cluster.page(user, { via: 'a1' }).achieved);
    expect(answers.filter(({ hedged }) => hedged).length).toBeGreaterThan(0);
    for (const { replicas } of answers) expect(replicas).toEqual(['a1', 'c1']);
    cluster.network.release();
    cluster.advance(100);
    expect(cluster.page('user-0', { via: 'a1' }).achieved.hedged).toBe(false);
  });
});

it('asks the same peer about consecutive lists of one user, if it is their replica and is not down', () => {
  const down = new Set<string>();
  const ports = { latencies: { latencyMs: () => 1 }, isDown: (node: string) => down.has(node), isSuspect: () => false };
  const snitch = new DynamicSnitch(ports as unknown as DynamicSnitchPorts);
  const order = (table: string, row: string, ...replicas: string[]) => snitch.order({ table, row }, replicas.map(nodeId)).join();
  expect(order('favorites', 'ann', 'b1', 'c1')).toBe('b1,c1');
  expect(order('ratings', 'ann', 'c1', 'b1')).toBe('b1,c1');
  expect(order('bookmarks', 'ann', 'c1', 'b2')).toBe('c1,b2');
  expect(order('ratings', 'bob', 'c1', 'b1')).toBe('c1,b1');
  down.add('c1');
  expect(order('favorites', 'bob', 'b1', 'c1')).toBe('b1,c1');
});
