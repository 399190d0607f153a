/** Tests that an acknowledged position takes effect, whatever its coordinator has missed. Replicas a1, b1, c1; W = R = 2. */
import { describe, expect, it } from 'vitest';
import type { Operation, Placement } from '@app/contracts';
import { addOf, testCluster, type Pending, type TestCluster } from '@app/store/testing';

const HOUR_MS = 3_600_000;

function resultOf<T>(cluster: TestCluster, operation: Pending<T>): T {
  cluster.clock.runUntil(() => operation.state !== 'waiting', 60_000);
  return operation.result;
}

function clusterWith(...films: string[]): TestCluster {
  const cluster = testCluster();
  for (const film of films) cluster.add('ann', film, { via: 'b1' });
  cluster.advance(50);
  return cluster;
}

/** Runs writes that a1 misses. It gets no hints afterwards, so only a read can tell it about them. */
function withoutA1(cluster: TestCluster, write: () => void): void {
  cluster.network.onDelivery = ({ to, kind }) => to !== 'a1' || (kind !== 'apply' && kind !== 'hints');
  write();
  cluster.advance(5);
  cluster.network.onDelivery = ({ kind }) => kind !== 'hints';
}

function expectEverywhere(cluster: TestCluster, films: string): void {
  for (const via of cluster.nodes) expect(cluster.list('ann', { via }).join('')).toBe(films);
}

describe.each([0, HOUR_MS, -HOUR_MS])('through a replica that missed the film, with a clock that is off by %i ms', (skewMs) => {
  it.each<[Placement, Placement, string]>([
    ['first', 'last', 'yzx'],
    ['last', 'first', 'xyz'],
    ['first', { after: 'y' }, 'yxz'],
    ['last', { before: 'z' }, 'yxz'],
  ])('[F25] an add moves the film from %j to %j, and keeps its value and date', (from, placement, expected) => {
    const cluster = clusterWith('y', 'z');
    withoutA1(cluster, () => cluster.add('ann', 'x', { via: 'b1', placement: from, value: 'old' }));
    const before = cluster.get('ann', 'x', { via: 'b1', level: 'ONE' })!;
    cluster.skew('a1', skewMs);
    expect(cluster.locally('a1', 'ann')).toEqual(['y', 'z']);
    const placed = cluster.add('ann', 'x', { via: 'a1', placement, value: 'new' })!;
    expectEverywhere(cluster, expected);
    expect(placed).toEqual({ ...before, position: placed.position });
    expect(cluster.get('ann', 'x')).toEqual(placed);
  });
});

describe('an add without a placement', () => {
  it('[F25] does not undo a move that reached its coordinator before the film did', () => {
    const cluster = clusterWith('y');
    withoutA1(cluster, () => cluster.add('ann', 'x', { via: 'b1' }));
    cluster.network.onDelivery = ({ to, kind }) => to !== 'a1' || kind === 'apply';
    cluster.move('ann', 'x', 'first', { via: 'b1' });
    cluster.advance(5);
    cluster.network.onDelivery = ({ kind }) => kind !== 'hints';
    expect(cluster.locally('a1', 'ann')).toEqual(['y']);
    cluster.add('ann', 'x', { via: 'a1' });
    expectEverywhere(cluster, 'xy');
  });

  it('is prepared without asking another replica if the film is new', () => {
    const cluster = clusterWith('y');
    expect(resultOf(cluster, cluster.prepare('ann', 'x', addOf(), { via: 'a1' })).achieved.replicas).toHaveLength(1);
  });
});

describe.each<[string, Operation]>([
  ['a move', { kind: 'move', placement: 'first' }],
  ['an add with a placement', addOf({ placement: 'first' })],
])('%s', (_, operation) => {
  it('[F25] does not depend on a version that is only on its way to disk at the coordinator', () => {
    const cluster = clusterWith('y', 'x');
    // An add at ONE writes the film again. Only a1 gets it, and loses it with the power.
    const again = resultOf(cluster, cluster.prepare('ann', 'x', addOf(), { via: 'a1', level: 'ONE' }));
    cluster.disk('a1').stall();
    cluster.network.onDelivery = ({ from, kind }) => from !== 'a1' || kind !== 'apply';
    cluster.commit('ann', again.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(5);
    const { delta } = resultOf(cluster, cluster.prepare('ann', 'x', operation, { via: 'a1' }));
    cluster.powerLoss('a1');
    resultOf(cluster, cluster.commit('ann', delta!, { via: 'b1' }));
    expect(cluster.list('ann', { via: 'c1' })).toEqual(['x', 'y']);
  });
});
