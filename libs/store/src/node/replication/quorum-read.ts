/**
 * Reads a row at a quorum, using the local state and the digests of as many other replicas as the level requires. The replicas
 * that count towards the quorum are the voters. If the digests match, all voters hold exactly the state that is returned.
 * Otherwise the voters are repaired first (read-repair.ts). The digest always covers the whole row, because a digest of one page
 * would miss removals elsewhere (row model, F3).
 *
 * The quorum counts actual responses, not the failure detector's opinion. A replica that fails or has no vote is replaced by the
 * next one. If a replica is slow, a hedged request goes to the next one. A silent replica counts as failed, but its vote is still
 * accepted if it arrives. Once the remaining replicas cannot form a quorum, the read fails without waiting for its deadline.
 *
 * A repair waits for the voters' disks, and a replica with a hung disk still responds to digest requests. A slow repair is
 * therefore abandoned in favour of replicas that have not voted yet.
 *
 * Two kinds of read have extra requirements. A read with a session must cover everything that the session has seen, at every
 * level (F19). If the voters hold less, more replicas are asked, up to all of them. A LINEARIZABLE read returns only a state that
 * all voters held at the same time (F15). A single write-back is enough for a register (Attiya, Bar-Noy, Dolev), but not for a
 * list: two readers could each see a change that the other does not, so their reads could not be ordered.
 *
 * Source: Skrzypczak, Schintke, Schütt, Linearizable state machine replication of state-based CRDTs without logs (PODC 2019).
 */
import type { Subscription } from 'rxjs';
import { assert, TriptychError, type CallContext, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel, TokenBucket } from '@app/time';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { escalatedVotes } from '../../core/quorum/consistency-level.js';
import { ReadQuorum } from '../../core/quorum/read-quorum.js';
import { NOBODY } from '../../core/quorum/vote-count.js';
import { sameBytes, type RowHeader } from '../../core/row/row-header.js';
import type { RowPlacement } from '../membership/cluster-view.js';
import type { FailureDetector } from '../membership/failure-detector.js';
import type { RowPeerPorts } from '../ask-peer.js';
import { ReadRepair, type RepairPeer } from '../repair/read-repair.js';
import { notSynced } from '../rows/row-records.js';

import { asStoreError } from '../store-error.js';
import { watchSilence, type SilenceWatchPorts } from './silence-watch.js';

export interface QuorumReadPorts extends SilenceWatchPorts, RowPeerPorts {
  readonly hasVote: (key: RowKey) => boolean;
  readonly self: NodeId;
  readonly hedgeDelayMs: (node: NodeId) => number;
  readonly hedgeBudget: TokenBucket;
  readonly detector: SilenceWatchPorts['detector'] & Pick<FailureDetector, 'isSurelyDown'>;
}

export interface ReadDemand {
  /** Votes required from each replica set, including this node's vote. */
  readonly votes: number;
  readonly copies: number;
  readonly seen: CausalContext;
  /** Whether a state may lack the part of the session that `seen` does not list. */
  readonly lacksAbridged?: ((context: CausalContext) => boolean) | undefined;
  readonly isLinearizable: boolean;
}

export interface QuorumAnswer<T> {
  readonly value: T;
  readonly row: RowHeader;
  readonly votes: number;
  /** Set if a quorum is known to have the state, although fewer replicas have voted. */
  readonly isOnQuorum?: boolean;
  /** The largest number of distinct states found among the voters in any one comparison. */
  readonly versions: number;
  /** True if all replicas voted and together they still hold less than the session has seen. */
  readonly isSessionAhead: boolean;
  readonly replicas: readonly NodeId[];
  readonly repaired: boolean;
  readonly hedged: boolean;
}

type Settled<T> = { readonly answer: QuorumAnswer<T> } | { readonly error: TriptychError };

interface LocalState<T> {
  readonly value: T;
  readonly row: RowHeader;
}

/**
 * A LINEARIZABLE read reserves this fraction of its remaining time, so that it can report the reason for a failure before the
 * caller times out.
 */
const REPORTING_SHARE = 0.05;
/** How long a read's first repair may take before other replicas are tried. Doubles with each further repair. */
const REPAIR_PATIENCE_MS = 100;

