/** Hosts with several workers (apps/server/src/workers/README.md), as whole clusters in virtual time. */
import { describe, expect, it } from 'vitest';
import { nodeId, TriptychError } from '@app/contracts';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';
import { hostOf } from '../../core/membership/hosts.js';
import type { MemberChange } from '../../core/membership/membership.js';
import { decodeMembership } from '../../core/membership/membership-record.js';
import { codeOf } from '../../testing/code-of.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { testRegions } from '../../testing/test-regions.js';
import { IDENTITY_FILE } from '../storage/data-directory.js';
import { ringOf } from './cluster-view.js';

const USERS = Array.from({ length: 20 }, (_, at) => `user-${at}`);
/** Long enough for the witnesses to be told. */
const TOLD_MS = 2_500;

const newWorkers = (cluster: TestCluster, zone: string, count: number) =>
  Array.from({ length: count }, () => cluster.memberOf(cluster.newNode(zone)));
const resize = (cluster: TestCluster, host: string, further: number): MemberChange => ({
  kind: 'workers',
  node: nodeId(host),
  workers: newWorkers(cluster, host[0]!, further),
});
function replace(cluster: TestCluster, host: string, count: number): MemberChange {
  const [member, ...workers] = newWorkers(cluster, host[0]!, count);
  return { kind: 'replace', node: nodeId(host), member: member!, workers };
}
const nodesOf = (cluster: TestCluster, host: string): string[] =>
  cluster.membership.members.flatMap((member) => (hostOf(member) === host ? member.node : []));

function formatOf(cluster: TestCluster, name: string): number {
  const { bytes, length } = cluster.disk(name).read(IDENTITY_FILE);
  return (JSON.parse(Buffer.from(bytes).toString('utf8', 0, length)) as { format: number }).format;
}

/** The host a1 has the further workers a2, a3 and a4, so it has most of the nodes. */
function withLargeHost(nodesPerZone = 1): TestCluster {
  const cluster = testCluster({ nodesPerZone });
  for (const user of USERS) cluster.add(user, 'x');
  cluster.changeMembers(resize(cluster, 'a1', 3));
  cluster.advance(TOLD_MS);
  return cluster;
}

function expectAllCopies(cluster: TestCluster, items = ['x']): void {
  for (const user of USERS)
    expect(cluster.replicasOf(user).map((name) => cluster.locally(name, user))).toEqual([items, items, items]);
}

describe('[M31] hosts vote', () => {
  it('two small hosts replace a lost host that had most of the nodes', () => {
    const cluster = withLargeHost();
    for (const name of nodesOf(cluster, 'a1')) cluster.discard(name);
    cluster.changeMembers(replace(cluster, 'a1', 2));
    expect(cluster.membership.members.map(hostOf)).toEqual(['a5', 'a5', 'b1', 'c1']);
    expectAllCopies(cluster);
  });

  it.each(['a1', 'a2'])('a host that has most of the nodes decides nothing alone, through %s', (via) => {
    const cluster = withLargeHost();
    const { epoch } = cluster.membership;
    cluster.crash('b1');
    cluster.crash('c1');
    const answer = cluster.beginChange({ kind: 'weigh', node: nodeId('a1'), weight: 2 }, { via, timeoutMs: 3_000 });
    cluster.advance(5_000);
    expect(answer()).toMatchObject({ ok: false, reasonCode: 'no-majority' });
    expect(cluster.membership.epoch).toBe(epoch);
  });

  it('a worker that proposes stores its value, so that a node with a lost disk can learn of the attempt', () => {
    const cluster = withLargeHost();
    cluster.network.onDelivery = ({ kind }) => kind !== 'accept';
    cluster.beginChange({ kind: 'weigh', node: nodeId('b1'), weight: 2 }, { via: 'a2' });
    cluster.advance(500);
    expect(cluster.nodes.filter((name) => cluster.node(name).members.status().hasVoted)).toEqual(['a2']);
    cluster.network.onDelivery = null;
    expect(cluster.clock.runUntil(() => cluster.isSettled && cluster.membership.history.length === 3, 30_000)).toBe(true);
  });
});

