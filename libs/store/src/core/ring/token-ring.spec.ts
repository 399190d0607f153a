import { readFileSync } from 'node:fs';
import { nodeId, zoneId, type RingMember } from '@app/contracts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SLOT_COUNT } from './token-allocator.js';
import { TokenRing } from './token-ring.js';
import { tokenOf, type Token } from './token.js';

const member = (node: string, weight = 1): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${node[0]}`),
  region: 'local',
  host: '127.0.0.1',
  port: 1,
  weight,
});
const members = (...nodes: string[]): RingMember[] => nodes.map((node) => member(node));
const SIX = members('a1', 'a2', 'b1', 'b2', 'c1', 'c2');

/** A token in each slot. */
const TOKENS = Array.from({ length: SLOT_COUNT }, (_, slot) => (BigInt(slot) << 52n) as Token);
const nodesOf = (list: readonly RingMember[]): string[] => list.map(({ node }) => node);
const zonesOf = (list: readonly RingMember[]): Set<string> => new Set(list.map(({ zone }) => zone));
/** Counts the slots that a node replicates, by checking each slot. */
const heldBy = (ring: TokenRing, node: string): number => TOKENS.filter((token) => ring.isReplica(nodeId(node), token)).length;

/** Returns the fraction of all copies that moved to another node between `before` and `after`. */
function copiesMoved(before: TokenRing, after: TokenRing): number {
  let moved = 0;
  let copies = 0;
  for (const token of TOKENS) {
    const old = before.replicas(token);
    copies += after.replicas(token).length;
    moved += after.replicas(token).filter((replica) => !old.includes(replica)).length;
  }
  return moved / copies;
}

interface Layout {
  readonly members: RingMember[];
  readonly replicationFactor: number;
}
const layouts = (weights: readonly number[]): fc.Arbitrary<Layout> =>
  fc.record({
    members: fc
      .uniqueArray(fc.tuple(fc.constantFrom(...'abcde'.split('')), fc.nat(99), fc.constantFrom(...weights)), {
        selector: ([zone, number]) => `${zone}${number}`,
        minLength: 1,
        maxLength: 12,
      })
      .map((drawn) => drawn.map(([zone, number, weight]) => member(`${zone}${number}`, weight))),
    replicationFactor: fc.integer({ min: 1, max: 5 }),
  });

/**
 * Returns the largest relative difference between a node's actual and expected number of slots, ignoring a difference of one
 * slot. The expected number is proportional to the node's weight within its zone, but at most SLOT_COUNT. A binary search finds
 * the factor of proportionality.
 */
function furthestFromWeight(layout: Layout): number {
  const ring = new TokenRing(layout.members, layout.replicationFactor);
  let furthest = 0;
  for (const nodes of Map.groupBy(layout.members, ({ zone }) => zone).values()) {
    const held = nodes.map(({ node }) => heldBy(ring, node));
    const total = held.reduce((sum, slots) => sum + slots, 0);
    const called = (multiple: number): number[] => nodes.map(({ weight }) => Math.min(SLOT_COUNT, multiple * weight));
    let [low, high] = [0, SLOT_COUNT];
    for (let i = 0; i < 50; i++) {
      const middle = (low + high) / 2;
      if (called(middle).reduce((sum, slots) => sum + slots, 0) < total) low = middle;
      else high = middle;
    }
    called(low).forEach((slots, i) => {
      furthest = Math.max(furthest, (Math.abs(held[i]! - slots) - 1) / slots);
    });
  }
  return furthest;
}

describe('a ring', () => {
  it('[P2] depends only on the members, not on their order', async () => {
    const orders = layouts([1, 2, 4]).chain(({ members: all, replicationFactor }) =>
      fc.record({
        all: fc.constant(all),
        shuffled: fc.shuffledSubarray(all, { minLength: all.length }),
        replicationFactor: fc.constant(replicationFactor),
      }),
    );
    const lists = (all: readonly RingMember[], replicationFactor: number): string[][] => {
      const ring = new TokenRing(all, replicationFactor);
      return TOKENS.map((token) => nodesOf(ring.preferenceList(token)));
    };
    await fc.assert(
      fc.property(orders, ({ all, shuffled, replicationFactor }) => {
        expect(lists(shuffled, replicationFactor)).toEqual(lists(all, replicationFactor));
      }),
      { numRuns: 5 },
    );
    expect(nodesOf(new TokenRing(members('b1', 'a2', 'a1'), 1).members)).toEqual(['a1', 'a2', 'b1']);
  });

  it('[P2] places rows as it always did', () => {
    const golden = JSON.parse(
      readFileSync(new URL('../../../../../test/compatibility/golden/ring/placements.json', import.meta.url), 'utf8'),
    ) as {
      layout: string;
      members: { node: string; zone: string; weight: number }[];
      replicationFactor: number;
      table: string;
      preferenceLists: Record<string, string[]>;
    }[];
    expect(golden).toHaveLength(3);
    for (const { members: named, replicationFactor, table, preferenceLists } of golden) {
      const ring = new TokenRing(
        named.map(({ node, zone, weight }) => ({ ...member(node, weight), zone: zoneId(zone) })),
        replicationFactor,
      );
      const rows = Object.keys(preferenceLists);
      expect(rows.length).toBeGreaterThan(10);
      expect(Object.fromEntries(rows.map((row) => [row, nodesOf(ring.preferenceList(tokenOf(table, row)))]))).toEqual(
        preferenceLists,
      );
    }
  });

  it('[P3] [P4] puts copies on distinct nodes, spread evenly over all zones, and lists every member once', async () => {
    await fc.assert(
      fc.property(layouts([1, 2, 4]), (layout) => {
        const ring = new TokenRing(layout.members, layout.replicationFactor);
        const copies = Math.min(layout.replicationFactor, layout.members.length);
        const sizes = Map.groupBy(layout.members, ({ zone }) => zone);
        for (let slot = 0; slot < SLOT_COUNT; slot += 37) {
          const list = ring.preferenceList(TOKENS[slot]!);
          const replicas = ring.replicas(TOKENS[slot]!);
          expect(nodesOf(list).toSorted()).toEqual(nodesOf(layout.members).toSorted());
          expect(replicas).toEqual(list.slice(0, copies));
          expect(zonesOf(replicas).size).toBe(Math.min(copies, sizes.size));
          const inZone = (zone: string): number => replicas.filter((replica) => replica.zone === zone).length;
          const most = Math.max(...[...sizes.keys()].map(inZone));
          // Copies are placed in rounds, so a zone is at most one copy behind any other zone, unless it has run out of nodes.
          for (const [zone, nodes] of sizes) expect(inZone(zone)).toBeGreaterThanOrEqual(Math.min(most - 1, nodes.length));
          for (const one of layout.members) expect(ring.isReplica(one.node, TOKENS[slot]!)).toBe(replicas.includes(one));
        }
      }),
      { numRuns: 20 },
    );
  });

  it('[P5] keeps two of three copies of every row if one of three zones is lost', () => {
    const ring = new TokenRing(SIX, 3);
    for (const zone of ['zone-a', 'zone-b', 'zone-c']) {
      for (const token of TOKENS) expect(ring.replicas(token).filter((replica) => replica.zone !== zone)).toHaveLength(2);
    }
  });

  it('[P6] gives each node of a zone what its weight calls for, within 5%', async () => {
    await fc.assert(
      fc.property(layouts([1, 2, 4]), (layout) => {
        expect(furthestFromWeight(layout)).toBeLessThanOrEqual(0.05);
      }),
      { numRuns: 20 },
    );
  });

  it('[P6] stays within 1% even if heavy nodes hold a copy of nearly every row', () => {
    const weighted = (text: string): RingMember[] =>
      text.split(' ').map((each) => member(each.slice(0, 2), Number(each.slice(3))));
    for (const [nodes, replicationFactor] of [
      ['a1*9 a2*1 a3*9 a4*9 a5*1 a6*9 a7*1 a8*12', 4],
      ['a1*9 a2*3 a3*1 a4*12 b1*9 b2*1 b3*9 b4*12 b5*1', 5],
    ] as const) {
      expect(furthestFromWeight({ members: weighted(nodes), replicationFactor })).toBeLessThan(0.01);
    }
  });

  it('[P6] spreads real keys over nodes of weight 1, 2 and 4 within 5% of their weight', () => {
    const weighted = ['a', 'b', 'c'].flatMap((zone) => [member(`${zone}1`, 1), member(`${zone}2`, 2), member(`${zone}3`, 4)]);
    const ring = new TokenRing(weighted, 3);
    const rows = new Map<string, number>();
    const USERS = 50_000;
    for (let user = 0; user < USERS; user++) {
      for (const { node } of ring.replicas(tokenOf('favorites', `user-${user}`))) rows.set(node, (rows.get(node) ?? 0) + 1);
    }
    for (const { node, weight } of weighted) expect(Math.abs(rows.get(node)! / ((USERS * weight) / 7) - 1)).toBeLessThan(0.05);
    expect(ring.imbalances()).toEqual([]);
  });

  it('[P7] moves at most K/n of the copies plus 5% when one of n equal nodes joins or leaves', () => {
    for (const n of [6, 9, 12]) {
      const all = Array.from({ length: n }, (_, i) => member(`${'abc'[i % 3]}${i}`));
      for (const one of [all[0]!, all[4]!]) {
        const [smaller, larger] = [
          new TokenRing(
            all.filter((other) => other !== one),
            3,
          ),
          new TokenRing(all, 3),
        ];
        expect(copiesMoved(smaller, larger)).toBeLessThan(1 / n + 0.05);
        expect(copiesMoved(larger, smaller)).toBeLessThan(1 / n + 0.05);
      }
    }
  });

  it('[P7] moves at most the copies of the node that joins or leaves plus 5% of all, whatever the layout', async () => {
    const changes = layouts([1, 2, 3, 4]).filter(({ members: all }) => all.length > 1);
    await fc.assert(
      fc.property(changes, fc.nat(), ({ members: all, replicationFactor }, which) => {
        const one = all[which % all.length]!;
        const rest = all.filter((other) => other !== one);
        const isNewZone = !rest.some(({ zone }) => zone === one.zone);
        const isUneven = new Set(all.map(({ weight }) => weight)).size > 1 && replicationFactor > zonesOf(all).size;
        fc.pre(!isNewZone && replicationFactor < all.length);
        const [smaller, larger] = [new TokenRing(rest, replicationFactor), new TokenRing(all, replicationFactor)];
        const share = larger.ownership().find(({ member: of }) => of.node === one.node)!.share;
        const most = share + (isUneven ? 0.1 : 0.05);
        expect(copiesMoved(smaller, larger)).toBeLessThan(most);
        expect(copiesMoved(larger, smaller)).toBeLessThan(most);
      }),
      { numRuns: 15 },
    );
  });

  it("[P8] spreads a lost node's rows over all nodes left in its zone, and moves nothing elsewhere", () => {
    const all = members('a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'c1', 'c2');
    const [before, after] = [new TokenRing(all, 3), new TokenRing(all.slice(1), 3)];
    const gained = new Map<string, number>();
    for (const token of TOKENS) {
      for (const replica of after.replicas(token)) {
        if (!before.replicas(token).includes(replica)) gained.set(replica.node, (gained.get(replica.node) ?? 0) + 1);
      }
    }
    expect([...gained.keys()].sort()).toEqual(['a2', 'a3', 'a4', 'a5']);
    const fair = SLOT_COUNT / 5 / 4;
    for (const slots of gained.values()) expect(slots).toBeGreaterThan(0.7 * fair);
  });

  it('[P9] reports members that are off their weight because the zone rule leaves no choice', () => {
    expect(new TokenRing(SIX, 3).imbalances()).toEqual([]);
    const lopsided = new TokenRing(members('a1', 'b1', 'b2', 'c1', 'c2'), 3);
    const report = lopsided
      .imbalances()
      .map(({ member: of, share, weightShare, deviation }) => [of.node, share, weightShare, deviation]);
    expect(report).toEqual([
      ['a1', expect.closeTo(1 / 3), expect.closeTo(1 / 5), expect.closeTo(2 / 3)],
      ...['b1', 'b2', 'c1', 'c2'].map((node) => [node, expect.closeTo(1 / 6), expect.closeTo(1 / 5), expect.closeTo(-1 / 6)]),
    ]);
    const heavy = new TokenRing([member('a1', 9), member('b1'), member('c1')], 3);
    expect(heavy.imbalances().map(({ member: of }) => of.node)).toEqual(['a1', 'b1', 'c1']);
    const sums = lopsided.ownership().reduce((sum, { share }) => sum + share, 0);
    expect(sums).toBeCloseTo(1);
  });

  it('knows its members, and refuses an empty list, duplicate names and nodes without weight', () => {
    const ring = new TokenRing(SIX, 3);
    expect(ring.member(nodeId('b2'))?.zone).toBe('zone-b');
    expect(ring.member(nodeId('d1'))).toBeUndefined();
    expect(() => new TokenRing([], 3)).toThrow('at least one member');
    expect(() => new TokenRing(members('a1', 'a1'), 1)).toThrow('listed twice');
    expect(() => new TokenRing([member('a1', 0)], 1)).toThrow('must be positive');
    expect(() => new TokenRing(SIX, 0)).toThrow('replication factor must be at least 1');
    expect(new TokenRing(members('a1', 'b1'), 3).replicas(TOKENS[0]!)).toHaveLength(2);
  });
});
