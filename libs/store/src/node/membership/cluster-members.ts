/**
 * Combines a node's membership components: its epoch and vote (epoch-keeper.ts), consensus on the next epoch
 * (epoch-agreement.ts), gossip (gossip.ts) and membership changes (member-changes.ts). An epoch is a numbered version of the
 * membership.
 *
 * This class also implements the **epoch fence**: a row request is served only if the sender and the receiver are in the same
 * epoch. If they are not, the node that is behind first adopts the later epoch durably. A request that was sent in one epoch is
 * therefore never acknowledged in a later one, and two successive epochs can safely coexist (row model, F18).
 */
import { TriptychError, type NodeId, type RingMember } from '@app/contracts';
import type { Cancel, Clock, Random } from '@app/time';
import type { ChangeStatus } from '../../core/membership/change-progress.js';
import type { VoteAnswer } from '../../core/membership/epoch-vote.js';
import { FORMAT_9_FEATURE } from '../../core/membership/features.js';
import type { ChangeVerdict, HistoryEntry, MemberChange, Membership } from '../../core/membership/membership.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { MemberReply, MemberRequestBody, PeerMessage, PeerReply, SyncProgress } from '../../ports/transport.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import { activateFeatures } from './activate-features.js';
import { slotsGained, type ClusterView } from './cluster-view.js';
import { EpochAgreement, type AskMember } from './epoch-agreement.js';
import { EpochKeeper } from './epoch-keeper.js';
import { FeatureActivation, type FeatureStatus } from './feature-activation.js';
import { Gossip, type GossipStats } from './gossip.js';
import { MemberChanges, type ChangeAnswer } from './member-changes.js';

export interface ClusterMembersPorts {
  readonly view: ClusterView;
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly random: Random;
  readonly founding: Membership | null;
  readonly seeds: readonly NodeId[];
  /** The features that this node supports (features.ts). */
  readonly features?: readonly string[];
  /** The features that are activated only after `demandFeatures`. */
  readonly onDemand?: readonly string[];
  /** Returns whether this node must keep a supported feature from being activated for now. */
  readonly isWithheld?: (feature: string) => boolean;
  readonly send: SendToPeer;
  readonly isDown: (node: NodeId) => boolean;
  readonly isDirectoryKnown: () => boolean;
  /** See PeerTransport. */
  readonly connectTo: (member: RingMember) => Cancel;
  readonly syncProgress: () => SyncProgress;
  /** Durably marks slots as unsynced, in the same batch as `record`. */
  readonly beginSync: (slots: readonly number[], record: Mutation, settled: (error?: Error) => void) => void;
  readonly onEpoch: (from: Membership | null, to: Membership) => void;
  /** Called after `onEpoch`, with the time that the change has taken this node. */
  readonly onEpochApplied: (tookMs: number) => void;
}

export interface MembershipStatus {
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: Membership['survive'] | null;
  /** The members have the addresses that they currently advertise, if those are known. */
  readonly members: Membership['members'];
  readonly next: Membership['next'];
  readonly adopted: readonly NodeId[];
  readonly slotsLeft: Readonly<Record<NodeId, number>>;
  /** Null if no change is in progress. */
  readonly change: ChangeStatus | null;
  readonly isInDoubt: boolean;
  /** Whether this node has accepted a proposal for the next epoch. */
  readonly hasVoted: boolean;
  readonly gossip: GossipStats;
  readonly features: FeatureStatus;
}

export class ClusterMembers {
  readonly #keeper: EpochKeeper;
  readonly #agreement: EpochAgreement;
  readonly #gossip: Gossip;
  readonly #changes: MemberChanges;
  readonly #activation: FeatureActivation;
  readonly #epochUpdates = new Map<NodeId, ((isTaught: boolean) => void)[]>();

