/**
 * Propagates epochs. Once per second, each node exchanges a digest with a random peer. The digest holds the node's epoch and the
 * members known to have adopted it. A node that is behind is sent the membership. Gossip never changes the membership: an
 * unresponsive node remains a member.
 *
 * Gossip also contacts the configured **seeds**, through which a node that knows no live member finds its cluster. Without seeds,
 * two groups of nodes that do not know each other would never meet (a logical partition).
 *
 * Sources: DeCandia et al., Dynamo (SOSP 2007), 4.8.1 and 4.8.2; Demers et al., Epidemic algorithms (1987), push and pull.
 */
import type { NodeId } from '@app/contracts';
import { type Cancel, pollTimers, repeat } from '@app/time';
import { adoptedBits, adoptedNodes, type EpochDigest } from '../../core/membership/epoch-digest.js';
import { allMembers } from '../../core/membership/membership.js';
import type { MemberReply, MemberRequestBody } from '../../ports/transport.js';
import { ATTEMPT_MS, type EpochAgreementPorts } from './epoch-agreement.js';
import type { EpochKeeper, KnownEpoch } from './epoch-keeper.js';
import { mayPreferFounding } from './preferred-founding.js';

export interface GossipPorts extends Omit<EpochAgreementPorts, 'keeper' | 'onAdoptedBy'> {
  readonly keeper: Pick<EpochKeeper, 'known' | 'vote' | 'isInDoubt' | 'adopt' | 'recordVoteStatus'>;
  readonly seeds: readonly NodeId[];
  /** The features that this node supports (features.ts). */
  readonly features?: readonly string[];
  /** Returns whether this node must not offer a feature for now. */
  readonly isWithheld?: (feature: string) => boolean;
}

/** The state that a node last reported. */
export interface NodeReport {
  readonly epoch: number;
  /** Features that the node supports and that are not active yet. */
  readonly features: readonly string[];
  readonly atMs: number;
}

export interface GossipStats {
  readonly rounds: number;
  readonly failedRounds: number;
  /**
   * Nodes that report a different membership for the same epoch. They were bootstrapped as a separate cluster with the same name.
   */
  readonly strangers: readonly NodeId[];
}

export const GOSSIP_EVERY_MS = 1_000;
const IDLE_GOSSIP_EVERY_MS = 15_000;
/** After this time, all Paxos attempts from before a restart have ended and their messages have expired. */
const FORGOTTEN_ATTEMPTS_MS = 3 * ATTEMPT_MS;

export class Gossip {
  readonly #startedAtMs: number;
  #adopted = new Set<NodeId>();
  #adoptedEpoch = 0;
  readonly #counts = { rounds: 0, failedRounds: 0 };
  readonly #strangers = new Set<NodeId>();
  readonly #reports = new Map<NodeId, NodeReport>();
  readonly #cancelRounds: Cancel;
  #isStopped = false;

