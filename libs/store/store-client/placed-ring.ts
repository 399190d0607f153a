/**
 * Maps rows to their replicas on the ring that the nodes reported. It reuses the store's placement code, so that the client and
 * the nodes always agree.
 */
import {
  assert,
  type ConsistencyLevel,
  InvariantViolation,
  type NodeId,
  type RingMember,
  type RingReply,
  type RowKey,
  type GetRequest,
  type ZoneId,
} from '@app/contracts';
import {
  decodeSeen,
  isForeign,
  namesOf,
  regionTagOf,
  replicaSets,
  type ReplicaSets,
  replicasRequired,
  ringOf,
  type TokenRing,
} from '@app/store';

export type SessionOptions = Pick<GetRequest, 'seen' | 'isBasis'>;

export class PlacedRing {
  readonly #tokens: TokenRing;
  readonly #regions: ReadonlyMap<ZoneId, string>;
  readonly #regionTag: number;
  #sets: ReplicaSets | null = null;

  /** @throws if rows cannot be placed on the ring */
  constructor(readonly reply: RingReply) {
    const { members, replicationFactor } = reply;
    assert(members.length > 0, 'a ring must have at least one member');
    this.#tokens = ringOf(members, replicationFactor);
    this.#regionTag = regionTagOf(reply.clusterId);
    this.#regions = new Map(members.map(({ zone, region }) => [zone, region]));
  }

  replicasOf(key: RowKey): readonly RingMember[] {
    return this.#tokens.replicas(namesOf(key).token);
  }

  /** Returns the non-replica members in preference order. At level ANY, they can hold a write on behalf of the replicas. */
  sparesOf(key: RowKey): readonly RingMember[] {
    const { token } = namesOf(key);
    return this.#tokens.preferenceList(token).slice(this.#tokens.replicas(token).length);
  }

  find(node: NodeId): RingMember | undefined {
    return this.#tokens.member(node);
  }

  /** @throws InvariantViolation if the node is not a member */
  member(node: NodeId): RingMember {
    const member = this.find(node);
    if (member === undefined) throw new InvariantViolation(`${node} is not a member of the ring`);
    return member;
  }

  regionOf(zone: ZoneId): string | null {
    return this.#regions.get(zone) ?? null;
  }

  /** The ring, divided into parts that each have the same replicas. */
  get sets(): ReplicaSets {
    return (this.#sets ??= replicaSets(this.#tokens));
  }

  /** Returns whether a coordinator may have to fetch the row from another region before it can respond. */
  mayFetch({ seen, isBasis }: SessionOptions): boolean {
    if (this.reply.isLinked !== true) return false;
    if (isBasis === true) return true;
    try {
      return seen !== undefined && isForeign(decodeSeen(seen), this.#regionTag, true);
    } catch {
      return false; // the coordinator rejects the request
    }
  }

  replicasNeeded(level: ConsistencyLevel): number {
    return replicasRequired(level, this.reply.replicationFactor);
  }
}
