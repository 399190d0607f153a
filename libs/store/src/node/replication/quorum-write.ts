/**
 * COMMIT: sends one or more deltas, exactly as prepared, to every replica of the row, and responds once enough replicas hold them
 * durably. The deltas are sent in parallel with the local write. Dots remain unique even if the local write is lost, because a
 * node starts with a fresh actor after an unclean stop (row model, C1).
 *
 * A failed write is never rolled back, because a read may already have returned it. The caller is told that the outcome is
 * unknown, and hints and repair spread the write from any replica that received it. The coordinator can therefore give up as soon
 * as too many replicas are silent: the caller has the delta and can commit it elsewhere.
 */
import { TriptychError, type CallContext, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { NOBODY, type QuorumOutcome } from '../../core/quorum/vote-count.js';
import { WriteQuorum } from '../../core/quorum/write-quorum.js';
import { encodeDelta, type Delta } from '../../core/row/delta.js';
import { encodeDifference } from '../../core/row/row-difference.js';
import type { RowRequestBody } from '../../ports/transport.js';
import type { RowPlacement } from '../membership/cluster-view.js';
import type { RowPeerPorts } from '../ask-peer.js';
import type { SentDelta } from './hint-queue.js';
import { watchSilence, type SilenceWatchPorts } from './silence-watch.js';
import { SloppyQuorum } from './sloppy-quorum.js';

export interface QuorumWritePorts extends SilenceWatchPorts, RowPeerPorts {
  readonly self: NodeId;

  readonly storeHints: (node: NodeId, key: RowKey, deltas: readonly SentDelta[]) => void;
}

/**
 * Upper bound on the duration of a write. A replica that lost data waits this long before syncing, so that all earlier writes
 * have ended.
 */
export const LONGEST_WRITE_MS = 10_000;

/** How long to wait for a replica before asking a stand-in, in tables that allow sloppy quorums. */
const STAND_IN_AFTER_MS = 100;

type Settled = { readonly replicas: readonly NodeId[]; readonly isSloppy: boolean } | { readonly error: TriptychError };

export class QuorumWrite {
  readonly #quorum: WriteQuorum;
  #isOwnCopyLost = false;
  #isDone = false;
  readonly #failed: NodeId[] = [];
  #sloppy: SloppyQuorum | null = null;
  #cancelDeadline: Cancel | null = null;
  #cancelStandIns: Cancel | null = null;
  #cancelWatch: Cancel | null = null;

  /**
   * @param deltas at least one; exactly one if there are spares
   * @param required acknowledgements required from each replica set
   * @param spares nodes that may stand in for replicas; null if the table or level does not allow a sloppy quorum
   */
  constructor(
    private readonly ports: QuorumWritePorts,
    private readonly key: RowKey,
    private readonly deltas: readonly Delta[],
    private readonly placement: RowPlacement,
    private readonly required: number,
    private readonly spares: readonly NodeId[] | null,
    private readonly context: CallContext,
    private readonly settle: (settled: Settled) => void,
  ) {
    this.#quorum = new WriteQuorum([ports.self, ...placement.others], required, NOBODY, placement.sets);
  }

  start(): void {
    const { self, clock, ask, storeHints, rows } = this.ports;
    const nowMs = clock.monotonicMs();
    const timeoutMs = Math.min(this.context.deadlineMs - nowMs, LONGEST_WRITE_MS);
    const context = timeoutMs < LONGEST_WRITE_MS ? this.context : { ...this.context, deadlineMs: nowMs + timeoutMs };
    this.#cancelDeadline = clock.after(timeoutMs, () =>
      this.#end({ error: this.#failure('STORE_WRITE_TIMEOUT', { timeoutMs: Math.round(timeoutMs) }) }),
    );
    const bytes = this.deltas.map((delta) => encodeDelta(delta));
    const sent = (delta: Delta, at: number): SentDelta => ({ delta, bytes: bytes[at]! });
    const message: RowRequestBody =
      bytes.length === 1
        ? { kind: 'apply', delta: bytes[0]! }
        : { kind: 'push', difference: encodeDifference({ kind: 'deltas', deltas: this.deltas, isPartial: false }) };
    if (this.spares !== null) {
      this.#sloppy = new SloppyQuorum(ask, this.key, bytes[0]!, context, this.spares);
      this.#cancelStandIns = clock.after(STAND_IN_AFTER_MS, () => this.#quorum.missing.forEach((node) => this.#standIn(node)));
    }
    for (const node of this.#quorum.toSend()) {
      if (node === self) continue;
      ask(node, this.key, message, context, (reply) => {
        const isStored = reply?.kind === 'applied' || reply?.kind === 'pushed';
        this.#answered(node, isStored);
        if (!isStored) storeHints(node, this.key, this.deltas.map(sent));
      });
    }
    // A silent replica counts as failed, but may still acknowledge.
    if (!this.#isDone) {
      const waitedFor = (): NodeId[] => this.#quorum.missing.filter((node) => node !== self);
      this.#cancelWatch = watchSilence(
        this.ports,
        this.placement.others,
        waitedFor,
        (node) => this.#isDone || this.#answered(node, false),
      );
    }
    rows.applyAll(this.key, this.deltas, (error) => this.#answered(self, error === undefined && !this.#isOwnCopyLost));
  }

  /** Fails the write because the local copy was found damaged. That copy's acknowledgement no longer counts (F9). */
  ownCopyDamaged(): void {
    this.#isOwnCopyLost = true;
    this.#end({ error: this.#failure('STORE_WRITE_UNCERTAIN') });
  }

  #answered(node: NodeId, isStored: boolean): void {
    if (isStored) return this.#judge(this.#quorum.answer(node, 'stored'));
    if (!this.#failed.includes(node)) this.#failed.push(node);
    if (this.#sloppy === null || this.#sloppy.hasNoneFor(node)) return this.#judge(this.#quorum.answer(node, 'failed'));
    this.#standIn(node);
  }

  #standIn(node: NodeId): void {
    this.#sloppy!.standInFor(node, (spare) => {
      if (spare !== null) this.#judge(this.#quorum.standIn(node));
      else if (this.#failed.includes(node)) this.#judge(this.#quorum.answer(node, 'failed'));
    });
  }

  #judge(outcome: QuorumOutcome): void {
    if (outcome === 'satisfied') this.#end({ replicas: this.#quorum.stored, isSloppy: this.#quorum.isSloppy });
    else if (outcome === 'unreachable') this.#end({ error: this.#failure('STORE_WRITE_UNCERTAIN') });
  }

  #end(settled: Settled): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#cancelDeadline?.();
    this.#cancelStandIns?.();
    this.#cancelWatch?.();
    this.settle(settled);
  }

  #failure(code: 'STORE_WRITE_TIMEOUT' | 'STORE_WRITE_UNCERTAIN', details: { timeoutMs?: number } = {}): TriptychError {
    const acknowledged = this.#quorum.votes;
    return new TriptychError(
      code,
      `only ${acknowledged} of ${this.required} required replicas acknowledged; the write may still take effect`,
      { required: this.required, acknowledged, ...details },
    );
  }
}