  constructor(private readonly ports: GossipPorts) {
    this.#startedAtMs = ports.clock.monotonicMs();
    this.#cancelRounds = repeat(
      pollTimers(ports.clock, IDLE_GOSSIP_EVERY_MS),
      () => GOSSIP_EVERY_MS * (0.9 + 0.2 * ports.random.fraction()),
      () => this.#round(),
    );
  }

  get adopted(): ReadonlySet<NodeId> {
    const { self, keeper } = this.ports;
    const epoch = keeper.known?.membership.epoch ?? 0;
    if (epoch !== this.#adoptedEpoch) {
      this.#adoptedEpoch = epoch;
      this.#adopted = new Set([self]);
    }
    return this.#adopted;
  }

  markAdopted(node: NodeId, epoch: number): void {
    if (this.adopted.size > 0 && epoch === this.#adoptedEpoch) this.#adopted.add(node);
  }

  /** Returns undefined if the peer has not reported since this node started. */
  reportOf(node: NodeId): NodeReport | undefined {
    return this.#reports.get(node);
  }

  answer(digest: EpochDigest): MemberReply {
    const { known } = this.ports.keeper;
    this.#mergeDigest(digest);
    if (digest.offer !== undefined) this.#recordReport(digest.offer.from, digest);
    const isBehind = known !== null && (digest.epoch < known.membership.epoch || mayPreferFounding(known, digest));
    return { kind: 'gossip', digest: this.#digest(), membership: isBehind ? known.bytes : null };
  }

  stats(): GossipStats {
    return { ...this.#counts, strangers: [...this.#strangers] };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRounds();
  }

  #round(): void {
    const { random, clock, keeper } = this.ports;
    const others = this.#others();
    if (others.length === 0) return;
    this.#counts.rounds++;
    const isTimeToAsk = keeper.isInDoubt && clock.monotonicMs() - this.#startedAtMs >= FORGOTTEN_ATTEMPTS_MS;
    const chosen = isTimeToAsk ? others : [others[Math.floor(random.fraction() * others.length)]!];
    for (const node of chosen) this.exchangeWith(node, isTimeToAsk);
  }

  exchangeWith(node: NodeId, isAskingForVote = false): void {
    const { ask, keeper } = this.ports;
    const asked = this.#digest();
    ask(node, { kind: 'gossip', digest: asked }, GOSSIP_EVERY_MS, (reply) => {
      if (this.#isStopped) return;
      if (reply?.kind !== 'gossip') {
        this.#counts.failedRounds++;
        return;
      }
      const { digest, membership } = reply;
      this.#recordReport(node, digest);
      this.#mergeDigest(digest, node);
      if (isAskingForVote && digest.epoch === asked.epoch && digest.hash === asked.hash)
        keeper.recordVoteStatus(node, digest.hasVoted);
      if (membership !== null) return keeper.adopt(membership, () => this.#mergeDigest(digest, node));
      const { known } = keeper;
      if (known === null || digest.epoch >= known.membership.epoch) return;
      const body: MemberRequestBody = { kind: 'learn', membership: known.bytes };
      ask(node, body, GOSSIP_EVERY_MS, (learnt) => {
        if (learnt?.kind === 'learnt') this.markAdopted(node, learnt.epoch);
      });
    });
  }

  #recordReport(node: NodeId, { epoch, offer }: EpochDigest): void {
    this.#reports.set(node, { epoch, features: offer?.features ?? [], atMs: this.ports.clock.monotonicMs() });
  }

  #mergeDigest(digest: EpochDigest, from?: NodeId): void {
    const { known } = this.ports.keeper;
    if (known === null || digest.epoch !== known.membership.epoch) return;
    if (digest.hash !== known.hash) {
      if (from !== undefined) this.#strangers.add(from);
      return;
    }
    if (from !== undefined) this.#strangers.delete(from);
    for (const node of adoptedNodes(namesOf(known), digest.adopted)) this.markAdopted(node, digest.epoch);
  }

  #digest(): EpochDigest {
    const {
      self,
      keeper: { known, vote },
      features = [],
      isWithheld,
    } = this.ports;
    const offered = features.filter(
      (feature) => known?.membership.features?.includes(feature) !== true && !isWithheld?.(feature),
    );
    const offer = offered.length === 0 ? {} : { offer: { from: self, features: offered } };
    if (known === null) return { epoch: 0, hash: '', adopted: new Uint8Array(0), hasVoted: false, ...offer };
    const { membership, hash } = known;
    return {
      epoch: membership.epoch,
      hash,
      adopted: adoptedBits(namesOf(known), this.adopted),
      hasVoted: vote.accepted !== null,
      ...offer,
    };
  }

  #others(): NodeId[] {
    const {
      self,
      seeds,
      keeper: { known },
    } = this.ports;
    const all = new Set([...(known === null ? [] : namesOf(known)), ...seeds]);
    all.delete(self);
    return [...all];
  }
}

const namesOf = ({ membership }: KnownEpoch): NodeId[] => allMembers(membership).map(({ node }) => node);
