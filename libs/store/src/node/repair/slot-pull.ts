/**
 * One step of a slot sync: copies a batch of slots from one source at a time, page by page, until enough sources have been
 * durably merged. If the Merkle hashes of the slots match, a single message is enough. Otherwise the source lists its row
 * digests, and each differing row is pulled until nothing is missing. Nothing is pushed, because a node without a vote in these
 * slots cannot be a source.
 */
import type { Subscription } from 'rxjs';
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { decodeLeafRows } from '../../core/merkle/leaf-rows.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { coversKnowledge } from '../../core/row/causal-map.js';
import { decodeDifference, decodeKnowledge, encodeKnowledge } from '../../core/row/row-difference.js';
import { sameBytes } from '../../core/row/row-header.js';
import type { PeerReply, SlotsRequestBody } from '../../ports/transport.js';
import { backgroundCall, type RowPeerPorts, type SendToPeer } from '../ask-peer.js';
import type { Pace } from './pace.js';

export interface SlotPullPorts extends RowPeerPorts {
  readonly askSlots: SendToPeer<SlotsRequestBody>;
  /** Whether this node has the table. A peer that runs another release may have more tables. */
  readonly hasTable: (table: string) => boolean;
  /**
   * Returns the Merkle hash of all rows in the slots, or null if the tree is not ready or a row is damaged.
   * @param slots a mask over the ring, with 1 for each selected slot
   */
  readonly hashOver: (slots: Uint8Array) => Uint8Array | null;
}

export interface SlotBatch {
  readonly slots: readonly number[];
  readonly sources: readonly NodeId[];
  /** Number of voting sources required. A sync from all sources is also sufficient, even if some or all of them have no vote. */
  readonly needed: number;
  readonly question: Uint8Array;
}

/** Rows are pulled concurrently so that they can share a disk sync. */
const PULLS_AT_ONCE = 32;
const ANSWER_TIMEOUT_MS = 2_000;

export class SlotPull {
  readonly #calls = new Set<Subscription>();
  readonly #sources: NodeId[];
  #sourcesTaken = 0;
  #voters = 0;
  #source!: NodeId;
  #hasVoted = true;
  #hasKept = true;
  /** Sources that were read completely but had themselves lost data in these slots. */
  readonly amnesicSources: NodeId[] = [];
  #waiting: RowKey[] = [];
  #pulling = 0;
  #hasFailed = false;
  #hasMetDamage = false;
  #afterPage: () => void = () => {};
  #cancelTimer: Cancel = () => {};
  #isDone = false;

  constructor(
    private readonly ports: SlotPullPorts,
    private readonly batch: SlotBatch,
    private readonly pace: Pace,
    private readonly counts: { rowsCompared: number; rowsPulled: number; bytes: number },
    /** `damaged`: the step failed, possibly only because a source has a damaged row in these slots. */
    private readonly settle: (outcome: 'complete' | 'damaged' | 'failed') => void,
  ) {
    this.#sources = [...batch.sources];
  }

  start(): void {
    this.#nextSource();
  }

