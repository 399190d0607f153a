/** While one zone is faulty, an abandoned write is soon either on a quorum or nowhere. Zone a is the faulty one. */
import { describe, expect, it } from 'vitest';
import { type CommitReply, WRITE_BUDGET } from '@app/contracts';
import { decodeDelta } from '../../core/row/delta.js';
import { encodeDifference } from '../../core/row/row-difference.js';
import { addOf, testCluster, type TestCluster } from '../../testing/index.js';

const RELAY_AFTER_MS = WRITE_BUDGET.relayAfterMs;

function prepared(cluster: TestCluster, via = 'a1'): Uint8Array {
  const prepare = cluster.prepare('ann', 'x', addOf(), { via });
  cluster.clock.runUntil(() => prepare.state !== 'waiting', 1_000);
  return prepare.result.delta!;
}

const holders = (cluster: TestCluster): string[] =>
  cluster.nodes.filter((name) => cluster.isUp(name) && cluster.locally(name, 'ann').includes('x'));
const relayed = (cluster: TestCluster): number =>
  cluster.nodes.reduce((sum, name) => sum + (cluster.isUp(name) ? cluster.node(name).stats().relayedWrites : 0), 0);

describe('[C7] a write that no other zone took', () => {
  it('leaves neither a copy nor a hint', () => {
    const cluster = testCluster();
    const delta = prepared(cluster);
    cluster.isolate('a1');
    const commit = cluster.commit('ann', delta, { via: 'a1' });
    cluster.advance(5_000);
    expect([commit.error?.applied, cluster.node('a1').stats().hints.stored]).toEqual(['unknown', 0]);
    cluster.heal();
    cluster.advance(60_000);
    expect(holders(cluster)).toEqual([]);
  });

  it('is not kept by a second replica in the same zone', () => {
    const cluster = testCluster({ replicationFactor: 5, nodesPerZone: 2 });
    const replicas = cluster.replicasOf('ann');
    const via = replicas.find((name) => replicas.some((other) => other !== name && other[0] === name[0]))!;
    const delta = prepared(cluster, via);
    cluster.network.onDelivery = ({ from, to }) => from[0] === to[0];
    cluster.commit('ann', delta, { via });
    cluster.advance(5_000);
    expect(holders(cluster)).toEqual([]);
  });

  it('succeeds if its own zone has a quorum of the replicas', () => {
    const cluster = testCluster({ zones: ['a', 'b'], nodesPerZone: 2 });
    const replicas = cluster.replicasOf('ann');
    const lone = replicas.find((name) => !replicas.some((other) => other !== name && other[0] === name[0]))!;
    cluster.crash(lone);
    cluster.add('ann', 'x', { via: replicas.find((name) => name !== lone)! });
    expect(holders(cluster)).toHaveLength(2);
  });
});

describe('[C8] an expired write', () => {
  it('is not applied when a cut ends and the network delivers it', () => {
    const cluster = testCluster();
    const delta = prepared(cluster);
    for (const to of ['b1', 'c1']) cluster.network.stall('a1', to);
    cluster.commit('ann', delta, { via: 'a1' });
    cluster.advance(5_000);
    cluster.heal();
    cluster.advance(60_000);
    expect(holders(cluster)).toEqual([]);
  });

  it('is not replicated by a coordinator that reads it after a freeze', () => {
    const cluster = testCluster();
    const commit = cluster.commit('ann', prepared(cluster), { via: 'a1', timeoutMs: -1 });
    cluster.advance(60_000);
    expect([commit.error?.code, holders(cluster)]).toEqual(['STORE_WRITE_TIMEOUT', []]);
  });

  it('reaches the healthy zone if its deadline was too close for anything but the faulty one', () => {
    const cluster = testCluster();
    const delta = prepared(cluster, 'b1');
    cluster.network.degrade('b1', 'c1', { latencyMs: [20, 20], loss: 0, duplication: 0 });
    cluster.commit('ann', delta, { via: 'b1', timeoutMs: 5 });
    cluster.advance(1.1);
    cluster.stop('a1');
    cluster.advance(50);
    expect(holders(cluster)).toEqual(expect.arrayContaining(['b1', 'c1']));
  });
});

describe('[C9] a write that its coordinator does not confirm', () => {
  it.each([1, 3])('is relayed by the only replica that took it (%i deltas)', (count) => {
    const cluster = testCluster();
    cluster.network.onDelivery = ({ from, to, kind }) => {
      if (from !== 'a1' || !['apply', 'push'].includes(kind)) return true;
      if (to === 'b1') cluster.clock.after(0, () => cluster.crash('a1'));
      return to === 'b1';
    };
    const deltas = Array.from({ length: count }, () => prepared(cluster));
    const context = { ...cluster.context(), priority: 'write' } as const;
    cluster.begin(cluster.node('a1').commitAll({ table: 'favorites', row: 'ann', level: 'QUORUM', deltas }, context));
    cluster.advance(RELAY_AFTER_MS / 2);
    expect(holders(cluster)).toEqual(['b1']);
    cluster.advance(RELAY_AFTER_MS);
    expect(cluster.digestAt('c1', 'ann')).toBe(cluster.digestAt('b1', 'ann'));
  });

  it.each(['apply', 'push'] as const)('is not relayed if its row name is invalid (%s)', (kind) => {
    const cluster = testCluster();
    const node = cluster.node('b1');
    const delta = prepared(cluster);
    const difference = encodeDifference({ kind: 'deltas', deltas: [decodeDelta(delta)], isPartial: false });
    const write = { table: 'favorites', row: '\ud800', delta, difference, tracking: { serial: 1, confirmed: [] } };
    const call = cluster.begin(node.peer({ kind, hlc: 0, epoch: node.members.mark, ...write }, cluster.context()));
    cluster.advance(2 * RELAY_AFTER_MS);
    expect([call.error?.code, relayed(cluster)]).toEqual(['REQUEST_INVALID', 0]);
  });

  it('does not occur in a healthy cluster, or with a zone down', () => {
    const cluster = testCluster();
    for (const pauseMs of [0, 40, 1_000, 0, 1_000]) {
      for (let i = 0; i < 10; i++) {
        cluster.add('ann', `film-${pauseMs}-${i}`, { via: 'b1' });
        cluster.advance(pauseMs);
      }
      if (pauseMs === 1_000) cluster.crash('a1');
    }
    expect(relayed(cluster)).toBe(0);
  });

  it('costs a busy coordinator no message', () => {
    const cluster = testCluster();
    cluster.add('ann', 'first', { via: 'b1' });
    const { ping } = cluster.node('b1').stats().asked;
    for (let i = 0; i < 200; i++) cluster.add('ann', `film-${i}`, { via: 'b1' });
    expect(cluster.node('b1').stats().asked.ping).toBe(ping);
  });
});

it('a write is acknowledged with the coordinator’s own copy, unless its disk is slow', () => {
  const cluster = testCluster();
  const acknowledgedBy = (): readonly string[] => {
    const commit = cluster.commit('ann', prepared(cluster, 'b1'), { via: 'a1' });
    cluster.advance(50);
    return (commit.result as CommitReply).achieved.replicas;
  };
  expect(acknowledgedBy()).toContain('a1');
  cluster.remove('ann', 'x');
  cluster.advance(50);
  cluster.disk('a1').stall();
  expect(acknowledgedBy()).toEqual(['b1', 'c1']);
});
