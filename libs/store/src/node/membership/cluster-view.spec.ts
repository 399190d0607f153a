import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import {
  beginChange,
  electorates,
  endChange,
  initialMembership,
  withEntry,
  type MemberChange,
  type Membership,
} from '../../core/membership/membership.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { ClusterView, slotsGained } from './cluster-view.js';

const memberOf = (node: string): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${node[0]}`),
  region: 'local',
  host: node,
  port: 1,
  weight: 1,
});
const SIX = initialMembership(['a1', 'a2', 'b1', 'b2', 'c1', 'c2'].map(memberOf), 3, 'zone');
const begin = (now: Membership, change: MemberChange): Membership => {
  const verdict = beginChange(now, change, 'ann', 1);
  if (!verdict.ok) throw new Error(verdict.reason);
  return verdict.membership;
};
const weigh = (node: string, weight: number): MemberChange => ({ kind: 'weigh', node: nodeId(node), weight });
const viewOf = (node: string, membership: Membership): ClusterView => {
  const view = new ClusterView(memberOf(node), 'c', 3);
  view.adopt(membership);
  return view;
};
const B1 = nodeId('b1');
const rows = Array.from({ length: 300 }, (_, i) => ({ table: 'favorites', row: `user-${i}` }));

describe('[M26] the view of a cluster', () => {
  it('has two sets of replicas per row during a change, with a quorum of both, and otherwise one', () => {
    const joint = begin(SIX, { kind: 'replace', node: nodeId('b2'), member: memberOf('b3') });
    expect(electorates(joint).map((set) => set.join(' '))).toEqual(['a1 a2 b1 b2 c1 c2', 'a1 a2 b1 b3 c1 c2']);
    const [before, during, after] = [SIX, joint, endChange(joint, 'done', 2)].map((membership) => viewOf('a1', membership));
    let moved = 0;
    for (const row of rows) {
      const placement = during!.placementOf(row);
      if (placement === null) continue;
      const [old, next] = placement.sets;
      expect([placement.epoch, old, next]).toEqual([2, before!.placementOf(row)!.sets[0], after!.placementOf(row)!.sets[0]]);
      expect(new Set(placement.others)).toEqual(new Set([...old!, ...next!].filter((node) => node !== 'a1')));
      expect(placement.others).toHaveLength(new Set(placement.others).size);
      moved += Number(old!.some((node) => node === 'b2'));
    }
    expect(moved).toBeGreaterThan(10);
    expect(during!.gaining).toEqual(['b3']);
  });

  it('shows clients the old members until the change is complete, and never the drained ones', () => {
    const joint = begin(SIX, weigh('b2', 0));
    const names = (membership: Membership): string =>
      viewOf('a1', membership)
        .describe()
        .members.map(({ node }) => node)
        .join(' ');
    expect([names(SIX), names(joint), names(endChange(joint, 'done', 2))]).toEqual([
      'a1 a2 b1 b2 c1 c2',
      'a1 a2 b1 b2 c1 c2',
      'a1 a2 b1 c1 c2',
    ]);
    const drained = viewOf('b2', endChange(joint, 'done', 2));
    expect([
      drained.isMember(nodeId('b2')),
      drained.ownSlots.includes(1),
      rows.every((row) => drained.placementOf(row) === null),
    ]).toEqual([true, false, true]);
  });

  it('lets a node that gains slots sync them from the old replicas', () => {
    const joint = begin(SIX, { kind: 'replace', node: nodeId('b2'), member: memberOf('b3') });
    const gainer = viewOf('b3', joint);
    const keeper = viewOf('b2', SIX);
    for (const slot of slotsGained(nodeId('b3'), null, joint))
      expect(new Set([...gainer.sourcesOf(slot)!])).toEqual(new Set(['b2', ...keeper.sourcesOf(slot)!]));
  });

  it('prefers a configured address', () => {
    const view = new ClusterView(memberOf('a1'), 'c', 3, [{ node: B1, host: 'elsewhere', port: 9 }]);
    view.adopt(SIX);
    expect(view.describe().members.map(({ host, port }) => `${host}:${port}`)).toEqual([
      'a1:1',
      'a2:1',
      'elsewhere:9',
      'b2:1',
      'c1:1',
      'c2:1',
    ]);
  });
});

describe('[M27] the slots that a node must sync', () => {
  const heavier = begin(SIX, weigh('b1', 3));
  const done = endChange(heavier, 'done', 2);

  it('are those it did not have in the epoch it comes from', () => {
    const gained = slotsGained(B1, SIX, heavier);
    expect(gained.length).toBeGreaterThan(500);
    expect(slotsGained(B1, heavier, done)).toEqual([]);
    expect(slotsGained(B1, SIX, done)).toEqual(gained);
    // To reverse the change, b2 would have to gain the same slots.
    expect(slotsGained(nodeId('b2'), done, SIX)).toEqual(gained);
    expect(slotsGained(nodeId('b2'), SIX, done)).toEqual([]);
  });

  it('are all of them after it missed a whole change', () => {
    const back = endChange(begin(done, weigh('b1', 1)), 'done', 4);
    // The members are the same as in epoch 1, but in between b2 lost slots and regained them.
    expect(slotsGained(nodeId('b2'), SIX, back)).toHaveLength(viewOf('b2', back).ownSlots.filter((slot) => slot === 1).length);
    expect(slotsGained(nodeId('b2'), done, back).length).toBeGreaterThan(500);
    expect(slotsGained(nodeId('a1'), null, SIX).length).toBeGreaterThan(SLOT_COUNT / 3);
  });

  it('are unaffected by missed epochs that did not change the members', () => {
    const amended = (now: Membership): Membership => withEntry(now, 'a region is linked', 'ann', 3);
    expect(slotsGained(B1, SIX, amended(amended(amended(SIX))))).toEqual([]);
    expect(slotsGained(B1, heavier, amended(done))).toEqual([]);
    expect(slotsGained(B1, SIX, amended(done))).toEqual(slotsGained(B1, SIX, done));
    const back = amended(endChange(begin(amended(done), weigh('b1', 1)), 'done', 4));
    expect(slotsGained(nodeId('b2'), SIX, back)).toEqual(slotsGained(nodeId('b2'), null, back));
  });

  it('include those of a cancelled change, though it had begun to fetch them', () => {
    const again = begin(endChange(heavier, 'cancelled', 2), weigh('b1', 3));
    expect(slotsGained(B1, heavier, again)).toEqual(slotsGained(B1, SIX, heavier));
  });
});