  /** Cancels the step without calling `settle`. Pending disk writes still complete. */
  stop(): void {
    this.#isDone = true;
    this.#cancelTimer();
    for (const call of this.#calls) call.unsubscribe();
  }

  #nextSource(): void {
    if (this.#voters >= this.batch.needed || this.#sourcesTaken === this.batch.sources.length) return this.#end(true);
    const source = this.#sources.shift();
    if (source === undefined) return this.#end(false);
    this.#source = source;
    this.#hasVoted = this.#hasKept = true;
    this.#hasFailed = false;
    this.#nextPage(null);
  }

  #nextPage(after: RowKey | null): void {
    const hash = after === null ? this.ports.hashOver(slotMap(this.batch.slots)) : null;
    const question: SlotsRequestBody = { kind: 'slots', slots: this.batch.question, after, ...(hash && { hash }) };
    const call = this.ports.askSlots(
      this.#source,
      question,
      backgroundCall(this.ports.clock, 'slot-sync', ANSWER_TIMEOUT_MS),
      (reply) => {
        this.#calls.delete(call);
        if (this.#isDone) return;
        if (reply?.kind !== 'slots') return this.#nextSource();
        this.#attempt(() => {
          this.#received(reply, reply.rows.length);
          if (!(reply.isKept ?? reply.vote)) this.#hasKept = false;
          const { rows: ours } = this.ports;
          const rows = decodeLeafRows(reply.rows);
          const last = rows.at(-1)?.key ?? null;
          this.counts.rowsCompared += rows.length;
          for (const { key, digest } of rows) {
            // If this node lacks a table, that table cannot be active yet, so the slot is complete without it.
            if (!this.ports.hasTable(key.table)) continue;
            // The row is damaged at the source, so the source does not count until it has rebuilt the row.
            if (digest === null) this.#hasFailed = this.#hasMetDamage = true;
            else if (ours.header(key).isDamaged || !sameBytes(digest, ours.digest(key))) this.#waiting.push(key);
          }
          this.#afterPage = () => {
            if (this.#hasFailed) this.#nextSource();
            else if (reply.more && last !== null) this.#nextPage(last);
            else this.#sourceTaken();
          };
          this.#pullSome();
        });
      },
    );
    this.#calls.add(call);
  }

  #sourceTaken(): void {
    this.#sourcesTaken++;
    if (this.#hasVoted) this.#voters++;
    if (!this.#hasKept) this.amnesicSources.push(this.#source);
    this.#nextSource();
  }

  #pullSome(): void {
    if (this.#isDone) return;
    this.#cancelTimer();
    while (this.#waiting.length > 0 && this.#pulling < PULLS_AT_ONCE) {
      const delayMs = this.pace.delayMs(this.ports.clock.monotonicMs());
      if (delayMs > 0) {
        this.#cancelTimer = this.ports.clock.after(delayMs, () => this.#pullSome());
        return;
      }
      this.#pulling++;
      this.#pull(this.#waiting.shift()!);
    }
    if (this.#pulling === 0) this.#afterPage();
  }

  #pull(key: RowKey): void {
    const { rows, ask } = this.ports;
    const call = ask(
      this.#source,
      key,
      { kind: 'pull', knowledge: encodeKnowledge(rows.header(key)) },
      backgroundCall(this.ports.clock, 'slot-sync', ANSWER_TIMEOUT_MS),
      (reply) => {
        this.#calls.delete(call);
        if (this.#isDone) return;
        if (reply?.kind !== 'pulled') return this.#pulled(false);
        this.#attempt(() => {
          this.#received(reply, reply.difference?.length ?? 0);
          if (reply.difference === null)
            return this.#pulled(reply.vote || coversKnowledge(rows.header(key), decodeKnowledge(reply.knowledge)));
          const difference = decodeDifference(reply.difference);
          rows.applyDifference(key, difference, (error) => {
            if (this.#isDone) return;
            if (error !== undefined) return this.#pulled(false);
            if (difference.kind === 'deltas' && difference.isPartial) return this.#pull(key);
            this.counts.rowsPulled++;
            this.#pulled(true);
          });
        });
      },
    );
    this.#calls.add(call);
  }

  #pulled(isTaken: boolean): void {
    if (!isTaken) this.#hasFailed = true;
    this.#pulling--;
    // Continue in a new event loop turn to avoid recursion, because the next pull may also end synchronously.
    if (this.#pulling === 0 || this.#waiting.length > 0) {
      this.#cancelTimer();
      this.#cancelTimer = this.ports.clock.after(0, () => this.#pullSome());
    }
  }

  #received(reply: Extract<PeerReply, { vote: boolean }>, byteCount: number): void {
    if (!reply.vote) this.#hasVoted = false;
    this.counts.bytes += byteCount;
    this.pace.sent(byteCount, this.ports.clock.monotonicMs());
  }

  /** Fails the step if a reply cannot be decoded or the table cannot be read. The step is retried later. */
  #attempt(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      this.#end(false);
    }
  }

  #end(isComplete: boolean): void {
    if (this.#isDone) return;
    this.stop();
    this.settle(isComplete ? 'complete' : this.#hasMetDamage ? 'damaged' : 'failed');
  }
}

/** Returns a mask over the ring, with 1 for each of the given slots. */
export function slotMap(slots: Iterable<number>): Uint8Array {
  const map = new Uint8Array(SLOT_COUNT);
  for (const slot of slots) map[slot] = 1;
  return map;
}
