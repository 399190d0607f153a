/**
 * This node's part as a proposer: decides a decree by Paxos among the row's replicas, with the logic of epoch-vote.ts (F50).
 *
 * Nearly every contender loses to a proposer that is about to succeed. A contender therefore waits for the decree to reach its row,
 * and tries a higher ballot only after a random pause.
 */
import { concatMap, defer, merge, Observable, of, take } from 'rxjs';
import { type CallContext, LONGEST_WRITE_MS, type NodeId, type RowKey, TriptychError } from '@app/contracts';
import { backoffMs, type Random } from '@app/time';
import type { Dot } from '../../core/causality/dot.js';
import { type Ballot, Proposal, type VoteAnswer } from '../../core/membership/epoch-vote.js';
import { hasSeen } from '../../core/row/causal-map.js';
import type { DecreeRequestBody } from '../../ports/transport.js';
import type { RowPeerPorts } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { watchSilence, type SilenceWatchPorts } from '../replication/silence-watch.js';
import { rowId } from '../rows/row-records.js';
import { failureOf } from '../store-error.js';
import type { DecreeVotes } from './decree-votes.js';

export interface DecreeAgreementPorts extends RowPeerPorts, SilenceWatchPorts {
  readonly self: NodeId;
  readonly view: Pick<ClusterView, 'placementOf'>;
  readonly random: Random;
  readonly votes: Pick<DecreeVotes, 'cast' | 'voteIn'>;
  /** Reads the row at a quorum, which repairs it. */
  readonly repair: (key: RowKey, context: CallContext) => Observable<unknown>;
}

export interface DecreeBid {
  readonly key: RowKey;
  readonly decree: Dot;
  /** Returns the delta to propose if no replica has accepted one. */
  readonly delta: () => Uint8Array;
  /** Whether to pause first if another proposer has begun. */
  readonly yields: boolean;
}

type BallotEnd =
  | { readonly kind: 'chosen'; readonly delta: Uint8Array }
  /** The next ballot needs a higher round than this one. */
  | { readonly kind: 'preempted'; readonly round: number }
  /** Too few replicas have voted, and one of them already has the decree. */
  | { readonly kind: 'behind' };

/** About the time that a decree takes on a fast disk, and on a slow one. */
const PAUSE = { firstMs: 30, longestMs: 200 };

export class DecreeAgreement {
  /** The proposers of each row, which wait for it to change. Public, so that other writes can check its size without a call. */
  readonly proposers = new Map<string, Set<() => void>>();

  constructor(private readonly ports: DecreeAgreementPorts) {}

