/** The consistent-hashing ring. Every node and client builds it from the member list alone, so a request reaches a replica in one hop. */
import { assert, type NodeId, type RingMember } from '@app/contracts';
import { allocateSlots, SLOT_COUNT, slotOf, slotsHeld } from './token-allocator.js';
import type { Token } from './token.js';

export interface Ownership {
  readonly member: RingMember;
  /** The member's fraction of all copies, 0 to 1. */
  readonly share: number;
  /** The member's fraction of the total weight, 0 to 1. */
  readonly weightShare: number;
  /** share / weightShare - 1. For example, 0.1 means that the member holds 10% more than its weight calls for. */
  readonly deviation: number;
}

const TOLERATED_DEVIATION = 0.05;
const NO_SLOTS = new Uint8Array(SLOT_COUNT);

export class TokenRing {
  /** Sorted by node id. */
  readonly members: readonly RingMember[];
  readonly #lists: Uint16Array;
  readonly #copies: number;
  readonly #membersByNode: ReadonlyMap<NodeId, RingMember>;
  readonly #preferenceBySlot: (readonly RingMember[] | undefined)[] = [];
  readonly #replicasBySlot: (readonly RingMember[] | undefined)[] = [];
  #slotsByNode: Map<NodeId, Uint8Array> | null = null;

  /** @throws InvariantViolation if the ring is empty, a node is listed twice, or a weight is not positive */
  constructor(
    members: readonly RingMember[],
    readonly replicationFactor: number,
  ) {
    assert(members.length > 0, 'a ring needs at least one member');
    assert(Number.isInteger(replicationFactor) && replicationFactor >= 1, 'the replication factor must be at least 1');
    for (const { node, weight } of members) assert(weight > 0 && Number.isFinite(weight), `weight of ${node} must be positive`);
    this.members = members.toSorted((a, b) => (a.node < b.node ? -1 : 1));
    this.#membersByNode = new Map(this.members.map((member) => [member.node, member]));
    assert(this.#membersByNode.size === members.length, 'a node is listed twice');
    this.#copies = Math.min(replicationFactor, members.length);
    this.#lists = allocateSlots(this.members, this.#copies);
  }

  member(node: NodeId): RingMember | undefined {
    return this.#membersByNode.get(node);
  }

  /** Returns every member once: first the key's replicas, then the nodes that can stand in for them. */
  preferenceList(token: Token): readonly RingMember[] {
    const slot = slotOf(token);
    const { length } = this.members;
    return (this.#preferenceBySlot[slot] ??= this.members.map((_, i) => this.members[this.#lists[slot * length + i]!]!));
  }

  replicas(token: Token): readonly RingMember[] {
    const slot = slotOf(token);
    return (this.#replicasBySlot[slot] ??= this.preferenceList(token).slice(0, this.#copies));
  }

  /** Returns a shared, read-only array with a 1 for each slot that the node replicates and a 0 for the others. */
  slotsOf(node: NodeId): Uint8Array {
    this.#slotsByNode ??= this.#findSlots();
    return this.#slotsByNode.get(node) ?? NO_SLOTS;
  }

  isReplica(node: NodeId, token: Token): boolean {
    return this.replicas(token).some((member) => member.node === node);
  }

  #findSlots(): Map<NodeId, Uint8Array> {
    const slots = this.members.map(() => new Uint8Array(SLOT_COUNT));
    const count = this.members.length;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      for (let copy = 0; copy < this.#copies; copy++) slots[this.#lists[slot * count + copy]!]![slot] = 1;
    }
    return new Map(this.members.map(({ node }, i) => [node, slots[i]!]));
  }

  /** Returns each member's share of the slots. Rows are numerous and small, so this is also its share of the data. */
  ownership(): Ownership[] {
    const held = slotsHeld(this.#lists, this.members.length, this.#copies);
    const copies = held.reduce((sum, slots) => sum + slots, 0);
    const weight = this.members.reduce((sum, member) => sum + member.weight, 0);
    return this.members.map((member, i) => {
      const share = held[i]! / copies;
      const weightShare = member.weight / weight;
      return { member, share, weightShare, deviation: share / weightShare - 1 };
    });
  }

  /**
   * Returns the members whose share of the copies differs from their share of the weight by more than 5%. This can happen because
   * a small zone holds as many copies as a large one, and because a node holds at most one copy of a row.
   */
  imbalances(): Ownership[] {
    return this.ownership().filter(({ deviation }) => Math.abs(deviation) > TOLERATED_DEVIATION);
  }
}