export class QuorumRead<T> {
  #quorum!: ReadQuorum;
  #others: readonly NodeId[];
  readonly #asked = new Map<NodeId, Subscription>();
  readonly #digests = new Map<NodeId, Uint8Array>();
  readonly #timers: Cancel[] = [];
  #repair: ReadRepair<LocalState<T>> | null = null;
  #repairPatienceMs = REPAIR_PATIENCE_MS;
  #voters: readonly NodeId[] = [];
  #digest!: Uint8Array;
  #local!: LocalState<T>;
  #votes: number;
  #versions = 1;
  #isSessionAhead = false;
  #isContended = false;
  #isDone = false;
  #repaired = false;
  #hedged = false;

  /** @param placement the replicas of the row, which are asked in the order of `placement.others` */
  constructor(
    private readonly ports: QuorumReadPorts,
    private readonly key: RowKey,
    private readonly placement: RowPlacement,
    private readonly demand: ReadDemand,
    private readonly context: CallContext,
    private readonly readValue: () => T,
    private readonly settle: (settled: Settled<T>) => void,
  ) {
    this.#others = placement.others;
    this.#votes = demand.votes;
  }

  start(): void {
    const untilDeadlineMs = this.context.deadlineMs - this.ports.clock.monotonicMs();
    const leftMs = this.demand.isLinearizable ? untilDeadlineMs * (1 - REPORTING_SHARE) : untilDeadlineMs;
    this.#timers.push(this.ports.clock.after(leftMs, () => this.#end({ error: this.#timedOut() })));
    if (this.#votes > 1) this.ports.hedgeBudget.earn();
    this.#begin();
    if (!this.#isDone)
      this.#timers.push(
        watchSilence(
          this.ports,
          this.placement.others,
          () => this.#others,
          (node) => this.#fellSilent(node),
        ),
      );
  }

  cancel(): void {
    this.#isDone = true;
    this.#repair?.cancel();
    for (const subscription of this.#asked.values()) subscription.unsubscribe();
    if (this.#asked.size > 0) this.#asked.clear();
    // The hedge is due first. If the silence check were still pending, the clock would set its timer for that check.
    while (this.#timers.length > 0) this.#timers.pop()!();
  }

  /** Starts a round by capturing the local state, against which all other votes are compared. */
  #begin(): void {
    assert(this.#repair === null, 'a round of a read does not begin during a repair');
    try {
      const row = this.ports.rows.header(this.key);
      if (row.isDamaged) throw this.ports.rows.unusable(this.key);
      if (!this.ports.hasVote(this.key)) throw notSynced(this.key);
      this.#digest = this.ports.rows.digest(this.key);
      this.#local = { value: this.readValue(), row };
    } catch (error) {
      return this.#end({ error: asStoreError(error) });
    }
    const { self, detector } = this.ports;
    if (this.#digests.size > 0) this.#digests.clear();
    // If one vote is enough, the local vote satisfies every replica set.
    const sets = this.#votes === 1 ? [[self]] : this.placement.sets;
    const down = this.#others.filter((node) => detector.isSurelyDown(node));
    this.#quorum = new ReadQuorum([self, ...this.#others], this.#votes, down.length === 0 ? NOBODY : new Set(down), sets);
    this.#quorum.answer(self, 'value');
    this.#judge();
  }

  #judge(): void {
    if (this.#isDone || this.#repair !== null) return;
    if (this.#quorum.outcome === 'satisfied') return this.#compare();
    if (this.#quorum.outcome === 'unreachable') return this.#end({ error: this.#unavailable() });
    for (const node of this.#quorum.toAsk()) this.#ask(node);
  }

  #ask(node: NodeId): void {
    assert(node !== this.ports.self, 'a coordinator does not vote a second time as its own peer');
    if (this.#asked.has(node)) return;
    const subscription = this.ports.ask(node, this.key, { kind: 'digest' }, this.context, (reply) => {
      this.#asked.delete(node);
      if (reply?.kind !== 'digest') this.#quorum.answer(node, 'failed');
      else if (!reply.vote) this.#quorum.answer(node, 'no-vote');
      else {
        this.#digests.set(node, reply.digest);
        this.#quorum.answer(node, 'value');
      }
      this.#judge();
    });
    this.#asked.set(node, subscription);
    this.#timers.push(
      this.ports.clock.after(this.ports.hedgeDelayMs(node), () => {
        if (this.#isDone || this.#repair !== null || !this.#asked.has(node)) return;
        if (!this.ports.hedgeBudget.available) return;
        const next = this.#quorum.hedge();
        if (next === undefined) return;
        this.ports.hedgeBudget.spend();
        this.#hedged = true;
        this.#ask(next);
      }),
    );
  }

  #fellSilent(node: NodeId): void {
    if (this.#isDone) return;
    if (this.#repair !== null) {
      if (this.#voters.includes(node)) this.#restartWithout(node);
    } else if (this.#asked.has(node)) {
      this.#quorum.answer(node, 'failed');
      this.#judge();
    }
  }

  #compare(): void {
    assert(this.#repair === null, 'a read runs one repair at a time');
    const voters = [...this.#digests.keys()];
    const differs = (node: NodeId): boolean => !sameBytes(this.#digests.get(node)!, this.#digest);
    if (!voters.some(differs)) return this.#conclude(voters, this.#local);
    const digests = [this.#digest, ...this.#digests.values()].map((digest) => Buffer.from(digest).toString('latin1'));
    this.#versions = Math.max(this.#versions, new Set(digests).size);
    this.#repaired = true;
    const { rows, ask, clock } = this.ports;
    const peers: RepairPeer[] = voters.map((node) => ({ node, knowledge: differs(node) ? null : this.#local.row }));
    this.#voters = voters;
    const readValue = (): LocalState<T> => ({ value: this.readValue(), row: rows.header(this.key) });
    const repair = new ReadRepair(rows, ask, this.key, peers, this.context, readValue, (outcome) => {
      this.#repair = null;
      if (outcome.kind === 'repaired') {
        if (this.demand.isLinearizable && !outcome.isEqual) {
          this.#isContended = true;
          return this.#begin();
        }
        return this.#conclude(voters, outcome.value);
      }
      if (outcome.kind === 'failed') return this.#end({ error: outcome.error });
      this.#restartWithout(outcome.node);
    });
    this.#repair = repair;
    this.#timers.push(clock.after(this.#repairPatienceMs, () => this.#repair === repair && this.#askOthers()));
    this.#repairPatienceMs *= 2;
    repair.start();
  }

  /** Restarts the read, asking the replicas that have not voted first. The current voters remain as a fallback. */
  #askOthers(): void {
    const others = this.#others.filter((node) => !this.#voters.includes(node) && !this.ports.detector.isSurelyDown(node));
    if (others.length === 0) return;
    this.#hedged = true;
    this.#restartWith([...new Set([...others, ...this.#others])]);
  }

  #restartWithout(lost: NodeId): void {
    this.#restartWith(this.#others.filter((node) => node !== lost));
  }

  /** Discards the repair and the votes, which were compared with an older local state. */
  #restartWith(others: readonly NodeId[]): void {
    const repair = this.#repair;
    this.#repair = null;
    repair?.cancel();
    this.#others = others;
    this.#begin();
  }

  #conclude(voters: readonly NodeId[], { value, row }: LocalState<T>): void {
    const isSessionAhead = !row.context.covers(this.demand.seen) || this.demand.lacksAbridged?.(row.context) === true;
    const votes = isSessionAhead ? escalatedVotes(this.#votes, this.demand.copies) : null;
    if (votes !== null) {
      assert(votes > this.#votes, 'a read that misses its session asks more replicas (F19)');
      this.#isSessionAhead = true;
      this.#votes = votes;
      return this.#begin();
    }
    const replicas = [this.ports.self, ...voters];
    assert(replicas.length >= this.#votes, 'a read responds only with enough votes');
    assert(!row.isDamaged, 'a read does not show a damaged row (F8)');
    this.#end({
      answer: {
        value,
        row,
        replicas,
        votes: this.#votes,
        versions: this.#versions,
        isSessionAhead,
        repaired: this.#repaired,
        hedged: this.#hedged,
      },
    });
  }

  #end(settled: Settled<T>): void {
    if (this.#isDone) return;
    this.cancel();
    this.settle(settled);
  }

  #unavailable(): TriptychError {
    const [needed, { alive }] = [this.#votes, this.#quorum];
    if (this.#isSessionAhead)
      return new TriptychError(
        'STORE_SESSION_AHEAD',
        `the session has seen writes that the reachable replicas lack (${needed} replicas required, ${alive} available)`,
        { needed, alive },
      );
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', `not enough replicas (${needed} required, ${alive} available)`, {
      needed,
      alive,
    });
  }

  #timedOut(): TriptychError {
    const [required, answered] = [this.#votes, this.#quorum.votes];
    if (this.#isSessionAhead) return this.#unavailable();
    if (this.#isContended) {
      return new TriptychError(
        'STORE_LINEARIZE_TIMEOUT',
        `${answered} replicas responded but did not converge before the deadline`,
        { required, answered },
      );
    }
    return new TriptychError('STORE_READ_TIMEOUT', `the read timed out (${required} replicas required, ${answered} responded)`, {
      required,
      answered,
    });
  }
}
