/**
 * Carries out membership changes. An administrator's request creates a joint epoch, which has both the old and the new members.
 * This requires that a majority of the members agrees and that no other change is in progress. The rest is automatic: once every
 * node that gains rows has synced them, a member proposes an epoch with only the new members. Normally the first live member
 * makes this proposal. The other members try occasionally too, in case the first one cannot.
 *
 * A change cannot start until every member is known to have left the previous epoch; witnesses.ts relies on this. Nodes that the
 * change removes are exempt, as are nodes that the administrator declares permanently gone. Without the exemption, a cluster that
 * had lost several nodes could not replace any of them.
 */
import type { NodeId, RingMember } from '@app/contracts';
import { type Cancel, pollTimers, repeat } from '@app/time';
import { ChangeProgress, type ChangeStatus } from '../../core/membership/change-progress.js';
import { WORKERS_FEATURE } from '../../core/membership/features.js';
import { hostOf } from '../../core/membership/hosts.js';
import {
  allMembers,
  beginChange,
  type ChangeRejection,
  type ChangeVerdict,
  endChange,
  type MemberChange,
  type Membership,
  rejected,
} from '../../core/membership/membership.js';
import { encodeMembership } from '../../core/membership/membership-record.js';
import type { SyncProgress } from '../../ports/transport.js';
import type { Decision, EpochAgreement, EpochAgreementPorts } from './epoch-agreement.js';
import type { KnownEpoch } from './epoch-keeper.js';
import type { Gossip } from './gossip.js';
import { checkNewcomer } from './newcomer-check.js';
import { checkWithPeers } from './peer-check.js';

export interface MemberChangesPorts extends Omit<EpochAgreementPorts, 'onAdoptedBy'> {
  readonly agreement: EpochAgreement;
  readonly gossip: Gossip;
  readonly isDown: (node: NodeId) => boolean;
  readonly gaining: () => readonly NodeId[];
  /** See ClusterView. */
  readonly located: (member: RingMember) => RingMember;
  /** See ClusterView. */
  readonly advertised: (member: RingMember) => RingMember;
  /** See PeerTransport. */
  readonly connectTo: (member: RingMember) => Cancel;
  readonly syncProgress: () => SyncProgress;
  /** See FeatureActivation. */
  readonly findLacking: (feature: string, settle: (lacking: readonly NodeId[]) => void) => void;
}

export type ChangeAnswer = ChangeVerdict;

const CHECK_EVERY_MS = 500;
const ASK_TIMEOUT_MS = 1_000;
const FINISH_TIMEOUT_MS = 5_000;
/** How long a value accepted by this node may remain undecided before this node completes the decision. */
const STALE_VOTE_MS = 3_000;
/** Probability per check that a member proposes although it is not first (about every 25 s). */
const TAKEOVER_PROBABILITY = 0.02;
/** Every member polls the progress of a change on every Nth check, to keep its own status current. */
const CHECKS_PER_STATUS = 4;

export class MemberChanges {
  readonly #cancelChecks: Cancel;
  #isFinishing = false;
  #acceptedAtMs: number | null = null;
  #checkCount = 0;
  #tracked: { readonly known: KnownEpoch; readonly progress: ChangeProgress } | null = null;
  readonly #newcomerChecks = new Set<Cancel>();

