/**
 * Assigns the ring's 4,096 equal slots to nodes in proportion to their weights. The assignment depends only on the members, not
 * on the order in which they joined, so every node and client computes the same result without storing or negotiating it.
 *
 * 1. **Rendezvous hashing.** Each slot draws an exponentially distributed distance to every node, with the node's weight as the
 *   rate, and ranks the nodes by distance.
 * 2. **Balancing.** Random draws leave nodes a few percent off their share. Within each zone, nodes with too many slots pass some
 *   to nodes with too few, until each is within a slot or two of its share. This is the only step that makes a membership change
 *   move more data than necessary.
 *
 * Rejected alternatives: with random tokens, load varies by 6% even at 256 tokens per node; Cassandra's greedy allocator depends
 * on join order; round-robin assignment moves nearly everything when a node joins. Balancing zones against each other was also
 * rejected. When a node joined, it moved up to 8% of all copies in addition to the new node's own share.
 * Sources: Thaler and Ravishankar, Rendezvous hashing (1998); DeCandia et al., Dynamo (SOSP 2007), 6.2, strategy 3, for equal
 * slots.
 */
import type { RingMember } from '@app/contracts';
import { preferenceList } from './preference-list.js';
import { tokenOf, type Token } from './token.js';

const SLOT_BITS = 12;
/**
 * A node needs about 20 slots for its share to be within 5% of its weight. This number of slots therefore supports about 200
 * nodes per zone.
 */
export const SLOT_COUNT = 1 << SLOT_BITS;

export const slotOf = (token: Token): number => Number(token >> BigInt(64 - SLOT_BITS));

/** Returns the first token of a slot. For SLOT_COUNT, returns the end of the ring, 2^64. */
export const firstTokenOfSlot = (slot: number): Token => (BigInt(slot) << BigInt(64 - SLOT_BITS)) as Token;

/**
 * Returns the preference lists of all slots, concatenated, as indexes into `members`.
 * @param members in an order that does not depend on when they joined
 * @param copies 1 to members.length
 */
export function allocateSlots(members: readonly RingMember[], copies: number): Uint16Array {
  const count = members.length;
  const lists = new Uint16Array(SLOT_COUNT * count);
  const seeds = members.map(({ node, place }) => Number(tokenOf('node', place ?? node) >> 32n));
  const distances = new Float64Array(count);
  const indexes = members.map((_, i) => i);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    for (let i = 0; i < count; i++) distances[i] = exponential(mix(slot, seeds[i]!)) / members[i]!.weight;
    const nearestFirst = indexes.toSorted((a, b) => distances[a]! - distances[b]!);
    lists.set(
      preferenceList(nearestFirst, (i) => members[i]!.zone),
      slot * count,
    );
  }
  for (const zone of new Set(members.map((member) => member.zone))) {
    balanceZone(
      lists,
      members,
      indexes.filter((i) => members[i]!.zone === zone),
      copies,
    );
  }
  return lists;
}

/** Returns the number of slots that each member replicates, by member index. */
export function slotsHeld(lists: Uint16Array, memberCount: number, copies: number): number[] {
  const held = new Array<number>(memberCount).fill(0);
  for (let start = 0; start < lists.length; start += memberCount) {
    for (let i = start; i < start + copies; i++) held[lists[i]!]!++;
  }
  return held;
}

/** Brings each node of `zone` (member indexes) to its quota of slots, without changing the sequence of zones in any list. */
function balanceZone(lists: Uint16Array, members: readonly RingMember[], zone: readonly number[], copies: number): void {
  const count = members.length;
  const isInZone = members.map((_, i) => zone.includes(i));
  const held = slotsHeld(lists, count, copies);
  const total = zone.reduce((sum, i) => sum + held[i]!, 0);
  const quota = new Map(
    quotas(
      total,
      zone.map((i) => members[i]!.weight),
    ).map((slots, k) => [zone[k]!, slots]),
  );
  const above = (i: number): number => held[i]! - quota.get(i)!;

  const handOver = (from: number, to: number): void => {
    const giver = lists[from]!;
    const taker = lists[to]!;
    lists[from] = taker;
    lists[to] = giver;
    held[giver]!--;
    held[taker]!++;
  };
  // In each slot's preference list, swaps a replica that may give up a slot with a non-replica that may take one. It tries the
  // furthest replica and the nearest non-replica first.
  const balance = (mayGive: (i: number) => boolean, mayTake: (i: number) => boolean): void => {
    const isOver = (): boolean => !zone.some(mayGive) || !zone.some(mayTake);
    if (isOver()) return;
    for (let start = 0; start < lists.length; start += count) {
      for (let from = start + copies - 1; from >= start; from--) {
        if (!isInZone[lists[from]!] || !mayGive(lists[from]!)) continue;
        for (let to = start + copies; to < start + count; to++) {
          if (!isInZone[lists[to]!] || !mayTake(lists[to]!)) continue;
          handOver(from, to);
          if (isOver()) return;
          break;
        }
      }
    }
  };
  // First handle the nodes whose weight is so high that they must replicate every slot, because there is no choice for them.
  balance(
    (i) => quota.get(i)! < SLOT_COUNT,
    (i) => quota.get(i) === SLOT_COUNT,
  );
  balance(
    (i) => above(i) > 0,
    (i) => above(i) < 0,
  );
  // A direct transfer is impossible if the nodes below their quota already hold every slot of the nodes above theirs. In that
  // case, transfer a slot through a third node.
  balance(
    (i) => above(i) >= 0,
    (i) => above(i) < 0,
  );
  balance(
    (i) => above(i) > 0,
    (i) => above(i) < 0,
  );
}

/** Divides `total` slots by weight, rounding down. A node gets at most SLOT_COUNT, and the other nodes share its excess. */
function quotas(total: number, weights: readonly number[]): number[] {
  const slots = new Array<number>(weights.length).fill(SLOT_COUNT);
  let open = weights.map((_, i) => i);
  let left = total;
  for (;;) {
    const weight = open.reduce((sum, i) => sum + weights[i]!, 0);
    for (const i of open) slots[i] = Math.min(SLOT_COUNT, Math.floor((left * weights[i]!) / weight));
    const full = open.filter((i) => slots[i] === SLOT_COUNT);
    if (full.length === 0 || full.length === open.length) return slots;
    left -= full.length * SLOT_COUNT;
    open = open.filter((i) => !full.includes(i));
  }
}

/** Mixes a slot and a node's seed into 32 bits (the finalizer of MurmurHash3). */
function mix(slot: number, seed: number): number {
  let bits = Math.imul(slot + 1, 0x9e3779b1) ^ seed;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

/**
 * Maps 32 uniform bits to an exponential variate with mean 1: -ln((bits + 1/2) / 2^32), accurate to a few millionths. Math.log is
 * avoided because its last digit may differ between engines, and all nodes must compute the same ring.
 */
function exponential(bits: number): number {
  const zeros = Math.clz32(bits);
  const mantissa = (bits + 0.5) / 2 ** (32 - zeros);
  const z = (mantissa - 1) / (mantissa + 1);
  const square = z * z;
  const logarithm = 2 * z * (1 + square * (1 / 3 + square * (1 / 5 + square * (1 / 7 + square * (1 / 9)))));
  return zeros * Math.LN2 - logarithm;
}
