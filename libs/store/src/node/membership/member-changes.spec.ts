/** Which nodes may join, and what members report while a change is in progress. */
import { describe, expect, it } from 'vitest';
import { nodeId, zoneId } from '@app/contracts';
import { testCluster, type TestCluster } from '@app/store/testing';
import { STUCK_AFTER_MS } from '../../core/membership/change-progress.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';

const changeAt = (cluster: TestCluster, name: string) => cluster.node(name).members.status().change;

/** A join takes about a minute. */
function filledCluster(): TestCluster {
  const cluster = testCluster({ settings: { slotSync: { bytesPerSecond: 400 } } });
  for (let user = 0; user < 400; user++) cluster.add(`user-${user}`, 'x');
  return cluster;
}

it('[M30] a node cannot join a zone other than the one it runs in', () => {
  const cluster = testCluster();
  const member = { ...cluster.memberOf(cluster.newNode('a')), zone: zoneId('zone-b') };
  expect(() => cluster.changeMembers({ kind: 'join', member })).toThrow(
    errorWith('MEMBERSHIP_REFUSED', 'zone-mismatch', 'a2 runs in zone-a, not in zone-b'),
  );
  expect(cluster.membership).toMatchObject({ epoch: 1, next: null });
});

it('[M31] a node cannot join while another member cannot reach it', () => {
  const cluster = testCluster();
  const member = cluster.memberOf(cluster.newNode('b'));
  cluster.network.cut('c1', member.node);
  expect(() => cluster.changeMembers({ kind: 'join', member })).toThrow(/^c1 reports that b2 does not respond/);
  expect(cluster.membership).toMatchObject({ epoch: 1, next: null });
});

describe('[M30] a node that does not respond', () => {
  it.each(['join', 'replace'] as const)('cannot %s, and the cluster still survives the loss of a node', (kind) => {
    const cluster = testCluster();
    const member = cluster.memberOf(cluster.newNode('b'));
    cluster.isolate(member.node);
    expect(() => cluster.changeMembers({ kind, node: nodeId('b1'), member })).toThrow(
      /^b2 does not respond at b2:1 \(.+\): start it first/,
    );
    expect(cluster.membership).toMatchObject({ epoch: 1, next: null });
    cluster.crash('a1');
    for (let user = 0; user < 20; user++) expect(cluster.list(`user-${user}`, { via: 'c1' })).toEqual([]);
  });

  it('joins if it starts within a few seconds of the request', () => {
    const cluster = testCluster();
    const name = cluster.newNode('b');
    cluster.crash(name);
    cluster.clock.after(3_000, () => cluster.start(name));
    cluster.changeMembers({ kind: 'join', member: cluster.memberOf(name) });
    expect(cluster.membership.members.map(({ node }) => node)).toContain(name);
  });
});

describe('[M30] the status of a change', () => {
  it('tells at every member which node lacks rows, and estimates for how long', () => {
    const cluster = filledCluster();
    expect(changeAt(cluster, 'a1')).toBeNull();
    cluster.beginChange({ kind: 'join', member: cluster.memberOf(cluster.newNode('b')) });
    cluster.advance(20_000);
    const statuses = cluster.nodes.map((name) => changeAt(cluster, name)!);
    const fromMs = cluster.clock.monotonicMs();
    expect(cluster.clock.runUntil(() => cluster.isSettled, 600_000)).toBe(true);
    const tookMs = cluster.clock.monotonicMs() - fromMs;
    for (const status of statuses) {
      expect(status).toMatchObject({ what: 'b2 joins zone-b with weight 1', waitingFor: ['b2'], isStuck: false });
      expect(status.estimatedLeftMs).toBeGreaterThan(tookMs / 2);
      expect(status.estimatedLeftMs).toBeLessThan(tookMs * 2);
    }
    expect(changeAt(cluster, 'a1')).toBeNull();
  });

  it('is stuck when the new node dies, also at a member that restarts, until the node returns', () => {
    const cluster = filledCluster();
    cluster.beginChange({ kind: 'join', member: cluster.memberOf(cluster.newNode('b')) });
    cluster.advance(5_000);
    cluster.crash('b2');
    cluster.restart('c1');
    cluster.advance(STUCK_AFTER_MS + 5_000);
    for (const name of ['a1', 'b1', 'c1'])
      expect(changeAt(cluster, name)).toMatchObject({ isStuck: true, waitingFor: ['b2'], estimatedLeftMs: null });
    cluster.start('b2');
    expect(cluster.clock.runUntil(() => cluster.isSettled, 600_000)).toBe(true);
  });
});
