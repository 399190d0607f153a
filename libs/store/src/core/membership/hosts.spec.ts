/** The members of hosts with several workers, as pure transitions of the membership. */
import { describe, expect, it } from 'vitest';
import { nodeId, type RingMember, zoneId } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { firstTokenOfSlot, SLOT_COUNT } from '../ring/token-allocator.js';
import { TokenRing } from '../ring/token-ring.js';
import { hostOf, hostsIn, type Worker } from './hosts.js';
import {
  beginChange,
  electorates,
  endChange,
  initialMembership,
  type MemberChange,
  type Membership,
  rowHolders,
} from './membership.js';
import { decodeMembership, encodeMembership } from './membership-record.js';

const workerOf = (name: string): Worker => ({ node: nodeId(name), host: name, port: 1 });
const memberOf = (name: string, weight = 1): RingMember => ({ ...workerOf(name), zone: zoneId(name[0]!), region: 'r', weight });
const founded = (...hosts: string[]): Membership =>
  initialMembership(
    hosts.map((name) => memberOf(name)),
    3,
    'nothing',
  );
const resize = (host: string, ...workers: string[]): MemberChange => ({
  kind: 'workers',
  node: nodeId(host),
  workers: workers.map(workerOf),
});
const replace = (host: string, by: string, ...workers: string[]): MemberChange => ({
  kind: 'replace',
  node: nodeId(host),
  member: memberOf(by),
  workers: workers.map(workerOf),
});

function joint(now: Membership, change: MemberChange): Membership {
  const verdict = beginChange(now, change, 'test', 0);
  if (!verdict.ok) throw new Error(`${verdict.reasonCode}: ${verdict.reason}`);
  return verdict.membership;
}
const after = (now: Membership, change: MemberChange): Membership => endChange(joint(now, change), 'done', 0);
const weightsIn = (members: readonly RingMember[]) => Object.fromEntries(members.map(({ node, weight }) => [node, weight]));

const PLAIN = founded('a1', 'b1', 'b2', 'c1');
const LARGE = after(PLAIN, resize('b1', 'b1-w2', 'b1-w3', 'b1-w4'));
const OTHERS = { a1: 1, b2: 1, c1: 1 };

describe('[M31] one change applies to all workers of a host', () => {
  it.each<[string, MemberChange, Record<string, number>]>([
    ['b1 gets 2 workers', resize('b1', 'b1-w3'), { b1: 0.5, 'b1-w3': 0.5 }],
    ['b1 gets 1 worker', resize('b1'), { b1: 1 }],
    ['b1 gets weight 8', { kind: 'weigh', node: nodeId('b1'), weight: 8 }, { b1: 2, 'b1-w2': 2, 'b1-w3': 2, 'b1-w4': 2 }],
    ['b1 is drained', { kind: 'weigh', node: nodeId('b1'), weight: 0 }, { b1: 0, 'b1-w2': 0, 'b1-w3': 0, 'b1-w4': 0 }],
    ['b3 replaces b1, with 2 workers', replace('b1', 'b3', 'b3-w2'), { b3: 0.5, 'b3-w2': 0.5 }],
    ['b1 leaves', { kind: 'leave', node: nodeId('b1') }, {}],
    [
      'c2 joins c with weight 3, with 2 workers',
      { kind: 'join', member: memberOf('c2', 3), workers: [workerOf('c2-w2')] },
      { b1: 0.25, 'b1-w2': 0.25, 'b1-w3': 0.25, 'b1-w4': 0.25, c2: 1.5, 'c2-w2': 1.5 },
    ],
  ])('%s', (what, change, weights) => {
    const begun = joint(LARGE, change);
    expect(begun.history.at(-1)!.what).toBe(what);
    expect(weightsIn(begun.next!)).toEqual({ ...OTHERS, ...weights });
    expect(endChange(begun, 'cancelled', 0).members).toEqual(LARGE.members);
  });

  it('the workers of a replacement take the ring positions of the former ones', () => {
    const { members } = after(LARGE, replace('b1', 'b3', 'b3-w2', 'b3-w3', 'b3-w4'));
    expect(members.flatMap(({ place }) => place ?? [])).toEqual(['b1', 'b1-w2', 'b1-w3', 'b1-w4']);
  });

  const DRAINED = after(LARGE, { kind: 'weigh', node: nodeId('b1'), weight: 0 });
  it.each<[string, Membership, MemberChange, string]>([
    ['a change of one worker', LARGE, { kind: 'leave', node: nodeId('b1-w2') }, 'not-a-member: b1-w2 is a worker of b1'],
    ['a worker of another host', LARGE, resize('a1', 'b1-w2'), 'already-a-member: b1-w2'],
    ['a worker that is another host', LARGE, resize('a1', 'c1'), 'already-a-member: c1'],
    ['a replacement that keeps a former worker', LARGE, replace('b1', 'b3', 'b1-w2'), 'already-a-member: b1-w2'],
    ['a replacement that keeps the former host as a worker', LARGE, replace('b1', 'b3', 'b1'), 'already-a-member: b1'],
    ['a worker that is listed twice', DRAINED, resize('b1', 'b1-w2', 'b1-w2'), 'already-a-member: b1-w2'],
    ['a host that is its own worker', DRAINED, resize('b1', 'b1'), 'already-a-member: b1'],
    [
      'a worker at the address of a member',
      LARGE,
      { kind: 'workers', node: nodeId('a1'), workers: [{ ...workerOf('b1-w2'), node: nodeId('a1-w2') }] },
      'address-in-use',
    ],
  ])('rejects %s', (_, now, change, reason) => expect(() => joint(now, change)).toThrow(reason));
});