  /**
   * Emits the chosen delta, which the caller must commit, or null once this replica's row has the decree. Fails if no quorum votes
   * before the deadline. After a failure or unsubscribing, the acceptors finish the decree (F54).
   */
  decide(bid: DecreeBid, context: CallContext): Observable<Uint8Array | null> {
    const { clock, random, votes, repair } = this.ports;
    const { key, decree } = bid;
    const pause = (failures: number): Observable<void> =>
      this.#after(backoffMs(failures, PAUSE.firstMs, PAUSE.longestMs, random.fraction()));
    const attempt = (failures: number, seenRound: number): Observable<Uint8Array> =>
      defer(() => {
        const round = Math.max(seenRound, votes.voteIn(key, decree).promised?.round ?? 0) + 1;
        return this.#runBallot(bid, { round, attempt: Buffer.from(random.bytes(8)).toString('hex') }, context);
      }).pipe(
        concatMap((end) => {
          if (end.kind === 'chosen') return of(end.delta);
          const ready$ = end.kind === 'behind' ? repair(key, context) : of(null);
          return ready$.pipe(
            concatMap(() => pause(failures + 1)),
            concatMap(() => attempt(failures + 1, end.kind === 'preempted' ? end.round : seenRound)),
          );
        }),
      );
    return defer(() => {
      const isContended = bid.yields && votes.voteIn(key, decree).promised !== null;
      // A replica that has lost its votes waits for this long, so no ballot may last longer (F9).
      const late$ = this.#after(Math.min(context.deadlineMs - clock.monotonicMs(), LONGEST_WRITE_MS)).pipe(
        concatMap((): never => {
          throw undecided('STORE_WRITE_TIMEOUT');
        }),
      );
      return merge(
        this.#arrival(key, decree),
        late$,
        isContended ? pause(1).pipe(concatMap(() => attempt(1, 0))) : attempt(0, 0),
      );
    }).pipe(take(1));
  }

  rowChanged(key: RowKey): void {
    for (const wake of this.proposers.get(rowId(key)) ?? []) wake();
  }

  /** Emits once this replica's durable row has the decree. */
  #arrival(key: RowKey, decree: Dot): Observable<null> {
    return new Observable((subscriber) => {
      const { rows, clock } = this.ports;
      const id = rowId(key);
      const look = (): void => {
        const failure = failureOf(() => hasSeen(rows.header(key), decree) && subscriber.next(null));
        if (failure !== undefined) subscriber.error(failure);
      };
      // Other rows of the same disk sync may not show their changes yet (F21).
      const wake = (): void => subscriber.add(clock.after(0, look));
      const proposers = this.proposers.get(id) ?? new Set();
      this.proposers.set(id, proposers.add(wake));
      subscriber.add(() => proposers.delete(wake) && proposers.size === 0 && this.proposers.delete(id));
      look();
    });
  }

  #runBallot({ key, decree, delta }: DecreeBid, ballot: Ballot, context: CallContext): Observable<BallotEnd> {
    return new Observable((subscriber) => {
      const { self, view, clock, ask, votes } = this.ports;
      const placement = view.placementOf(key);
      if (placement === null) throw undecided('STORE_WRITE_UNCERTAIN');
      const proposal = new Proposal(ballot, placement.sets, null);
      const awaited = new Set<NodeId>();
      let phase: DecreeRequestBody;
      let isBehind = false;
      const end = (how: BallotEnd): void => {
        subscriber.next(how);
        subscriber.complete();
      };
      const begin = (request: DecreeRequestBody): void => {
        if (clock.monotonicMs() >= context.deadlineMs) return subscriber.error(undecided('STORE_WRITE_TIMEOUT'));
        phase = request;
        for (const node of placement.others) {
          awaited.add(node);
          // A replica that is not needed for the majority still votes, so that it can finish the decree.
          ask(node, key, request, context, (reply) => heard(request, node, reply?.kind === 'voted' ? reply.answer : ABSTAINS));
        }
        votes.cast(key, request, (answer) => heard(request, self, answer));
      };
      const count = (node: NodeId, answer: VoteAnswer): void => {
        // The votes of different epochs must not add up (F18).
        if (view.placementOf(key)?.epoch !== placement.epoch) return end({ kind: 'preempted', round: ballot.round });
        if (answer.kind === 'refused') return end({ kind: 'preempted', round: answer.promised?.round ?? 0 });
        if (answer.kind !== 'granted') {
          isBehind ||= answer.kind === 'elsewhere';
          if (proposal.refused(node) !== 'lost') return;
          return isBehind ? end({ kind: 'behind' }) : subscriber.error(undecided('STORE_WRITE_UNCERTAIN'));
        }
        if (phase.value !== undefined) {
          if (proposal.accepted(node) === 'majority') end({ kind: 'chosen', delta: phase.value });
        } else if (proposal.promised(node, answer.vote.accepted) === 'majority')
          begin({ ...phase, value: proposal.choice ?? delta() });
      };
      const heard = (request: DecreeRequestBody, node: NodeId, answer: VoteAnswer): void => {
        if (subscriber.closed || request !== phase) return;
        awaited.delete(node);
        const failure = failureOf(() => count(node, answer));
        if (failure !== undefined) subscriber.error(failure);
      };
      if (subscriber.closed) return;
      const onSilent = (node: NodeId): void => heard(phase, node, ABSTAINS);
      subscriber.add(watchSilence(this.ports, placement.others, () => [...awaited], onSilent));
      begin({ kind: 'decree', decree, ballot });
    });
  }

  #after(delayMs: number): Observable<void> {
    return new Observable((subscriber) =>
      this.ports.clock.after(Math.max(0, delayMs), () => {
        subscriber.next();
        subscriber.complete();
      }),
    );
  }
}

const ABSTAINS: VoteAnswer = { kind: 'abstains' };

const undecided = (code: 'STORE_WRITE_TIMEOUT' | 'STORE_WRITE_UNCERTAIN'): TriptychError =>
  new TriptychError(code, 'too few replicas have voted on the conditional write; it may still take effect');
