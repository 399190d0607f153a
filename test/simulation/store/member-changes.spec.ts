/**
 * Lists used at LINEARIZABLE and at SESSION while a node joins, one is replaced and one leaves. There are no other faults, except that
 * messages about the membership may be lost. Hosts with several workers also crash and lose their disks. The histories are checked as
 * in the simulator.
 */
import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { checkHistory, HistoryRecorder, type Level } from '@app/history';
import { hostOf, type MemberChange } from '@app/store';
import { favorites, INLINE_ROW_BYTES, testCluster, type TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { Device, type DeviceWorld } from './device.js';
import { gatewayIn, type Gateway } from './gateway.js';
import { ORDINARY } from './habits.js';
import type { SeedProfile } from './seed-profile.js';

const ZONES = ['a', 'b', 'c'];
const FILMS = ['f1', 'f2', 'f3'];
const MEMBER_MESSAGES = ['gossip', 'learn', 'promise', 'accept', 'progress'];

interface Outcome {
  readonly rules: readonly string[];
  readonly acknowledged: number;
  /** Operations acknowledged during a joint epoch, while both the old and the new members counted. */
  readonly acknowledgedInJoint: number;
  readonly failures: readonly string[];
}

/** Runs a change to its end. `meanwhile` is called once the change has begun. */
type Change = (wanted: MemberChange, meanwhile?: () => void) => void;

interface Scenario {
  readonly users: readonly string[];
  run(cluster: TestCluster, change: Change): void;
}

const NODES: Scenario = {
  users: ['ann'],
  run(cluster, change) {
    change({ kind: 'join', member: cluster.memberOf(cluster.newNode('a')) });
    change({ kind: 'replace', node: nodeId('b1'), member: cluster.memberOf(cluster.newNode('b')) });
    change({ kind: 'leave', node: nodeId('a1') });
  },
};

const HOSTS: Scenario = {
  // Several lists, so that some move between the workers of a host in every change.
  users: ['ann', 'bob', 'cy', 'di'],
  run(cluster, change) {
    const started = (zone: string, count: number) => Array.from({ length: count }, () => cluster.memberOf(cluster.newNode(zone)));
    const nodesOf = (host: string): string[] => {
      const { members, next } = cluster.membership;
      return [...new Set([...members, ...(next ?? [])].flatMap((member) => (hostOf(member) === host ? member.node : [])))];
    };
    const reboot = (host: string, fault: 'powerLoss' | 'loseDisk'): void => {
      const nodes = nodesOf(host);
      for (const name of nodes) cluster[fault](name);
      cluster.advance(1_500);
      for (const name of nodes) cluster.start(name);
    };
    change({ kind: 'workers', node: nodeId('a1'), workers: started('a', 3) }, () => reboot('a1', 'powerLoss'));
    change({ kind: 'workers', node: nodeId('b1'), workers: started('b', 1) }, () => reboot('a1', 'powerLoss'));
    for (const name of nodesOf('a1')) cluster.discard(name);
    const [member, ...workers] = started('a', 3);
    change({ kind: 'replace', node: nodeId('a1'), member: member!, workers });
    change({ kind: 'workers', node: member!.node, workers: workers.slice(1) }, () => reboot('b1', 'loseDisk'));
  },
};

function simulateChanges(
  scenario: Scenario,
  seed: number,
  reads: readonly Level[],
  writes: readonly Level[],
  isSet: boolean,
): Outcome {
  const random = new SeededRandom(seed);
  const tables = [{ name: 'favorites', siblings: isSet ? ('latest' as const) : ('earliest' as const), maxItemsPerRow: 100 }];
  const cluster = testCluster({ seed, settings: { tables } });
  const { clock, network } = cluster;
  const history = new HistoryRecorder(() => clock.monotonicMs());
  const clients = ZONES.map((zone) => gatewayIn(zone, cluster, random));
  const lists = scenario.users.map((user) => ({ user, reads, writes }));
  const profile: SeedProfile = {
    nodesPerZone: 1,
    deviceCount: 4,
    habits: ORDINARY,
    lists,
    films: FILMS,
    idleLists: 0,
    pageBytes: 4_096,
    changesMembersBesideRot: false,
    olderRelease: 'none',
    isSet,
    copies: 3,
    witnesses: 3,
    isPeriodic: false,
    isSloppy: false,
    addsMany: false,
    writesBatches: false,
    hasBackups: false,
    repair: 'as in production',
    inlineRowBytes: INLINE_ROW_BYTES,
    engine: {},
  };
  const counts: Record<string, number> = {};
  let acknowledgedInJoint = 0;
  const world: DeviceWorld & { isHarming: boolean } = {
    random,
    profile,
    clients,
    devices: [],
    history,
    isHarming: true,
    after: (delayMs, task) => void clock.after(delayMs, task),
    context: (timeoutMs) => ({
      deadlineMs: clock.monotonicMs() + timeoutMs,
      traceId: 'sim',
      priority: 'read',
      principal: { kind: 'device', name: 'sim' },
    }),
    count: (what) => {
      counts[what] = (counts[what] ?? 0) + 1;
      if (what.endsWith('acknowledged') && cluster.membership.next !== null) acknowledgedInJoint++;
    },
    trace: () => {},
    report: (rule, what) => expect.unreachable(`${rule}: ${what}`),
  };
  // Some nodes learn of a new epoch, or of its end, much later than others.
  network.onDelivery = ({ kind, isReply }) => isReply || !MEMBER_MESSAGES.includes(kind) || random.fraction() < 0.7;
  const lastWriter = new Map<string, Gateway>();
  for (let number = 0; number < profile.deviceCount; number++) new Device(world, `device-${number}`, lastWriter).scheduleNext();
  const change: Change = (wanted, meanwhile) => {
    const { epoch } = cluster.membership;
    clock.runUntil(() => cluster.isSettled, 120_000);
    // The message that completes the previous change, or one that checks a new node, may be lost too. Then this change is
    // rejected, and requested again. A change of workers needs a message from every node, so only a few percent of the attempts succeed.
    for (let attempt = 0; attempt < 300 && cluster.membership.epoch === epoch; attempt++) {
      const up = cluster.membership.members.filter(({ node }) => cluster.isUp(node));
      const answer = cluster.beginChange(wanted, { via: random.pick(up).node });
      clock.runUntil(() => answer() !== null, 30_000);
    }
    expect(cluster.membership.epoch, 'the change has begun').toBeGreaterThan(epoch);
    meanwhile?.();
    expect(clock.runUntil(() => cluster.isSettled && cluster.membership.epoch > epoch, 120_000)).toBe(true);
    cluster.advance(2_000);
  };
  cluster.advance(3_000);
  scenario.run(cluster, change);
  world.isHarming = false;
  network.onDelivery = null;
  cluster.advance(10_000);
  const violations = checkHistory(history.operations);
  for (const { store } of clients) store.stop();
  expect(cluster.replicasOf('ann').map((name) => cluster.node(name).rows.header(favorites('ann')).isDamaged)).toEqual([
    false,
    false,
    false,
  ]);
  return {
    rules: [...new Set(violations.map(({ rule, what }) => `seed ${seed}: ${rule}: ${what}`))],
    acknowledged: history.operations.filter(({ outcome }) => outcome === 'acknowledged').length,
    acknowledgedInJoint,
    failures: Object.keys(counts).filter((what) => what.includes('failed:')),
  };
}

describe('[F18] while a node joins, one is replaced and one leaves,', { timeout: 120_000 }, () => {
  it.each<[string, readonly Level[], readonly Level[], boolean]>([
    ['a list at LINEARIZABLE behaves like a single set on one machine', ['LINEARIZABLE'], ['LINEARIZABLE'], false],
    ['a session reads its own writes and never goes back', ['SESSION', 'SESSION', 'QUORUM', 'ONE'], ['SESSION', 'QUORUM'], false],
    ['a bookmark at LINEARIZABLE behaves like a single register', ['LINEARIZABLE'], ['LINEARIZABLE'], true],
    ['a bookmark at SESSION never shows its session an older value', ['SESSION', 'QUORUM', 'ONE'], ['SESSION', 'QUORUM'], true],
  ])('%s', (_, reads, writes, isSet) => {
    let [acknowledged, inJoint] = [0, 0];
    for (let seed = 1; seed <= 2; seed++) {
      const outcome = simulateChanges(NODES, seed, reads, writes, isSet);
      expect(outcome.rules).toEqual([]);
      acknowledged += outcome.acknowledged;
      inJoint += outcome.acknowledgedInJoint;
    }
    expect(acknowledged).toBeGreaterThan(100);
    // Otherwise the changes were over before any device had used the list.
    expect(inJoint).toBeGreaterThan(10);
  });
});

describe('[M31] while hosts of different sizes are resized, crash and are replaced,', { timeout: 120_000 }, () => {
  it.each<[string, number, readonly Level[], readonly Level[]]>([
    ['lists at LINEARIZABLE behave like single sets on one machine', 1, ['LINEARIZABLE'], ['LINEARIZABLE']],
    ['a session reads its own writes and never goes back', 2, ['SESSION', 'QUORUM', 'ONE'], ['SESSION', 'QUORUM']],
  ])('%s', (_, seed, reads, writes) => {
    const { rules, acknowledged, acknowledgedInJoint } = simulateChanges(HOSTS, seed, reads, writes, false);
    expect(rules).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
    expect(acknowledgedInJoint).toBeGreaterThan(10);
  });
});
