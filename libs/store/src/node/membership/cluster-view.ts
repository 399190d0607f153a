/**
 * One node's view of the cluster in its current epoch. During a membership change a row has two replica sets, and every operation
 * needs a quorum of both (F18).
 */
import {
  assert,
  InvariantViolation,
  type NodeId,
  type RingMember,
  type RingReply,
  type RowKey,
  type ZoneId,
} from '@app/contracts';
import { hostOf, hostsIn } from '../../core/membership/hosts.js';
import { allMembers, rowHolders, type Membership } from '../../core/membership/membership.js';
import { WITNESSES, witnessesOf } from '../../core/membership/witnesses.js';
import { nearestFirst } from '../../core/snitch/snitch.js';
import { firstTokenOfSlot, SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { tokenOf, type Token } from '../../core/ring/token.js';
import { namesOf } from '../../core/row/row-names.js';
import { TokenRing } from '../../core/ring/token-ring.js';

export interface RowPlacement {
  readonly others: readonly NodeId[];
  /** The replica sets that must each reach a quorum; two during a membership change (F18). This node is listed too. */
  readonly sets: readonly (readonly NodeId[])[];
  readonly epoch: number;
}

export type MemberAddress = Pick<RingMember, 'node' | 'host' | 'port'>;

export class ClusterView {
  readonly self: NodeId;
  readonly zone: ZoneId;
  #membership: Membership | null = null;
  #rings: readonly TokenRing[] = [];
  #everyone: readonly NodeId[] = [];
  #peers: readonly NodeId[] = [];
  #otherHosts: readonly NodeId[] = [];
  #isWorker = false;
  #witnesses: readonly NodeId[] = [];
  #currentAddresses: readonly MemberAddress[] = [];
  /** The zone of each node. Includes nodes that have left, because their responses may still arrive. */
  readonly #zones = new Map<NodeId, ZoneId>();
  #sharedSlots: ReadonlyMap<NodeId, Uint8Array> | null = null;
  #gaining: readonly NodeId[] | null = null;
  #ownSlots: Uint8Array | null = null;
  readonly #placements = new Map<number, RowPlacement | null>();
  readonly #sources = new Map<number, readonly NodeId[] | null>();

  /**
   * @param self this node, which may not have joined yet
   * @param replicationFactor number of copies of each row
   * @param addresses configured addresses, which override the addresses that nodes joined with
   * @param witnessCount number of peers to which this node reports its log position
   */
  constructor(
    self: RingMember,
    readonly clusterId: string,
    readonly replicationFactor: number,
    private readonly addresses: readonly MemberAddress[] = [],
    private readonly witnessCount = WITNESSES,
  ) {
    this.self = self.node;
    this.zone = self.zone;
    this.#zones.set(self.node, self.zone);
  }

  adopt(membership: Membership): void {
    assert(membership.replicationFactor === this.replicationFactor, 'the replication factor must not change');
    assert(membership.epoch >= this.epoch, 'the view never returns to a lower epoch (F18)');
    this.#membership = membership;
    this.#rings = ringsOf(membership);
    assert(this.#rings.length === (membership.next === null ? 1 : 2), 'exactly a joint epoch has two rings (F18)');
    this.#everyone = allMembers(membership).map(({ node }) => node);
    this.#peers = this.#everyone.filter((node) => node !== this.self);
    const own = allMembers(membership).find(({ node }) => node === this.self);
    const otherHosts = hostsIn(allMembers(membership)).filter(({ node }) => node !== (own && hostOf(own)));
    this.#isWorker = own?.workerOf !== undefined;
    this.#otherHosts = otherHosts.map(({ node }) => node);
    this.#witnesses = witnessesOf(this.self, otherHosts, this.witnessCount);
    for (const { node, zone } of allMembers(membership)) this.#zones.set(node, zone);
    this.#sharedSlots = this.#gaining = this.#ownSlots = null;
    this.#placements.clear();
    this.#sources.clear();
  }

  get epoch(): number {
    return this.#membership?.epoch ?? 0;
  }

  /** The old and the new ring during a membership change, otherwise one ring. */
  get rings(): readonly TokenRing[] {
    return this.#rings;
  }

  get membership(): Membership | null {
    return this.#membership;
  }

  /** All other members. During a membership change, includes both the old and the new members. */
  get peers(): readonly NodeId[] {
    return this.#peers;
  }

  /** The first node of each other host. Only these can vouch for this node's disk, which the workers of a host share. */
  get otherHosts(): readonly NodeId[] {
    return this.#otherHosts;
  }

  /** The peers that record this node's directory, or whose directory this node records. */
  get witnessPeers(): readonly NodeId[] {
    return this.#isWorker ? this.#otherHosts : this.#peers;
  }

  get witnesses(): readonly NodeId[] {
    return this.#witnesses;
  }

  isMember(node: NodeId): boolean {
    return this.#everyone.includes(node);
  }

  zoneOf(node: NodeId): ZoneId {
    const zone = this.#zones.get(node);
    if (zone === undefined) throw new InvariantViolation(`${node} is not a member of the cluster`);
    return zone;
  }

  placementOf(key: RowKey): RowPlacement | null {
    const names = namesOf(key);
    const { slot } = names;
    let placement = this.#placements.get(slot);
    if (placement === undefined) this.#placements.set(slot, (placement = this.#findPlacement(names.token)));
    return placement;
  }

  #findPlacement(token: Token): RowPlacement | null {
    if (!this.#rings.some((ring) => ring.isReplica(this.self, token))) return null;
    const sets = this.#rings.map((ring) => ring.replicas(token).map(({ node }) => node));
    return { others: this.#othersNearestFirst(this.#replicas(token)), sets, epoch: this.epoch };
  }

  replicasOf(key: RowKey): readonly NodeId[] {
    return this.#replicas(tokenOf(key.table, key.row)).map(({ node }) => node);
  }

  /** Returns one node of each host that has no replica of the row. Two copies on one host would be lost together. */
  sparesOf(key: RowKey): readonly NodeId[] {
    const token = tokenOf(key.table, key.row);
    const usedHosts = new Set(this.#replicas(token).map(hostOf));
    const spares: NodeId[] = [];
    for (const member of this.#rings.flatMap((ring) => ring.preferenceList(token))) {
      if (!usedHosts.has(hostOf(member))) spares.push(member.node);
      usedHosts.add(hostOf(member));
    }
    return spares;
  }

  /**
   * Returns the peers to sync a slot from, nearest first, or null if this node is not a replica of the slot. During a membership
   * change only the old replicas are returned: a quorum of them holds every acknowledged write, while the new replicas are still
   * fetching.
   */
  sourcesOf(slot: number): readonly NodeId[] | null {
    let sources = this.#sources.get(slot);
    if (sources === undefined) this.#sources.set(slot, (sources = this.#findSources(slot)));
    return sources;
  }

  #findSources(slot: number): readonly NodeId[] | null {
    const token = firstTokenOfSlot(slot);
    if (!this.#rings.some((ring) => ring.isReplica(this.self, token))) return null;
    return this.#othersNearestFirst(this.#rings[0]!.replicas(token));
  }

  #othersNearestFirst(replicas: readonly RingMember[]): NodeId[] {
    return nearestFirst(replicas, { node: this.self, zone: this.zone }, NONE)
      .map(({ node }) => node)
      .filter((node) => node !== this.self);
  }

  get ownSlots(): Uint8Array {
    return (this.#ownSlots ??= slotsHeld(this.#rings, this.self));
  }

  /** For each peer that shares slots with this node, a mask with 1 for each shared slot. */
  get sharedSlots(): ReadonlyMap<NodeId, Uint8Array> {
    return (this.#sharedSlots ??= this.#findSharedSlots());
  }

  get gaining(): readonly NodeId[] {
    return (this.#gaining ??= this.#findGaining());
  }

  /** The current addresses of all members. */
  get contacts(): MemberAddress[] {
    const members = this.#membership === null ? [] : allMembers(this.#membership);
    return members.map((member) => this.located(member)).map(({ node, host, port }) => ({ node, host, port }));
  }

  describe(): Omit<RingReply, 'wallMs'> {
    const { members = [] } = this.#membership ?? {};
    // During a membership change, clients are given the old members, because all of them still serve requests and the new members
    // are not ready.
    return {
      clusterId: this.clusterId,
      epoch: this.epoch,
      replicationFactor: this.replicationFactor,
      members: rowHolders(members).map((member) => this.located(member)),
      ...((this.#membership?.regions?.links.length ?? 0) > 0 && { isLinked: true }),
    };
  }

  /**
   * Sets the addresses that the nodes currently advertise. These addresses override both the recorded and the configured
   * addresses. Changing an address does not require a new epoch: every connection verifies the peer's name, so a wrong address
   * can only make a node unreachable.
   */
  setAddresses(current: readonly MemberAddress[]): void {
    this.#currentAddresses = current;
  }

  /** Returns the member with the address at which nodes and clients reach it. */
  located(member: RingMember): RingMember {
    return this.advertised(withAddress(member, this.addresses));
  }

  /** Returns the member with the address that it currently advertises, if that is known. */
  advertised(member: RingMember): RingMember {
    return withAddress(member, this.#currentAddresses);
  }

  #replicas(token: Token): readonly RingMember[] {
    const [before, after] = this.#rings;
    if (before === undefined) return [];
    if (after === undefined) return before.replicas(token);
    const replicas = before.replicas(token);
    return [...replicas, ...after.replicas(token).filter(({ node }) => !replicas.some((replica) => replica.node === node))];
  }

  #findGaining(): NodeId[] {
    const [before, after] = this.#rings;
    if (before === undefined || after === undefined) return [];
    return after.members
      .map(({ node }) => node)
      .filter((node) => {
        const held = before.slotsOf(node);
        return after.slotsOf(node).some((isHeld, slot) => isHeld === 1 && held[slot] === 0);
      });
  }

  #findSharedSlots(): Map<NodeId, Uint8Array> {
    const own = this.ownSlots;
    const shared = new Map<NodeId, Uint8Array>();
    for (const node of this.peers) {
      const slots = slotsHeld(this.#rings, node).map((isHeld, slot) => isHeld & own[slot]!);
      if (slots.includes(1)) shared.set(node, slots);
    }
    return shared;
  }
}

/**
 * Returns the slots that a node must sync when it moves from epoch `from` to epoch `to`. These are the slots that it holds in
 * `to` but has not held the whole time. A node that missed an entire change may have lost and regained any slot, so it syncs all
 * its slots.
 */
export function slotsGained(node: NodeId, from: Membership | null, to: Membership): number[] {
  const hasMissed = from === null || changesEnded(from, to) > 1;
  const before = hasMissed ? [] : ringsOf(from);
  const after = ringsOf(to);
  const [held, wasHeld, isKept] = [slotsHeld(after, node), slotsHeld(before, node), slotsHeld(after.slice(0, 1), node)];
  // A change between the two epochs may have been cancelled. A slot therefore needs no sync only if the node also held it in the
  // epoch just before `to`.
  return slotsWhere((slot) => held[slot] === 1 && !(wasHeld[slot] === 1 && isKept[slot] === 1));
}

/**
 * Returns the members whose share of the ring differs by over 5% from what their weight calls for. The rule that spreads replicas
 * across zones can force such a difference (P9).
 */
export function imbalancesOf(membership: Membership | null): { node: NodeId; share: number; deviation: number }[] {
  if (membership === null) return [];
  return ringOf(membership.members, membership.replicationFactor)
    .imbalances()
    .map(({ member, share, deviation }) => ({ node: member.node, share, deviation }));
}

function withAddress(member: RingMember, addresses: readonly MemberAddress[]): RingMember {
  const { host, port } = addresses.find(({ node }) => node === member.node) ?? member;
  return { ...member, host, port };
}

/** Returns a mask with 1 for each slot that the node holds in any of the rings. */
function slotsHeld(rings: readonly TokenRing[], node: NodeId): Uint8Array {
  const slots = new Uint8Array(SLOT_COUNT);
  for (const ring of rings) ring.slotsOf(node).forEach((isHeld, slot) => (slots[slot]! |= isHeld));
  return slots;
}

function slotsWhere(holds: (slot: number) => boolean): number[] {
  const slots: number[] = [];
  for (let slot = 0; slot < SLOT_COUNT; slot++) if (holds(slot)) slots.push(slot);
  return slots;
}

/**
 * Returns how many membership changes ended after `from`, up to `to`. Every epoch adds a history entry, except one that ends a
 * change. If entries after `from` have been truncated, the result is too high, which only causes an unnecessary sync.
 */
const changesEnded = (from: Membership, to: Membership): number =>
  to.epoch - from.epoch - to.history.filter(({ epoch }) => epoch > from.epoch).length;

/** Returns the ring, followed by the new ring during a membership change. */
export const ringsOf = ({ members, next, replicationFactor }: Membership): TokenRing[] =>
  [members, ...(next === null ? [] : [next])].map((set) => ringOf(set, replicationFactor));

const NONE: ReadonlySet<NodeId> = new Set();

/** Rings are cached because they are slow to build, and all nodes of a simulated cluster need the same ones. */
const RINGS_KEPT = 16;
const rings = new Map<string, TokenRing>();

export function ringOf(members: readonly RingMember[], replicationFactor: number): TokenRing {
  const name = JSON.stringify([replicationFactor, members]);
  const known = rings.get(name);
  if (known !== undefined) return known;
  const ring = new TokenRing(rowHolders(members), replicationFactor);
  const [oldest] = rings.keys();
  if (rings.size >= RINGS_KEPT && oldest !== undefined) rings.delete(oldest);
  rings.set(name, ring);
  return ring;
}