it('[M31] only the first node of a host votes', () => {
  expect(electorates(joint(LARGE, replace('b1', 'b3', 'b3-w2')))).toEqual([
    ['a1', 'b1', 'b2', 'c1'],
    ['a1', 'b2', 'b3', 'c1'],
  ]);
});

it('[M31] a cluster with workers needs a zone for each replica', () => {
  const reason = 'invalid-layout: hosts can have several workers only in a cluster of 3 or more zones';
  expect(() => joint(founded('a1', 'a2', 'b1'), resize('a1', 'a1-w2'))).toThrow(reason);
  expect(() => joint(LARGE, { kind: 'leave', node: nodeId('c1') })).toThrow(reason);
  expect(() => joint(LARGE, { kind: 'weigh', node: nodeId('c1'), weight: 0 })).toThrow(reason);
});

it('[M31] the record has format 4 once a host has had workers, and survives a round trip', () => {
  const regions = { isServing: true, links: [{ name: 'eu', clusterId: 'eu', contacts: [workerOf('a1')] }] };
  expect(encodeMembership(after(PLAIN, replace('b1', 'b3')))[0]).toBe(1);
  for (const membership of [
    joint(PLAIN, resize('a1', 'a1-w2', 'a1-w3')),
    joint(LARGE, replace('b1', 'b3', 'b3-w2')),
    after(LARGE, resize('b1')),
    { ...LARGE, features: ['regions', 'workers'], regions },
  ]) {
    const bytes = encodeMembership(membership);
    expect(bytes[0]).toBe(4);
    expect(decodeMembership(bytes)).toEqual(membership);
  }
});

it.each([1, 2, 3, 4])('[M31] no slot has two replicas on one host, and each host keeps its weight (seed %i)', (seed) => {
  const random = new SeededRandom(seed);
  let now = founded('a1', 'b1', 'c1');
  const weights = new Map<string, number>(now.members.map(({ node }) => [node, 1]));
  let [names, accepted] = [1, 0];
  for (let step = 0; step < 16; step++) {
    const node = random.pick(hostsIn(now.members)).node;
    const weight = random.pick([0, 0.1, 1, 2.5, 7]);
    const fresh = (): string[] => Array.from({ length: random.pick([0, 1, 2, 6]) }, () => `w${++names}`);
    const kept = now.members.flatMap((member) => (member.workerOf === node && random.fraction() < 0.5 ? member.node : []));
    const change = random.pick<MemberChange>([
      resize(node, ...kept, ...fresh()),
      replace(node, `${node[0]}${++names}`, ...fresh()),
      {
        kind: 'join',
        member: memberOf(`${random.pick(['a', 'b', 'c', 'd'])}${++names}`, weight),
        workers: fresh().map(workerOf),
      },
      { kind: 'weigh', node, weight },
      { kind: 'leave', node },
    ]);
    const verdict = beginChange(now, change, 'test', 0);
    if (!verdict.ok) continue;
    accepted++;
    now = endChange(verdict.membership, 'done', 0);
    if (change.kind === 'weigh') weights.set(node, weight);
    if ('member' in change) weights.set(change.member.node, change.kind === 'join' ? weight : weights.get(node)!);
    if (change.kind === 'leave' || change.kind === 'replace') weights.delete(node);
    expect(weightsIn(hostsIn(now.members))).toEqual(Object.fromEntries(weights));
    for (const [host, whole] of weights)
      expect(now.members.reduce((sum, member) => sum + (hostOf(member) === host ? member.weight : 0), 0)).toBeCloseTo(whole, 9);
    const ring = new TokenRing(rowHolders(now.members), 3);
    const hostCounts = Array.from(
      { length: SLOT_COUNT },
      (_, slot) => new Set(ring.replicas(firstTokenOfSlot(slot)).map(hostOf)).size,
    );
    expect(new Set(hostCounts)).toEqual(new Set([3]));
  }
  expect(accepted).toBeGreaterThan(4);
});