describe('[M31] only other hosts vouch for a disk', () => {
  it.each(['old-disk', 'lost-disk'])('workers do not confirm each other (%s)', (status) => {
    const cluster = withLargeHost();
    const host = nodesOf(cluster, 'a1');
    const snapshots = host.map((name) => cluster.snapshotDisk(name));
    // Only the host and b1 have y.
    cluster.crash('c1');
    for (const user of USERS) cluster.add(user, 'y');
    expect(host.filter((name) => USERS.every((user) => cluster.locally(name, user).length === 0))).toEqual([]);
    cluster.advance(TOLD_MS);
    cluster.crash('b1');
    host.forEach((name, at) => (status === 'old-disk' ? cluster.restoreDisk(name, snapshots[at]!) : cluster.loseDisk(name)));
    for (const name of host) cluster.start(name);
    cluster.advance(5_000);
    const statuses = (): string[] => host.map((name) => cluster.node(name).standing);
    expect(statuses()).toEqual(host.map(() => 'unknown'));
    cluster.start('b1');
    cluster.advance(2_000);
    expect(statuses()).toEqual(host.map(() => status));
    cluster.start('c1');
    cluster.advance(30_000);
    expectAllCopies(cluster, ['x', 'y']);
  });

  it('a worker that lost its disk and was confirmed by uninformed seeds has no vote until it has its rows', () => {
    const cluster = testCluster();
    cluster.advance(TOLD_MS);
    // c1 never hears of the workers' directories, and misses the writes.
    cluster.network.onDelivery = ({ kind, from, to }) => kind !== 'witness' || ![from, to].includes('c1');
    cluster.changeMembers(resize(cluster, 'a1', 2));
    cluster.crash('c1');
    cluster.network.onDelivery = null;
    for (const user of USERS) cluster.add(user, 'x');
    const host = nodesOf(cluster, 'a1');
    cluster.crash('b1');
    for (const name of host) cluster.loseDisk(name);
    for (const name of [...host, 'c1']) cluster.start(name);
    cluster.advance(10_000);
    for (const user of USERS) expect(() => cluster.list(user, { via: 'c1' })).toThrow(TriptychError);
    cluster.start('b1');
    cluster.advance(30_000);
    expectAllCopies(cluster);
  });

  it('a host that restarts as a whole needs one of two other hosts', () => {
    const cluster = withLargeHost();
    const host = nodesOf(cluster, 'a1');
    for (const name of [...host, 'c1']) cluster.powerLoss(name);
    for (const name of host) cluster.start(name);
    cluster.advance(1_000);
    expect(host.map((name) => cluster.node(name).standing)).toEqual(host.map(() => 'healthy'));
    for (const user of USERS) expect(cluster.list(user)).toEqual(['x']);
  });
});

describe('[M31] one change moves the rows of all workers', () => {
  it('when a host joins, shrinks and leaves', () => {
    const cluster = withLargeHost();
    const [member, ...workers] = newWorkers(cluster, 'a', 2);
    for (const change of [
      { kind: 'join', member: member!, workers },
      { kind: 'workers', node: nodeId('a1'), workers: [cluster.memberOf('a3')] },
      { kind: 'leave', node: nodeId('a1') },
    ] satisfies MemberChange[]) {
      const { epoch } = cluster.membership;
      cluster.changeMembers(change);
      expect(cluster.membership.epoch).toBe(epoch + 2);
      expectAllCopies(cluster);
    }
    expect(cluster.membership.members.map(({ node }) => node)).toEqual(['a5', 'a6', 'b1', 'c1']);
  });

  it('does not begin unless every new worker responds', () => {
    const cluster = testCluster();
    const change = resize(cluster, 'a1', 2);
    cluster.crash('a3');
    expect(() => cluster.changeMembers(change)).toThrow(errorWith('MEMBERSHIP_REFUSED', 'new-node-unreachable', 'a3'));
  });

  it('can be cancelled after a new worker has died', () => {
    const cluster = withLargeHost();
    const { members } = cluster.membership;
    const answer = cluster.beginChange(resize(cluster, 'a1', 2));
    cluster.clock.runUntil(() => answer() !== null, 10_000);
    cluster.discard('a6');
    for (const user of USERS) cluster.add(user, 'y', { via: 'b1' });
    cluster.node('a2').members.cancelChange(5_000, () => {});
    expect(cluster.clock.runUntil(() => cluster.isSettled, 10_000)).toBe(true);
    expect(cluster.membership.members).toEqual(members);
    expectAllCopies(cluster, ['x', 'y']);
  });

  it('a host that is declared gone excuses its workers, unless one of them is up', () => {
    const cluster = withLargeHost(2);
    const host = nodesOf(cluster, 'a1');
    const weigh = (weight: number): MemberChange => ({ kind: 'weigh', node: nodeId('b1'), weight });
    const gone = [nodeId('a1')];
    cluster.crash('a1');
    cluster.advance(15_000);
    expect(() => cluster.changeMembers({ ...weigh(2), gone }, { via: 'b1' })).toThrow(
      errorWith('MEMBERSHIP_REFUSED', 'node-is-up', 'a3 is up'),
    );
    for (const name of host) cluster.discard(name);
    cluster.changeMembers(weigh(2));
    cluster.advance(15_000);
    expect(() => cluster.changeMembers(weigh(3))).toThrow(errorWith('MEMBERSHIP_REFUSED', 'members-behind', host.join(', ')));
    cluster.changeMembers({ ...weigh(3), gone });
  });
});

