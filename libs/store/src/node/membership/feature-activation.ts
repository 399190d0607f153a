/**
 * Lets the cluster use a feature (features.ts) once every member knows it, by an epoch that lists it. Requests about rows stay within one
 * epoch, so no node that uses a feature meets one that does not.
 *
 * Normally the first member that is up proposes the epoch, when every other member has just told it directly that it knows the feature.
 * A member that returns to an older release at that very moment is left out of the new epoch: it serves nothing until it runs a
 * release that knows the feature, and says so in its status.
 */
import type { NodeId } from '@app/contracts';
import { repeat, type Cancel } from '@app/time';
import { allMembers, beginFeatures } from '../../core/membership/membership.js';
import { encodeMembership } from '../../core/membership/membership-record.js';
import type { EpochAgreement, EpochAgreementPorts } from './epoch-agreement.js';
import type { KnownEpoch } from './epoch-keeper.js';
import type { Gossip } from './gossip.js';

export interface FeatureActivationPorts extends Omit<EpochAgreementPorts, 'onAdoptedBy' | 'ask'> {
  readonly agreement: Pick<EpochAgreement, 'decide'>;
  readonly gossip: Pick<Gossip, 'adopted' | 'reportOf' | 'exchangeWith'>;
  readonly isDown: (node: NodeId) => boolean;
  /** The features that this node knows. */
  readonly features: readonly string[];
}

export interface FeatureStatus {
  /** In use: no release without them can join the cluster or open its data. */
  readonly active: readonly string[];
  /** Known to this node but not in use yet, with the members that lack them, are down, or have not answered it yet. */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly NodeId[] }[];
  /** In use in a later epoch, which this node cannot enter because its release lacks them. */
  readonly unknown: readonly string[];
}

const CHECK_EVERY_MS = 500;
/** Members that have not all answered by then are asked again. */
const ANSWERS_WITHIN_MS = 2_000;
const PROPOSE_TIMEOUT_MS = 5_000;
/** The chance per check that a member tries out of turn, in case the first one is up to others only: about every 25 s. */
const OUT_OF_TURN_PROBABILITY = 0.02;

export class FeatureActivation {
  readonly #cancelChecks: Cancel;
  #isProposing = false;
  /** The epoch in which all members were last asked what they know, and when. Only answers since then count. */
  #asked: { readonly epoch: number; readonly atMs: number } | null = null;
  #hasToldAll = false;

  constructor(private readonly ports: FeatureActivationPorts) {
    this.#cancelChecks =
      ports.features.length === 0
        ? () => {}
        : repeat(
            ports.clock,
            () => CHECK_EVERY_MS,
            () => this.#check(),
          );
  }

  status(): FeatureStatus {
    const {
      keeper: { known, unknownFeatures },
    } = this.ports;
    const waiting =
      known === null ? [] : this.#notInUse(known).map((feature) => ({ feature, for: this.#lacking(known, feature) }));
    return { active: known?.membership.features ?? [], waiting, unknown: unknownFeatures };
  }

  stop(): void {
    this.#cancelChecks();
  }

  #check(): void {
    const {
      self,
      random,
      keeper: { known },
      gossip,
      isDown,
    } = this.ports;
    if (known === null || this.#isProposing || known.membership.next !== null) return;
    const members = allMembers(known.membership);
    const waiting = this.#notInUse(known);
    if (waiting.length === 0 || !members.some(({ node }) => node === self)) return;
    if (!this.#hasToldAll) {
      // After a start, so that the last node to be upgraded is not waited for until gossip happens to reach it.
      this.#hasToldAll = true;
      for (const { node } of members) if (node !== self) gossip.exchangeWith(node);
    }
    const firstUp = members.find(({ node }) => node === self || !isDown(node));
    if (firstUp!.node === self || random.fraction() < OUT_OF_TURN_PROBABILITY) this.#proposeKnown(known, waiting);
  }

  #proposeKnown(known: KnownEpoch, waiting: readonly string[]): void {
    const { self, clock, agreement, gossip } = this.ports;
    const others = allMembers(known.membership).flatMap(({ node }) => (node === self ? [] : [node]));
    const hasRefused = (feature: string): boolean =>
      others.some((node) => gossip.reportOf(node)?.features.includes(feature) === false);
    // A member that lacks it needs no question: gossip tells when that changes.
    const possible = waiting.filter((feature) => !hasRefused(feature));
    if (possible.length === 0) return;
    const { epoch } = known.membership;
    const nowMs = clock.monotonicMs();
    const asked = this.#asked;
    if (asked?.epoch !== epoch || nowMs - asked.atMs > ANSWERS_WITHIN_MS) {
      this.#asked = { epoch, atMs: nowMs };
      return others.forEach((node) => gossip.exchangeWith(node));
    }
    const hasAnswered = (node: NodeId): boolean => {
      const report = gossip.reportOf(node);
      return report?.epoch === epoch && report.atMs >= asked.atMs;
    };
    // As for any other change, all members must have left the epoch before.
    if (!others.every((node) => hasAnswered(node) && gossip.adopted.has(node))) return;
    this.#asked = null;
    this.#isProposing = true;
    const next = beginFeatures(known.membership, possible, self, clock.wallMs());
    agreement.decide(known, encodeMembership(next), PROPOSE_TIMEOUT_MS, () => (this.#isProposing = false));
  }

  #notInUse({ membership }: KnownEpoch): string[] {
    return this.ports.features.filter((feature) => membership.features?.includes(feature) !== true);
  }

  #lacking({ membership }: KnownEpoch, feature: string): NodeId[] {
    const { self, gossip, isDown } = this.ports;
    const knows = (node: NodeId): boolean => !isDown(node) && gossip.reportOf(node)?.features.includes(feature) === true;
    return allMembers(membership).flatMap(({ node }) => (node === self || knows(node) ? [] : [node]));
  }
}
