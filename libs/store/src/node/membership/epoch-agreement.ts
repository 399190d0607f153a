/**
 * Decides the next epoch by single-decree Paxos among the members of the current epoch (epoch-vote.ts). The proposer adopts the
 * decision and sends it to all members. A member that misses this message learns of the decision through gossip.
 *
 * A proposer that gives up leaves nothing locked, because the next proposer completes the unfinished decision. If a member has
 * accepted a value but hears of no decision, it becomes the next proposer itself.
 */
import type { Subscription } from 'rxjs';
import { assert, type NodeId } from '@app/contracts';
import { backoffMs, type Cancel, type Clock, type Random } from '@app/time';
import { Proposal, type Ballot, type VoteAnswer } from '../../core/membership/epoch-vote.js';
import { electorates, allMembers } from '../../core/membership/membership.js';
import type { MemberReply, MemberRequestBody } from '../../ports/transport.js';
import { knownFrom, type EpochKeeper, type KnownEpoch } from './epoch-keeper.js';

/** Timeout of one attempt. A node that has lost its votes relies on this bound to know when earlier attempts have ended. */
export const ATTEMPT_MS = 1_000;

/**
 * Sends one membership request. If it fails, `settle` receives null and the error. `settle` is not called after unsubscribing.
 */
export type AskMember = (
  to: NodeId,
  body: MemberRequestBody,
  timeoutMs: number,
  settle: (reply: MemberReply | null, error?: Error) => void,
) => Subscription;

export interface EpochAgreementPorts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly keeper: EpochKeeper;
  readonly ask: AskMember;
  readonly onAdoptedBy: (node: NodeId, epoch: number) => void;
}

export type Decision =
  /** The next epoch was decided. Its value may come from another proposer. */
  | { readonly kind: 'decided'; readonly known: KnownEpoch }
  | { readonly kind: 'nothing' }
  /** No majority responded. The value may still be decided later. */
  | { readonly kind: 'failed'; readonly reasonCode: 'no-majority' | 'not-stored'; readonly reason: string };

export class EpochAgreement {
  readonly #attempts = new Set<Attempt>();

  constructor(private readonly ports: EpochAgreementPorts) {}

  /**
   * @param follows the current epoch
   * @param value the proposal; null to only complete another proposer's decision
   * @param timeoutMs how long to keep trying; the value may still be decided afterwards
   */
  decide(follows: KnownEpoch, value: Uint8Array | null, timeoutMs: number, settle: (decision: Decision) => void): void {
    const attempt = new Attempt(this.ports, follows, value, timeoutMs, (decision) => {
      this.#attempts.delete(attempt);
      if (decision.kind === 'decided') this.#announce(follows, decision.known);
      settle(decision);
    });
    this.#attempts.add(attempt);
    attempt.start();
  }

  stop(): void {
    for (const attempt of this.#attempts) attempt.stop();
    this.#attempts.clear();
  }

  #announce(follows: KnownEpoch, { membership, bytes }: KnownEpoch): void {
    const { self, ask, onAdoptedBy } = this.ports;
    const all = new Set([...allMembers(follows.membership), ...allMembers(membership)].map(({ node }) => node));
    for (const node of all) {
      if (node === self) continue;
      ask(node, { kind: 'learn', membership: bytes }, ATTEMPT_MS, (reply) => {
        if (reply?.kind === 'learnt') onAdoptedBy(node, reply.epoch);
      });
    }
  }
}

const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 800;

class Attempt {
  /** Null between attempts, so that late responses to an earlier attempt are ignored. */
  #proposal: Proposal | null = null;
  #phase: 'promise' | 'accept' = 'promise';
  #round = 0;
  #tries = 0;
  readonly #endMs: number;
  readonly #calls = new Set<Subscription>();
  #cancelTimer: Cancel = () => {};
  #isDone = false;
  readonly #refusals = new Map<NodeId, string>();

  constructor(
    private readonly ports: EpochAgreementPorts,
    /** The current epoch. Replaced if this node switches to another bootstrap epoch (preferred-founding.ts). */
    private follows: KnownEpoch,
    private readonly value: Uint8Array | null,
    timeoutMs: number,
    private readonly settle: (decision: Decision) => void,
  ) {
    this.#endMs = ports.clock.monotonicMs() + timeoutMs;
  }

