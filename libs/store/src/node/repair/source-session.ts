/** One attempt to read a batch of slots from one source. Applies the rate limit and tracks the source's vote. */
import { Subscription } from 'rxjs';
import type { NodeId, RowKey } from '@app/contracts';
import type { Cancel, RateLimit } from '@app/time';
import type { PeerReply, RowRequestBody, SlotsRequestBody, StreamRequestBody } from '../../ports/transport.js';
import { backgroundCall, type RowPeerPorts, type SendToPeer, type SettleReply } from '../ask-peer.js';
import type { DecreeVotes } from '../conditions/decree-votes.js';
import { failureOf } from '../store-error.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface SourceSessionPorts extends RowPeerPorts {
  readonly scheduler: Scheduler;
  readonly askSlots: SendToPeer<SlotsRequestBody | StreamRequestBody>;
  readonly takeVotes: DecreeVotes['take'];
}

/** Totals since the node started. */
export interface SyncCounts {
  /** Rows that were compared by digest. */
  rowsCompared: number;
  /** Rows for which a source had data that this node lacked. */
  rowsPulled: number;
  /** The part of `rowsPulled` that arrived as stored records. */
  rowsStreamed: number;
  /** The part of `rowsStreamed` that arrived in key order. @internal */
  rowsSorted: number;
  /** Bytes received, after decompression. */
  bytes: number;
}

const ANSWER_TIMEOUT_MS = 2_000;
/** The maximum wait before the rate limit is checked again, because the limit can be raised during a wait. */
const RATE_LOOK_MS = 1_000;

export class SourceSession {
  /** Whether the source had a vote in every response. */
  hasVoted = true;
  /** False if the source had itself lost data in these slots. */
  hasKept = true;
  /** Whether the source had lost its whole disk, so that it has not even an old copy of these slots. @internal */
  isEmptied = false;
  hasMetDamage = false;
  /** The rows that the source or this node cannot process. A complete session lacks only these. */
  readonly skipped: RowKey[] = [];
  readonly #calls = new Subscription();
  #cancelTimer: Cancel = () => {};

  /** @param settle called once, unless the session is stopped first; `isComplete` if all of the source's rows are durable here */
  constructor(
    private readonly ports: SourceSessionPorts,
    readonly source: NodeId,
    private readonly pace: RateLimit,
    readonly counts: SyncCounts,
    private readonly settle: (isComplete: boolean) => void,
  ) {}

  /** `onReply` receives null if the request fails. */
  askSlots(body: SlotsRequestBody | StreamRequestBody, onReply: (reply: PeerReply | null) => void): void {
    const settle: SettleReply = (reply) => {
      if (reply !== null && 'isKept' in reply && !reply.isKept) this.hasKept = false;
      if (reply !== null && 'isEmptied' in reply) this.isEmptied = true;
      if (reply === null || !('decreeVotes' in reply)) return this.#replied(reply, onReply);
      // The reply is handled in a later step, because the tree must not be read inside an engine callback.
      this.ports.takeVotes(reply.decreeVotes, (error) => this.after(0, () => this.#replied(error ? null : reply, onReply)));
    };
    this.#calls.add(this.ports.askSlots(this.source, body, this.#context(), settle));
  }

  askRow(key: RowKey, body: RowRequestBody, onReply: SettleReply): void {
    this.#calls.add(
      this.ports.ask(this.source, key, body, this.#context(), (reply, error) =>
        this.#replied(reply, () => onReply(reply, error)),
      ),
    );
  }

  received(byteCount: number): void {
    this.counts.bytes += byteCount;
    this.pace.spend(byteCount, this.ports.clock.monotonicMs());
  }

  /** Returns 0 if the rate limit allows the next request, and otherwise the time after which to check again. */
  get delayMs(): number {
    return Math.min(this.pace.waitMs(this.ports.clock.monotonicMs()), RATE_LOOK_MS);
  }

  /** Runs a step in a later event loop iteration. Replaces any step that is still waiting. */
  after(delayMs: number, step: () => void): void {
    this.#cancelTimer();
    if (!this.#calls.closed) this.#cancelTimer = this.ports.scheduler.after('rebuild', delayMs, () => this.attempt(step));
  }

  /** Runs a step of a copy in a later event loop iteration, after the steps that were queued before it. */
  queue(step: () => void): void {
    const cancel = this.ports.scheduler.after('copy', 0, () => {
      this.#calls.remove(cancel);
      this.attempt(step);
    });
    this.#calls.add(cancel);
  }

  /** Runs a step as soon as the scheduler allows, which may be at once. */
  inSlice(step: () => void): void {
    this.ports.scheduler.run('rebuild', () => this.attempt(step));
  }

  /** Runs a step unless the session has ended. Fails the session if a reply cannot be decoded or the table cannot be read. */
  attempt(step: () => void): void {
    if (!this.#calls.closed && failureOf(step) !== undefined) this.end(false);
  }

  end(isComplete: boolean): void {
    if (this.#calls.closed) return;
    this.stop();
    this.settle(isComplete);
  }

  /** Cancels the session without calling `settle`. Pending disk writes still complete. */
  stop(): void {
    this.#cancelTimer();
    this.#calls.unsubscribe();
  }

  #replied(reply: PeerReply | null, onReply: (reply: PeerReply | null) => void): void {
    if (reply !== null && 'vote' in reply && !reply.vote) this.hasVoted = false;
    this.attempt(() => onReply(reply));
  }

  #context(): ReturnType<typeof backgroundCall> {
    return backgroundCall(this.ports.clock, 'slot-sync', ANSWER_TIMEOUT_MS);
  }
}