it('[M31] a sloppy quorum does not count two workers of one host', () => {
  const tables = [{ name: 'favorites', siblings: 'earliest', maxItemsPerRow: 100, sloppy: true }] as const;
  const cluster = testCluster({ settings: { tables } });
  cluster.changeMembers(resize(cluster, 'a1', 1));
  cluster.crash('b1');
  cluster.crash('c1');
  cluster.advance(15_000);
  expect(codeOf(() => cluster.add('ann', 'x'))).toBe('STORE_QUORUM_UNAVAILABLE');
});

describe('[M31] the feature', () => {
  it('is activated by the first change with workers, which raises the data format to 6', () => {
    const cluster = testCluster();
    cluster.addNode('b');
    expect(cluster.membership.features).toBeUndefined();
    expect(formatOf(cluster, 'c1')).toBe(3);
    cluster.changeMembers(resize(cluster, 'a1', 1));
    expect(cluster.membership.features).toEqual(['workers']);
    cluster.restart('c1');
    expect(cluster.nodes.map((name) => formatOf(cluster, name))).toEqual([6, 6, 6, 6, 6]);
  });

  it('waits for a member that has not confirmed its support, unless the change replaces that member', () => {
    const cluster = testCluster();
    cluster.advance(3_000);
    cluster.crash('c1');
    cluster.advance(15_000);
    expect(() => cluster.changeMembers(resize(cluster, 'a1', 1))).toThrow(
      errorWith('MEMBERSHIP_REFUSED', 'feature-unavailable', 'waiting for c1'),
    );
    expect(cluster.membership).toMatchObject({ epoch: 1, next: null });
    cluster.changeMembers(replace(cluster, 'c1', 2));
    expect(cluster.membership.features).toEqual(['workers']);
  });

  it('is not shown to another region, whose release may lack it', () => {
    const world = testRegions({ regions: ['us', 'eu'] });
    const us = world.region('us');
    us.changeMembers(resize(us, 'a1', 2));
    const reply = us.run(us.node('b1').region('eu', { kind: 'ring' }, us.context()));
    const bytes = reply.kind === 'ring' ? reply.membership : new Uint8Array();
    expect(bytes[0]).toBe(3);
    expect(ringOf(decodeMembership(bytes).members, 3).slotsOf(nodeId('a2'))).toEqual(us.ring.slotsOf(nodeId('a2')));
  });
});

describe('a change of workers does not begin', () => {
  function answerTo(cluster: TestCluster, change: MemberChange): unknown {
    let answer: unknown;
    cluster.node('b1').members.change(change, 'ann', 5_000, (given) => (answer = given));
    cluster.clock.runUntil(() => answer !== undefined, 30_000);
    return answer;
  }

  it('until every host can reach the new workers', () => {
    const cluster = withLargeHost();
    const change = resize(cluster, 'b1', 2);
    cluster.network.cut('c1', 'b3');
    expect(answerTo(cluster, change)).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/^c1 reports that b3 does not respond/),
    });
    cluster.heal();
    expect(answerTo(cluster, change)).toMatchObject({ ok: true });
  });

  it('until a node of another zone has rebuilt its rows', () => {
    const cluster = withLargeHost();
    const change = resize(cluster, 'b1', 1);
    cluster.loseDisk('c1');
    cluster.start('c1');
    cluster.node('c1').setRebuildRate(1);
    cluster.advance(TOLD_MS);
    expect(cluster.node('c1').waitingSlots).toBeGreaterThan(0);
    expect(answerTo(cluster, change)).toMatchObject({ ok: false, reason: 'c1 still has to fetch rows' });
    cluster.node('c1').setRebuildRate(1e9);
    cluster.clock.runUntil(() => cluster.node('c1').waitingSlots === 0, 60_000);
    expect(answerTo(cluster, change)).toMatchObject({ ok: true });
  });

  it.each(['c1', 'a2'])('while %s is down, even if it is not the first such change', (name) => {
    const cluster = withLargeHost();
    cluster.crash(name);
    expect(answerTo(cluster, resize(cluster, 'b1', 1))).toMatchObject({
      ok: false,
      reason: `every node must be up; waiting for ${name}`,
    });
  });
});