  start(): void {
    const { keeper, random } = this.ports;
    if (keeper.epoch > this.follows.membership.epoch) return this.#end({ kind: 'decided', known: keeper.known! });
    this.follows = keeper.known!;
    this.#tries++;
    this.#phase = 'promise';
    const ballot: Ballot = {
      round: Math.max(this.#round, keeper.vote.promised?.round ?? 0) + 1,
      attempt: Buffer.from(random.bytes(8)).toString('hex'),
    };
    this.#round = ballot.round;
    const { membership } = this.follows;
    const worker = allMembers(membership).find(({ node, workerOf }) => node === this.ports.self && workerOf !== undefined);
    const proposal = new Proposal(ballot, electorates(membership), this.value, worker?.node);
    this.#proposal = proposal;
    this.#schedule(ATTEMPT_MS, () => this.#retry());
    for (const node of proposal.voters) this.#ask(proposal, node);
  }

  stop(): void {
    this.#isDone = true;
    this.#dropAttempt();
  }

  #ask(proposal: Proposal, node: NodeId): void {
    if (proposal !== this.#proposal) return;
    const { self, keeper, ask } = this.ports;
    const phase = this.#phase;
    const { membership, hash } = this.follows;
    const follows = { epoch: membership.epoch, hash };
    const isCurrent = (): boolean => !this.#isDone && proposal === this.#proposal && phase === this.#phase;
    const value = phase === 'accept' ? proposal.choice! : null;
    assert(phase === 'promise' || value !== null, 'the second phase proposes a value');
    if (node === self) {
      const answer = (vote: VoteAnswer): void => {
        if (isCurrent()) this.#countVote(proposal, node, vote);
      };
      if (value === null) keeper.promise(follows, proposal.ballot, answer);
      else keeper.accept(follows, proposal.ballot, value, answer);
      return;
    }
    const body: MemberRequestBody =
      value === null
        ? { kind: 'promise', follows, ballot: proposal.ballot }
        : { kind: 'accept', follows, ballot: proposal.ballot, value };
    const call = ask(node, body, ATTEMPT_MS, (reply) => {
      this.#calls.delete(call);
      if (!isCurrent()) return;
      if (reply?.kind !== 'vote') return this.#refused(proposal, node, 'did not respond');
      if (reply.membership !== null) return this.#overtaken(reply.membership);
      if (reply.vote.kind === 'elsewhere' && reply.epoch < follows.epoch) return this.#sendEpoch(proposal, node, isCurrent);
      this.#countVote(proposal, node, reply.vote);
    });
    this.#calls.add(call);
  }

  #sendEpoch(proposal: Proposal, node: NodeId, isCurrent: () => boolean): void {
    const call = this.ports.ask(node, { kind: 'learn', membership: this.follows.bytes }, ATTEMPT_MS, (reply) => {
      this.#calls.delete(call);
      if (!isCurrent()) return;
      if (reply?.kind === 'learnt' && reply.epoch >= this.follows.membership.epoch) this.#ask(proposal, node);
      else this.#refused(proposal, node, 'is behind');
    });
    this.#calls.add(call);
  }

  #countVote(proposal: Proposal, node: NodeId, answer: VoteAnswer): void {
    assert(proposal === this.#proposal && !this.#isDone, 'a vote counts only for the ballot that it was cast for');
    if (answer.kind === 'refused') this.#round = Math.max(this.#round, answer.promised?.round ?? 0);
    // A proposer must accept its own value before it asks others to. epoch-keeper.ts relies on this.
    if (node === this.ports.self && this.#phase === 'accept' && (answer.kind === 'refused' || answer.kind === 'elsewhere'))
      return this.#retry();
    if (answer.kind !== 'granted') return this.#refused(proposal, node, REFUSALS[answer.kind]);
    this.#refusals.delete(node);
    if (this.#phase === 'promise') {
      if (proposal.promised(node, answer.vote.accepted) !== 'majority') return;
      if (proposal.choice === null) return this.#end({ kind: 'nothing' });
      this.#phase = 'accept';
      for (const voter of proposal.voters) this.#ask(proposal, voter);
    } else if (proposal.accepted(node) === 'majority') this.#decided(proposal.choice!);
  }

  #refused(proposal: Proposal, node: NodeId, why: string): void {
    this.#refusals.set(node, why);
    if (proposal.refused(node) === 'lost') this.#retry();
  }

  #decided(value: Uint8Array): void {
    assert(this.#phase === 'accept', 'a value is decided only in the second phase');
    this.#dropAttempt();
    this.ports.keeper.adopt(value, (error) => {
      if (error === undefined) this.#end({ kind: 'decided', known: knownFrom(value) });
      else
        this.#end({
          kind: 'failed',
          reasonCode: 'not-stored',
          reason: `the change was decided, but this node could not store it: ${error.message}`,
        });
    });
  }

  #overtaken(bytes: Uint8Array): void {
    this.#dropAttempt();
    const { keeper } = this.ports;
    keeper.adopt(bytes, (error) => {
      if (error === undefined) this.#end({ kind: 'decided', known: keeper.known! });
      else this.#end({ kind: 'failed', reasonCode: 'not-stored', reason: error.message });
    });
  }

  /** Retries with jittered exponential backoff, so that two proposers do not keep colliding. */
  #retry(): void {
    this.#dropAttempt();
    const { clock, random } = this.ports;
    const pauseMs = backoffMs(this.#tries, RETRY_MIN_MS, RETRY_MAX_MS, random.fraction());
    if (clock.monotonicMs() + pauseMs >= this.#endMs)
      return this.#end({ kind: 'failed', reasonCode: 'no-majority', reason: this.#failureReason() });
    this.#schedule(pauseMs, () => this.start());
  }

  #failureReason(): string {
    const whys = [...this.#refusals].map(([node, why]) => `${node} ${why}`);
    return `no majority of the members agreed in time${whys.length === 0 ? '' : `: ${whys.join(', ')}`}`;
  }

  #schedule(delayMs: number, task: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.ports.clock.after(delayMs, task);
  }

  #dropAttempt(): void {
    this.#cancelTimer();
    for (const call of this.#calls) call.unsubscribe();
    this.#calls.clear();
    this.#proposal = null;
  }

  #end(decision: Decision): void {
    if (this.#isDone) return;
    this.stop();
    this.settle(decision);
  }
}

const REFUSALS = {
  refused: 'promised another proposer',
  elsewhere: 'has a different membership for this epoch',
  abstains: 'may have forgotten its vote',
} as const;
