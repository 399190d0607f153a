import { nodeId, type RingMember, zoneId } from '@app/contracts';
import { initialMembership, type Membership } from '@app/store';
import { describe, expect, it } from 'vitest';
import { type NodeCondition, notReadyReason, podNotReadyReason } from './store-readiness.js';

const member = (name: string): RingMember => ({
  node: nodeId(name),
  zone: zoneId(name[0]!),
  region: 'r',
  host: name,
  port: 1,
  weight: 1,
});
const clusterOf = (names: string, copies = 3): Membership => initialMembership(names.split(' ').map(member), copies, 'nothing');
const down = (...names: string[]) => ({ unavailablePeers: new Map(names.map((name) => [nodeId(name), 'is unreachable'])) });
const SIX = clusterOf('a1 a2 b1 b2 c1 c2');
const JOINT: Membership = { ...clusterOf('a1 b1 c1'), next: ['a1', 'b1', 'c2'].map(member) };

const conditionOf = (changes: Partial<NodeCondition>): NodeCondition => ({
  self: nodeId('a1'),
  isDraining: false,
  storage: 'open',
  certificateProblem: null,
  joinFailure: null,
  membership: clusterOf('a1 b1 c1'),
  ...down(),
  isMembershipConfirmed: true,
  isStoreLost: false,
  directoryStatus: 'healthy',
  waitingSlots: 0,
  ...changes,
});
const reasonOf = (changes: Partial<NodeCondition>): string | null => notReadyReason(conditionOf(changes));

describe('a store node', () => {
  it.each<[string, Partial<NodeCondition>]>([
    ['all is well', {}],
    ['it is the only member', { membership: clusterOf('a1', 1) }],
    ['it became a member although its request failed', { joinFailure: 'timed out' }],
    ['one peer is down', down('b1')],
    ['another zone is down', { membership: SIX, ...down('b1', 'b2') }],
    ['only the rows of other nodes lack a quorum', { membership: SIX, ...down('a2', 'b1') }],
    ['the node that is being replaced is down', { membership: JOINT, ...down('c1') }],
  ])('is ready if %s', (_when, changes) => {
    expect(reasonOf(changes)).toBeNull();
  });

  it.each<[string, Partial<NodeCondition>, RegExp]>([
    ['it drains', { isDraining: true }, /shutting down/],
    ['its disk has failed', { storage: 'failed' }, /cannot accept writes/],
    ['its certificate is wrong', { certificateProblem: 'the certificate expired' }, /certificate expired/],
    ['it knows no members', { membership: null }, /not joined/],
    ['it knows the members and is none of them', { membership: clusterOf('a11 b1 c1') }, /not joined/],
    ['it cannot add itself', { membership: null, joinFailure: 'no member responds' }, /cannot join.*: no member responds/],
    ['it was removed', { membership: { ...SIX, members: ['a2', 'b1', 'c1'].map(member) } }, /removed/],
    ['it is cut off', down('b1', 'c1'), /cut off.*b1 is unreachable, c1 is unreachable/],
    ['some of its rows lack a quorum', { membership: SIX, ...down('b1', 'c1') }, /cut off/],
    ['the new replicas of a change lack a quorum', { membership: JOINT, ...down('b1', 'c2') }, /cut off/],
    ['its directory is not confirmed', { directoryStatus: 'unknown', ...down('c1') }, /data directory: c1 is unreachable/],
    ['it may have been removed while it was down', { isMembershipConfirmed: false }, /still a member/],
    ['it lacks rows', { waitingSlots: 7 }, /7 slots/],
  ])('is not ready if %s', (_when, changes, reason) => {
    expect(reasonOf(changes)).toMatch(reason);
  });
});

it.each<[string, Partial<NodeCondition>, string[], boolean]>([
  ['two zones are down', down('b1', 'c1'), [], true],
  ['it has started while two zones are down', { ...down('b1', 'c1'), isMembershipConfirmed: false }, [], false],
  ['it is shutting down while two zones are down', { ...down('b1', 'c1'), isDraining: true }, [], false],
  ['it is fetching its rows', { waitingSlots: 3 }, [], false],
  ['only its own disk is full', { storage: 'failed' }, [], false],
  ['its disk is full, and another one too', { storage: 'failed' }, ['b1'], true],
  ['its disk is full, and another zone is down', { storage: 'failed', ...down('c1') }, [], true],
])("the readiness of a store node's pod if %s", async (_, changes, readOnly, isReady) => {
  const reason = await podNotReadyReason(conditionOf(changes), async (peer) => readOnly.includes(peer));
  expect(reason).toBe(isReady ? null : reasonOf(changes));
});