  /** @throws TriptychError REQUEST_INVALID if the data directory belongs to a cluster with a different replication factor */
  constructor(private readonly ports: ClusterMembersPorts) {
    const {
      view,
      engine,
      clock,
      random,
      founding,
      seeds,
      features = [],
      onDemand = [],
      isWithheld = () => false,
      isDown,
      isDirectoryKnown,
      connectTo,
      syncProgress,
    } = ports;
    const { self } = view;
    this.#keeper = new EpochKeeper({
      engine,
      self,
      founding,
      features,
      isDirectoryKnown,
      store: (record, from, to, settled) => {
        const gained = slotsGained(self, from, to);
        if (gained.length > 0) ports.beginSync(gained, record, settled);
        else engine.write([record], settled);
      },
      onAdopted: (from, to) => {
        const beganMs = ports.clock.monotonicMs();
        view.adopt(to);
        ports.clock.activity?.note();
        ports.onEpoch(from, to);
        if (from !== null) ports.onEpochApplied(ports.clock.monotonicMs() - beganMs);
      },
    });
    if (this.#keeper.known !== null) {
      const { membership } = this.#keeper.known;
      const { replicationFactor } = view;
      if (membership.replicationFactor !== replicationFactor) {
        const reason = `replicationFactor is ${replicationFactor}, but this cluster was created with ${membership.replicationFactor}, which cannot be changed`;
        throw new TriptychError('REQUEST_INVALID', reason, { setting: 'replicationFactor' });
      }
      view.adopt(membership);
    }
    const keeper = this.#keeper;
    const shared = { self, clock, random, keeper, ask: this.#ask };
    this.#gossip = new Gossip({ ...shared, seeds, features, isWithheld });
    const gossip = this.#gossip;
    this.#agreement = new EpochAgreement({ ...shared, onAdoptedBy: (node, epoch) => gossip.markAdopted(node, epoch) });
    this.#changes = new MemberChanges({
      ...shared,
      agreement: this.#agreement,
      gossip,
      isDown,
      gaining: () => view.gaining,
      located: (member) => view.located(member),
      advertised: (member) => view.advertised(member),
      connectTo,
      syncProgress,
      findLacking: (feature, settle) => this.findLacking(feature, settle),
    });
    this.#activation = new FeatureActivation({
      ...shared,
      features,
      onDemand,
      isWithheld,
      agreement: this.#agreement,
      gossip,
      isDown,
    });
  }

  /** @param features defaults to those in `onDemand` */
  demandFeatures(features?: readonly string[]): void {
    this.#activation.demand(features);
  }

  /**
   * @param by who requested the change
   * @param timeoutMs how long to wait for a majority
   */
  change(change: MemberChange, by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    this.#changes.change(change, by, timeoutMs, settle);
  }

  /** See MemberChanges. */
  amend(next: (now: Membership) => ChangeVerdict, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    this.#changes.amend(next, timeoutMs, settle);
  }

  /** See FeatureActivation. */
  findLacking(feature: string, settle: (lacking: readonly NodeId[]) => void): void {
    this.#activation.findLacking(feature, settle);
  }

  /** See FeatureActivation. */
  lacking(feature: string): readonly NodeId[] {
    return this.#activation.lacking(feature);
  }

  /** Activates data format 9 in an upgraded cluster. Only an operator asks for that, because it ends rollback. */
  finishUpgrade(by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    activateFeatures(this, [FORMAT_9_FEATURE], { by, atMs: this.ports.clock.wallMs(), timeoutMs }, settle);
  }

  cancelChange(timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    this.#changes.cancel(timeoutMs, settle);
  }

  get history(): readonly HistoryEntry[] {
    return this.#keeper.known?.membership.history ?? [];
  }

  status(): MembershipStatus {
    const membership = this.#keeper.known?.membership;
    const advertised = (member: RingMember): RingMember => this.ports.view.advertised(member);
    return {
      epoch: this.#keeper.epoch,
      phase: membership === undefined ? 'unknown' : membership.next === null ? 'stable' : 'joint',
      survive: membership?.survive ?? null,
      members: membership?.members.map(advertised) ?? [],
      next: membership?.next?.map(advertised) ?? null,
      adopted: [...this.#gossip.adopted].sort(),
      slotsLeft: this.#changes.slotsLeft,
      change: this.#changes.status(),
      isInDoubt: this.#keeper.isInDoubt,
      hasVoted: this.#keeper.vote.accepted !== null,
      gossip: this.#gossip.stats(),
      features: this.#activation.status(),
    };
  }

  get membership(): Membership | null {
    return this.#keeper.known?.membership ?? null;
  }

  enterDoubt(): void {
    this.#keeper.enterDoubt();
  }

  answer(request: MemberRequestBody, settle: (reply: MemberReply | null, error?: Error) => void): void {
    const keeper = this.#keeper;
    switch (request.kind) {
      case 'gossip':
        return settle(this.#gossip.answer(request.digest));
      case 'learn':
        return keeper.adopt(request.membership, (error) => {
          if (error !== undefined) settle(null, error);
          else settle({ kind: 'learnt', epoch: keeper.epoch });
        });
      case 'progress': {
        return this.#changes.checkNewcomers(request.probe ?? [], (rejection) => {
          const progress = { ...this.ports.syncProgress(), ...(rejection && { problem: rejection.reason }) };
          settle({
            kind: 'progress',
            epoch: keeper.epoch,
            isSynced: progress.slotsLeft === 0,
            zone: this.ports.view.zone,
            ...progress,
          });
        });
      }
      case 'promise':
      case 'accept': {
        const { follows, ballot } = request;
        const answer = (vote: VoteAnswer): void => {
          const membership = keeper.known !== null && keeper.epoch > follows.epoch ? keeper.known.bytes : null;
          settle({ kind: 'vote', epoch: keeper.epoch, vote, membership });
        };
        if (request.kind === 'promise') keeper.promise(follows, ballot, answer);
        else keeper.accept(follows, ballot, request.value, answer);
      }
    }
  }

  get isEnteringEpoch(): boolean {
    return this.#keeper.isEntering;
  }

  /**
   * Identifies this node's epoch in row requests. Includes a hash, because separately bootstrapped clusters reuse epoch numbers.
   */
  get mark(): number {
    return this.#keeper.known?.mark ?? 0;
  }

  epochMismatch(mark: number): TriptychError | null {
    if (mark === this.mark) return null;
    const own = this.#keeper.epoch;
    const asked = Math.floor(mark / 2 ** 32);
    return new TriptychError(
      'STORE_EPOCH_OLD',
      `the request's membership (epoch ${asked}) differs from this node's (epoch ${own})`,
      { epoch: own },
    );
  }

  rewriteRecords(): void {
    this.#keeper.rewriteRecords();
  }

  /**
   * Resolves an epoch mismatch after a peer has rejected a request. If the peer is behind, this node sends its epoch to the peer.
   * If this node is behind, it adopts the peer's epoch before the request fails, so that the caller can restart the operation.
   * @param mayTeach whether to send this node's epoch to the peer; false if it has just been sent
   * @param done receives true if the peer has adopted this node's epoch, so the request can be retried
   */
  reconcile(peer: NodeId, theirEpoch: number, mayTeach: boolean, done: (isTaught: boolean) => void): void {
    if (theirEpoch > this.#keeper.epoch) this.#fetchEpoch(peer, () => done(false));
    else if (mayTeach && theirEpoch !== this.#keeper.epoch) this.#sendEpoch(peer, done);
    else done(false);
  }

  stop(): void {
    this.#gossip.stop();
    this.#agreement.stop();
    this.#changes.stop();
    this.#activation.stop();
  }

  #fetchEpoch(peer: NodeId, done: () => void): void {
    const keeper = this.#keeper;
    const { known } = keeper;
    const digest = {
      epoch: keeper.epoch,
      hash: known?.hash ?? '',
      adopted: new Uint8Array(0),
      hasVoted: keeper.vote.accepted !== null,
    };
    this.#ask(peer, { kind: 'gossip', digest }, LEARN_TIMEOUT_MS, (reply) => {
      if (reply?.kind === 'gossip' && reply.membership !== null) keeper.adopt(reply.membership, done);
      else done();
    });
  }

  #sendEpoch(peer: NodeId, done: (isTaught: boolean) => void): void {
    const waiting = this.#epochUpdates.get(peer);
    if (waiting !== undefined) return void waiting.push(done);
    const { known } = this.#keeper;
    if (known === null) return done(false);
    const all = [done];
    this.#epochUpdates.set(peer, all);
    this.#ask(peer, { kind: 'learn', membership: known.bytes }, LEARN_TIMEOUT_MS, (reply) => {
      this.#epochUpdates.delete(peer);
      const isTaught = reply?.kind === 'learnt';
      if (isTaught) this.#gossip.markAdopted(peer, reply.epoch);
      for (const told of all) told(isTaught);
    });
  }

  #ask: AskMember = (to, body, timeoutMs, settle) =>
    this.ports.send(to, body, backgroundCall(this.ports.clock, 'membership', timeoutMs), (reply, error) => {
      settle(reply !== null && MEMBER_REPLIES.has(reply.kind) ? (reply as MemberReply) : null, error);
    });
}

const LEARN_TIMEOUT_MS = 1_000;
const MEMBER_REPLIES: ReadonlySet<PeerReply['kind']> = new Set<MemberReply['kind']>(['gossip', 'learnt', 'vote', 'progress']);
export const MEMBER_REQUESTS: ReadonlySet<PeerMessage['kind']> = new Set<MemberRequestBody['kind']>([
  'gossip',
  'learn',
  'promise',
  'accept',
  'progress',
]);
