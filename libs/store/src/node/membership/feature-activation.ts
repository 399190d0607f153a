/**
 * Activates a feature (features.ts) once every member supports it, by deciding an epoch that lists the feature. Row requests
 * never cross epochs, so a node that uses a feature never exchanges rows with one that does not.
 *
 * Normally the first live member proposes the epoch. It first asks every other member directly, and proposes as soon as all have
 * confirmed their support. A member that is rolled back to an older release at that exact moment cannot enter the new epoch. That
 * member reports the problem in its status, and serves nothing until it is upgraded again.
 *
 * Activation ends the possibility of a rollback, so an optional feature waits until a client demands it. Only the nodes that
 * received the request know of the demand, so they propose the epoch themselves.
 */
import type { NodeId } from '@app/contracts';
import { type Cancel, pollTimers, repeat } from '@app/time';
import { ROW_FEATURES, OWN_FEATURES, UPDATES_FEATURE } from '../../core/membership/features.js';
import { allMembers, beginFeatures } from '../../core/membership/membership.js';
import { encodeMembership } from '../../core/membership/membership-record.js';
import type { EpochAgreement, EpochAgreementPorts } from './epoch-agreement.js';
import type { KnownEpoch } from './epoch-keeper.js';
import type { Gossip } from './gossip.js';

export interface FeatureActivationPorts extends Omit<EpochAgreementPorts, 'onAdoptedBy' | 'ask'> {
  readonly agreement: Pick<EpochAgreement, 'decide'>;
  readonly gossip: Pick<Gossip, 'adopted' | 'reportOf' | 'exchangeWith'>;
  readonly isDown: (node: NodeId) => boolean;
  /** The features that this node supports. */
  readonly features: readonly string[];
  /** The supported features that are activated only after `demand`. */
  readonly onDemand: readonly string[];
  /** Returns whether this node acts for now as if it lacked a feature. */
  readonly isWithheld: (feature: string) => boolean;
}

export interface FeatureStatus {
  /** Features in use. A release that lacks any of them cannot join the cluster or open its data. */
  readonly active: readonly string[];
  /**
   * Features that this node supports but that are not active yet. Each lists the members that it is waiting for: those that lack
   * the feature, are down, or have not responded yet. An optional feature is listed only once a client has demanded it.
   */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly NodeId[] }[];
  /** Features that keep this node from entering a later epoch, because this release lacks them. */
  readonly unknown: readonly string[];
}

const CHECK_EVERY_MS = 500;
/** If any member has not responded within this time, all members are asked again. */
const ANSWERS_WITHIN_MS = 2_000;
const ASK_AGAIN_MS = 100;
const PROPOSE_TIMEOUT_MS = 5_000;
/**
 * Probability per check that a member proposes although it is not first (about once every 25 s). This is a fallback in case the first live
 * member cannot propose.
 */
const TAKEOVER_PROBABILITY = 0.02;

export class FeatureActivation {
  #cancelChecks: Cancel | null = null;
  readonly #demanded = new Set<string>();
  #cancelEarlyCheck: Cancel | null = null;
  #isStopped = false;
  #isProposing = false;
  /** The epoch and time at which all members were last asked for their features. Only later responses count. */
  #asked: { readonly epoch: number; readonly atMs: number } | null = null;
  #hasToldAll = false;

