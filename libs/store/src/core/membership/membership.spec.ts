import { nodeId, type ReasonCode, type RingMember, zoneId } from '@app/contracts';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { TokenRing } from '../ring/token-ring.js';
import {
  beginChange,
  beginFeatures,
  endChange,
  allMembers,
  initialMembership,
  HISTORY_MAX,
  isMajorityOfEach,
  type MemberChange,
  type Membership,
  type ChangeVerdict,
} from './membership.js';
import { encodeVote, type Vote } from './epoch-vote.js';
import { decodeMembership, encodeMembership, membershipHash } from './membership-record.js';

const member = (node: string, weight = 1): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${node[0]}`),
  region: 'local',
  host: node,
  port: 1,
  weight,
});
const members = (...nodes: string[]): RingMember[] => nodes.map((node) => member(node));
const names = (list: readonly RingMember[]): string => list.map(({ node }) => node).join(' ');
const SIX = initialMembership(members('a1', 'a2', 'b1', 'b2', 'c1', 'c2'), 3, 'zone');
const GOLDEN = new URL('../../../../../test/compatibility/golden/store/membership.json', import.meta.url);
const GOLDEN_VOTE: Vote = {
  promised: { round: 3, attempt: '00112233445566ff' },
  accepted: { ballot: { round: 2, attempt: 'ffeeddccbbaa9988' }, value: new Uint8Array([1, 2, 3]) },
};
const reason = (verdict: ChangeVerdict): string => (verdict.ok ? 'ok' : verdict.reason);
const ask = (now: Membership, change: MemberChange): ChangeVerdict => beginChange(now, change, 'ann', 5);
const joined = (verdict: ChangeVerdict): Membership => {
  if (!verdict.ok) throw new Error(verdict.reason);
  return verdict.membership;
};

describe('a membership', () => {
  it('[M1] changes through a joint epoch with the old and the new members', () => {
    const joint = joined(ask(SIX, { kind: 'replace', node: nodeId('b2'), member: member('b3') }));
    expect([joint.epoch, names(joint.members), names(joint.next!)]).toEqual([2, 'a1 a2 b1 b2 c1 c2', 'a1 a2 b1 b3 c1 c2']);
    expect(names(allMembers(joint))).toBe('a1 a2 b1 b2 b3 c1 c2');
    const after = endChange(joint, 'done', 9);
    expect([after.epoch, names(after.members), after.next]).toEqual([3, 'a1 a2 b1 b3 c1 c2', null]);
    const back = endChange(joint, 'cancelled', 9);
    expect([back.epoch, names(back.members), back.next]).toEqual([3, 'a1 a2 b1 b2 c1 c2', null]);
  });

  it('[M2] allows one change at a time, and names the one in progress', () => {
    const joint = joined(ask(SIX, { kind: 'leave', node: nodeId('b2') }));
    expect(ask(joint, { kind: 'leave', node: nodeId('c2') })).toEqual({
      ok: false,
      reasonCode: 'change-in-progress',
      reason: 'a change has been in progress since epoch 2 (b2 leaves): only one can run at a time',
    });
    expect(reason(ask(endChange(joint, 'done', 9), { kind: 'leave', node: nodeId('c2') }))).toBe('ok');
  });

  it('[M3] refuses a change that makes no sense or that the layout could not survive, with the reason', () => {
    const three = initialMembership(members('a1', 'b1', 'c1'), 3, 'zone');
    const refusals: [Membership, MemberChange, ReasonCode, string][] = [
      [
        three,
        { kind: 'leave', node: nodeId('c1') },
        'invalid-layout',
        'the remaining members cannot hold the data: replication factor 3 needs at least that many nodes, but there are only 2',
      ],
      [
        initialMembership(members('a1', 'a2', 'b1', 'c1'), 3, 'zone'),
        { kind: 'leave', node: nodeId('c1') },
        'invalid-layout',
        'the remaining members cannot hold the data: losing one zone can leave 1 of 3 copies, but a quorum needs 2; use more than 2 zones, or more copies',
      ],
      [SIX, { kind: 'leave', node: nodeId('x9') }, 'not-a-member', 'x9 is not a member'],
      [SIX, { kind: 'join', member: member('b2') }, 'already-a-member', 'b2 is already a member'],
      [SIX, { kind: 'join', member: { ...member('b3'), host: 'b2' } }, 'address-in-use', 'b2:1 is already the address of b2'],
      [SIX, { kind: 'join', member: member('b3', 0) }, 'invalid-weight', 'weight 0 of node b3 must be positive'],
      [
        SIX,
        { kind: 'replace', node: nodeId('b2'), member: member('c3') },
        'zone-mismatch',
        'c3 is in zone-c, but b2 is in zone-b: a replacement must be in the same zone',
      ],
      [SIX, { kind: 'weigh', node: nodeId('b2'), weight: -1 }, 'invalid-weight', 'weight -1 must be a non-negative number'],
      [SIX, { kind: 'weigh', node: nodeId('b2'), weight: 1 }, 'invalid-weight', 'b2 already has weight 1'],
      [
        three,
        { kind: 'weigh', node: nodeId('c1'), weight: 0 },
        'invalid-layout',
        'the remaining members cannot hold the data: replication factor 3 needs at least that many nodes, but there are only 2',
      ],
    ];
    for (const [now, change, reasonCode, why] of refusals)
      expect(ask(now, change)).toEqual({ ok: false, reasonCode, reason: why });
    expect(
      reason(ask(initialMembership(members('a1', 'b1', 'c1', 'c2'), 3, 'nothing'), { kind: 'leave', node: nodeId('c2') })),
    ).toBe('ok');
  });

  it('[M4] a node that replaces another takes its place on the ring: exactly those rows move', () => {
    const joint = joined(ask(SIX, { kind: 'replace', node: nodeId('b2'), member: member('b9') }));
    const [before, after] = [new TokenRing(joint.members, 3), new TokenRing(joint.next!, 3)];
    for (let slot = 0n; slot < 4096n; slot++) {
      const token = (slot << 52n) as Parameters<TokenRing['replicas']>[0];
      expect(names(after.replicas(token)).replace('b9', 'b2')).toBe(names(before.replicas(token)));
    }
    // The place is taken, so a node that returns under the old name gets a new one.
    const done = endChange(joint, 'done', 9);
    const again = joined(ask(done, { kind: 'join', member: member('b2') }));
    expect(again.next!.find(({ node }) => node === 'b2')?.place).toBe('b2.2');
    expect(
      joined(ask(done, { kind: 'replace', node: nodeId('b9'), member: member('b8') })).next!.find(({ node }) => node === 'b8')
        ?.place,
    ).toBe('b2');
  });

  it('[M5] keeps a history of who did what, when, and how it ended', () => {
    let now = joined(ask(SIX, { kind: 'weigh', node: nodeId('b2'), weight: 2 }));
    now = endChange(now, 'done', 7);
    now = endChange(joined(ask(now, { kind: 'join', member: member('b3', 2) })), 'cancelled', 8);
    now = joined(ask(now, { kind: 'weigh', node: nodeId('b2'), weight: 0 }));
    expect(now.history).toEqual([
      { epoch: 1, what: 'founded with a1, a2, b1, b2, c1, c2', by: 'configuration', beganAtMs: 0, outcome: 'done', endedAtMs: 0 },
      { epoch: 2, what: 'b2 gets weight 2', by: 'ann', beganAtMs: 5, outcome: 'done', endedAtMs: 7 },
      { epoch: 4, what: 'b3 joins zone-b with weight 2', by: 'ann', beganAtMs: 5, outcome: 'cancelled', endedAtMs: 8 },
      { epoch: 6, what: 'b2 is drained', by: 'ann', beganAtMs: 5, outcome: 'under-way', endedAtMs: null },
    ]);
    for (let i = 0; i < 300; i++)
      now = joined(ask(endChange(now, 'done', i), { kind: 'weigh', node: nodeId('b2'), weight: 1 + (i % 2) }));
    expect(now.history).toHaveLength(HISTORY_MAX);
    expect(now.history.at(-1)?.epoch).toBe(now.epoch);
  });

  it('[M6] has equal bytes if it is equal, and a majority is a majority of every set', () => {
    const joint = joined(ask(SIX, { kind: 'replace', node: nodeId('b2'), member: member('b3', 2.5) }));
    for (const each of [SIX, joint, endChange(joint, 'done', 12)]) {
      const bytes = encodeMembership(each);
      expect(decodeMembership(bytes)).toEqual(each);
      expect(Buffer.from(encodeMembership(decodeMembership(bytes))).equals(bytes)).toBe(true);
    }
    const withFeature = beginFeatures(SIX, ['table notes'], 'a1', 12);
    expect(decodeMembership(encodeMembership(withFeature))).toEqual(withFeature);
    expect(withFeature).toMatchObject({ epoch: 2, members: SIX.members, next: null, features: ['table notes'] });
    expect(membershipHash(encodeMembership(SIX))).not.toBe(membershipHash(encodeMembership(joint)));
    for (let cut = 0; cut < 40; cut++)
      expect(() => decodeMembership(encodeMembership(SIX).subarray(0, cut))).toThrow(
        expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' }),
      );
    const written = {
      membership: Buffer.from(encodeMembership(joint)).toString('hex'),
      vote: Buffer.from(encodeVote(2, GOLDEN_VOTE)).toString('hex'),
    };
    if (process.env['TRIPTYCH_WRITE_GOLDEN'] === '1') writeFileSync(GOLDEN, `${JSON.stringify(written, null, 2)}\n`);
    expect(written).toEqual(JSON.parse(readFileSync(GOLDEN, 'utf8')));
    const sets = [
      ['a', 'b', 'c'],
      ['b', 'c', 'd', 'e'],
    ].map((set) => set.map(nodeId));
    const isMajority = (...voters: string[]): boolean => isMajorityOfEach(sets, new Set(voters.map(nodeId)));
    expect([
      isMajority('a', 'b', 'c'),
      isMajority('b', 'c'),
      isMajority('b', 'c', 'd'),
      isMajority('c', 'd', 'e'),
      isMajority('c', 'd', 'e', 'a'),
    ]).toEqual([false, false, true, false, true]);
  });
});