  constructor(private readonly ports: MemberChangesPorts) {
    this.#cancelChecks = repeat(
      pollTimers(ports.clock),
      () => CHECK_EVERY_MS,
      () => this.#checkChange(),
    );
  }

  change(change: MemberChange, by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    const { keeper, gossip } = this.ports;
    const { known } = keeper;
    if (known === null) return settle(rejected('not-bootstrapped', 'this node has not heard of its cluster yet'));
    const verdict = beginChange(known.membership, change, by, this.ports.clock.wallMs(), this.ports.advertised);
    if (!verdict.ok) return settle(verdict);
    const { members } = known.membership;
    const next = verdict.membership.next!;
    const newcomers = next.filter((member) => !includes(members, member));
    const misplaced = newcomers.map((member) => this.#misplacement(member)).find((problem) => problem !== null);
    if (misplaced !== undefined) return settle(rejected('address-mismatch', misplaced));
    const { epoch } = known.membership;
    const { gone = [] } = change;
    const lost = members.filter((member) => gone.includes(member.node) || gone.includes(hostOf(member))).map(({ node }) => node);
    const excused = new Set([...lost, ...members.filter((member) => !includes(next, member)).map(({ node }) => node)]);
    this.#updateStragglers(known, excused, () => {
      const living = lost.find((node) => gossip.adopted.has(node) && !this.ports.isDown(node));
      if (living !== undefined) return settle(rejected('node-is-up', `${living} is up, so it cannot be declared gone`));
      const behind = allMembers(known.membership).filter(({ node }) => !excused.has(node) && !gossip.adopted.has(node));
      if (behind.length > 0) {
        const names = `${behind.map(({ node }) => node).join(', ')} ${behind.length === 1 ? 'is' : 'are'}`;
        const whatToDo = 'start the nodes that are down, or declare them gone if they will not return';
        return settle(rejected('members-behind', `${names} not known to have left the epoch before ${epoch}: ${whatToDo}`));
      }
      const propose = (problem: ChangeRejection | null): void => {
        if (problem !== null) return settle(problem);
        this.#propose(known, verdict.membership, timeoutMs, (answer) => {
          if (!answer.ok && this.#isOvertakenByAmendment(known)) this.change(change, by, timeoutMs, settle);
          else settle(answer);
        });
      };
      this.#checkNodes(known, verdict.membership, newcomers, excused, (problem) => {
        const isResize = change.kind === 'workers';
        if (problem !== null || !(isResize || newcomers.length > 0)) return propose(problem);
        const peers = members.filter(({ node }) => node !== this.ports.self && !excused.has(node));
        // A host begins a change of workers by itself, perhaps while another zone is restarting. Both together would cost a quorum.
        checkWithPeers(this.ports.ask, peers, newcomers, isResize, propose);
      });
    });
  }

  /**
   * Decides an epoch that keeps the members. Such an epoch moves no rows and no witnesses, so a majority is enough.
   * @param next returns the epoch to propose, or its argument if nothing has to change; called again if another epoch comes first
   */
  amend(next: (now: Membership) => ChangeVerdict, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    const { keeper } = this.ports;
    const { known } = keeper;
    if (known === null) return settle(rejected('not-bootstrapped', 'this node has not heard of its cluster yet'));
    const verdict = next(known.membership);
    if (!verdict.ok || verdict.membership === known.membership) return settle(verdict);
    this.#propose(known, verdict.membership, timeoutMs, (answer) => {
      if (!answer.ok && keeper.epoch > known.membership.epoch) this.amend(next, timeoutMs, settle);
      else settle(answer);
    });
  }

  cancel(timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    const { known } = this.ports.keeper;
    if (known === null || known.membership.next === null)
      return settle(rejected('no-change-in-progress', 'no membership change is in progress'));
    this.#propose(known, endChange(known.membership, 'cancelled', this.ports.clock.wallMs()), timeoutMs, settle);
  }

  get slotsLeft(): Readonly<Record<NodeId, number>> {
    return this.#progress()?.slotsLeft ?? {};
  }

  /** Null if no change is in progress. */
  status(): ChangeStatus | null {
    return this.#progress()?.status(this.ports.clock.monotonicMs()) ?? null;
  }

  stop(): void {
    this.#cancelChecks();
    for (const stop of this.#newcomerChecks) stop();
  }

  #propose(known: KnownEpoch, next: Membership, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    this.ports.agreement.decide(known, encodeMembership(next), timeoutMs, (decision) => settle(answerOf(decision, next)));
  }

  /**
   * Returns whether the epoch that was decided instead only changed features or links. Such an epoch is not a competing change, so the
   * caller retries the request.
   */
  #isOvertakenByAmendment({ membership }: KnownEpoch): boolean {
    const now = this.ports.keeper.known?.membership;
    return now?.epoch === membership.epoch + 1 && now.next === null;
  }

  #checkChange(): void {
    const { keeper, random, self, isDown } = this.ports;
    const { known } = keeper;
    if (known === null || this.#isFinishing || !allMembers(known.membership).some(({ node }) => node === self)) return;
    if (keeper.vote.accepted !== null || known.membership.next !== null) this.ports.clock.activity?.note();
    if (this.#isVoteStale()) return this.#finish(known, null);
    if (this.#progress() === null) return;
    const firstUp = allMembers(known.membership).find(({ node }) => node === self || !isDown(node));
    const mayFinish = firstUp?.node === self || random.fraction() < TAKEOVER_PROBABILITY;
    if (mayFinish || ++this.#checkCount % CHECKS_PER_STATUS === 0) this.#askProgress(known, mayFinish);
  }

  #isVoteStale(): boolean {
    const { keeper, clock, random } = this.ports;
    if (keeper.vote.accepted === null) this.#acceptedAtMs = null;
    else this.#acceptedAtMs ??= clock.monotonicMs();
    if (this.#acceptedAtMs === null || clock.monotonicMs() - this.#acceptedAtMs < STALE_VOTE_MS) return false;
    return random.fraction() < 0.3; // so that not all members try at once
  }

  /** @param mayFinish whether to complete the change if every node has synced its rows */
  #askProgress(known: KnownEpoch, mayFinish: boolean): void {
    const { self, ask, gaining, syncProgress, keeper, clock } = this.ports;
    const left = new Set(gaining());
    const finish = (): void => {
      if (mayFinish) this.#finish(known, encodeMembership(endChange(known.membership, 'done', clock.wallMs())));
    };
    const heard = (node: NodeId, epoch: number, { slotsLeft: slots, rowsPulled }: SyncProgress): void => {
      if (keeper.known !== known || this.#isFinishing || epoch !== known.membership.epoch) return;
      this.#progress()?.report(node, slots, rowsPulled, clock.monotonicMs());
      if (slots > 0) return;
      left.delete(node);
      if (left.size === 0) finish();
    };
    if (left.size === 0) return finish();
    for (const node of [...left]) {
      if (node === self) heard(node, known.membership.epoch, syncProgress());
      else {
        ask(node, { kind: 'progress' }, ASK_TIMEOUT_MS, (reply) => {
          if (reply?.kind === 'progress') heard(node, reply.epoch, reply);
        });
      }
    }
  }

  /** Returns the progress of the current change, or null if the epoch is not joint. */
  #progress(): ChangeProgress | null {
    const {
      keeper: { known },
      gaining,
      clock,
    } = this.ports;
    if (known === null || known.membership.next === null) return null;
    if (this.#tracked?.known !== known) {
      this.#tracked = {
        known,
        progress: new ChangeProgress(known.membership.history.at(-1)!.what, gaining(), clock.monotonicMs()),
      };
    }
    return this.#tracked.progress;
  }

  /** @param value the next epoch; null to complete another member's proposal */
  #finish(known: KnownEpoch, value: Uint8Array | null): void {
    this.#isFinishing = true;
    this.ports.agreement.decide(known, value, FINISH_TIMEOUT_MS, () => {
      this.#isFinishing = false;
      this.#acceptedAtMs = null;
    });
  }

  /**
   * Returns an error message if peers are configured to reach the member at a different address. This happens when a new node
   * reuses the name of an initial member.
   */
  #misplacement(member: RingMember): string | null {
    const { host, port } = this.ports.located(member);
    if (host === member.host && port === member.port) return null;
    return `the other nodes are configured to reach ${member.node} at ${host}:${port}, not at ${member.host}:${member.port}: use the configured address, or another name`;
  }

  /** @param settle receives the reason why a node could not enter the joint epoch, or null if all can */
  #checkNodes(
    known: KnownEpoch,
    joint: Membership,
    newcomers: readonly RingMember[],
    excused: ReadonlySet<NodeId>,
    settle: (problem: ChangeRejection | null) => void,
  ): void {
    const hasWorkers = ({ features }: Membership): boolean => features?.includes(WORKERS_FEATURE) === true;
    if (hasWorkers(joint) === hasWorkers(known.membership)) return this.checkNewcomers(newcomers, settle);
    this.ports.findLacking(WORKERS_FEATURE, (unconfirmed) => {
      const lacking = unconfirmed.filter((node) => !(excused.has(node) && this.ports.isDown(node)));
      if (lacking.length === 0) return this.checkNewcomers(newcomers, settle);
      const reason = `every node must be up and run a release with workers; waiting for ${lacking.join(', ')}`;
      settle(rejected('feature-unavailable', reason));
    });
  }

  /** @param settle receives the reason why one of the nodes cannot join, or null if all can */
  checkNewcomers([member, ...rest]: readonly RingMember[], settle: (problem: ChangeRejection | null) => void): void {
    const { known } = this.ports.keeper;
    if (member === undefined || known === null) return settle(null);
    const disconnect = this.ports.connectTo(member);
    const stop = checkNewcomer(this.ports, known, member, (problem) => {
      this.#newcomerChecks.delete(stop);
      disconnect();
      if (problem === null) this.checkNewcomers(rest, settle);
      else settle(problem);
    });
    this.#newcomerChecks.add(stop);
  }

  #updateStragglers(known: KnownEpoch, excused: ReadonlySet<NodeId>, done: () => void): void {
    const { gossip, ask } = this.ports;
    const unsure = allMembers(known.membership).filter(({ node }) => !excused.has(node) && !gossip.adopted.has(node));
    let waiting = unsure.length;
    if (waiting === 0) return done();
    for (const { node } of unsure) {
      ask(node, { kind: 'learn', membership: known.bytes }, ASK_TIMEOUT_MS, (reply) => {
        if (reply?.kind === 'learnt') gossip.markAdopted(node, reply.epoch);
        if (--waiting === 0) done();
      });
    }
  }
}

const includes = (members: readonly RingMember[], { node }: RingMember): boolean =>
  members.some((member) => member.node === node);

function answerOf(decision: Decision, wanted: Membership): ChangeAnswer {
  if (decision.kind === 'nothing') return rejected('superseded', 'nothing was proposed');
  if (decision.kind === 'failed') return rejected(decision.reasonCode, decision.reason);
  const { membership } = decision.known;
  // The requested change may already be complete, and other changes may have followed it, so look for it in the history.
  const entry = wanted.history.at(-1)!;
  const isOurs = membership.history.some(
    ({ epoch, by, what, beganAtMs }) =>
      epoch === entry.epoch && by === entry.by && what === entry.what && beganAtMs === entry.beganAtMs,
  );
  const isEnded =
    entry.outcome !== 'cancelled' ||
    membership.history.some(({ epoch, outcome }) => epoch === entry.epoch && outcome === 'cancelled');
  if (isOurs && isEnded) return { ok: true, membership };
  return rejected('superseded', `another change came first: ${membership.history.at(-1)?.what} (epoch ${membership.epoch})`);
}