  constructor(private readonly ports: FeatureActivationPorts) {
    if (this.#wanted.length > 0) this.#startChecks();
  }

  /** Starts to activate optional features. */
  demand(features = this.ports.onDemand): void {
    if (this.#isStopped || features.every((feature) => this.#demanded.has(feature))) return;
    for (const feature of features) this.#demanded.add(feature);
    this.#startChecks();
    this.#check();
    // Gateways request their tables at startup, but a user is waiting for the first update.
    if (!features.includes(UPDATES_FEATURE)) return;
    this.#cancelEarlyCheck?.();
    this.#cancelEarlyCheck = this.ports.clock.after(ASK_AGAIN_MS, () => this.#check());
  }

  /** Asks every member whether it supports an inactive feature. `settle` receives the members that do not confirm in time. */
  findLacking(feature: string, settle: (lacking: readonly NodeId[]) => void): void {
    const { self, clock, keeper, gossip } = this.ports;
    const askedAtMs = clock.monotonicMs();
    const hasConfirmed = (node: NodeId): boolean => {
      const report = gossip.reportOf(node);
      return node === self || (report !== undefined && report.atMs >= askedAtMs && report.features.includes(feature));
    };
    const check = (): void => {
      const { membership } = keeper.known!;
      const members = membership.features?.includes(feature) === true ? [] : allMembers(membership);
      const lacking = members.map(({ node }) => node).filter((node) => !hasConfirmed(node));
      if (lacking.length === 0 || clock.monotonicMs() - askedAtMs >= ANSWERS_WITHIN_MS) return settle(lacking);
      for (const node of lacking) gossip.exchangeWith(node);
      clock.after(ASK_AGAIN_MS, check);
    };
    check();
  }

  /** Returns the members that an inactive feature would wait for, as far as this node knows. */
  lacking(feature: string): NodeId[] {
    const { known } = this.ports.keeper;
    return known === null || known.membership.features?.includes(feature) === true ? [] : this.#lacking(known, feature);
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
    this.#cancelChecks?.();
    this.#cancelEarlyCheck?.();
    this.#isStopped = true;
  }

  get #wanted(): readonly string[] {
    const { features, onDemand } = this.ports;
    const isOptional = (feature: string): boolean => ROW_FEATURES.includes(feature) || onDemand.includes(feature);
    return features.filter((feature) => !OWN_FEATURES.includes(feature) && (this.#demanded.has(feature) || !isOptional(feature)));
  }

  #startChecks(): void {
    this.#cancelChecks ??= repeat(
      pollTimers(this.ports.clock),
      () => CHECK_EVERY_MS,
      () => this.#check(),
    );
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
      // Contact every member once after startup, so that activation need not wait for gossip to reach the last upgraded node.
      this.#hasToldAll = true;
      for (const { node } of members) if (node !== self) gossip.exchangeWith(node);
    }
    const firstUp = members.find(({ node }) => node === self || !isDown(node));
    if (this.#demanded.size > 0 || firstUp!.node === self || random.fraction() < TAKEOVER_PROBABILITY)
      this.#proposeKnown(known, waiting);
  }

  #proposeKnown(known: KnownEpoch, waiting: readonly string[]): void {
    const { self, clock, agreement, gossip, isWithheld } = this.ports;
    const others = allMembers(known.membership).flatMap(({ node }) => (node === self ? [] : [node]));
    const hasRefused = (feature: string): boolean =>
      isWithheld(feature) || others.some((node) => gossip.reportOf(node)?.features.includes(feature) === false);
    // Do not poll for a feature that a member is known to lack. Gossip will report when that member is upgraded.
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
    // As with any other change, all members must have left the previous epoch.
    if (!others.every((node) => hasAnswered(node) && gossip.adopted.has(node))) return;
    this.#asked = null;
    this.#isProposing = true;
    const next = beginFeatures(known.membership, possible, self, clock.wallMs());
    agreement.decide(known, encodeMembership(next), PROPOSE_TIMEOUT_MS, () => (this.#isProposing = false));
  }

  #notInUse({ membership }: KnownEpoch): string[] {
    return this.#wanted.filter((feature) => membership.features?.includes(feature) !== true);
  }

  #lacking({ membership }: KnownEpoch, feature: string): NodeId[] {
    const { self, gossip, isDown, isWithheld } = this.ports;
    const knows = (node: NodeId): boolean => !isDown(node) && gossip.reportOf(node)?.features.includes(feature) === true;
    return allMembers(membership).flatMap(({ node }) => ((node === self ? !isWithheld(feature) : knows(node)) ? [] : [node]));
  }
}
