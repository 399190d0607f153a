/**
 * COMMIT: sends one or more deltas, exactly as prepared, to every replica of the row, and responds once enough replicas hold them
 * durably.
 *
 * The coordinator's zone may be the one that has failed. If it kept a write that no other zone stored, that write would surface when
 * the zone returns, and undo whatever the client has done since. So the write stays out of this zone, its hints and its
 * shipments until a replica in another zone has acknowledged it. Dots remain unique even if the local copy is never written,
 * because a node starts with a fresh actor after an unclean stop (row model, C1).
 *
 * A write that another replica stored is never rolled back, because a read may already have returned it. The caller is told that
 * the outcome is unknown, and that replica spreads the write (write-relay.ts). The coordinator can therefore give up as soon as
 * too many replicas are silent: the caller has the delta and can commit it elsewhere.
 */
import {
  assert,
  LONGEST_WRITE_MS,
  SHORTEST_WRITE_MS,
  TriptychError,
  type CallContext,
  type NodeId,
  type RowKey,
} from '@app/contracts';
import type { Cancel } from '@app/time';
import { NOBODY, type QuorumOutcome } from '../../core/quorum/vote-count.js';
import { WriteQuorum } from '../../core/quorum/write-quorum.js';
import { encodeDelta, type Delta } from '../../core/row/delta.js';
import { encodeDifference } from '../../core/row/row-difference.js';
import type { RowRequestBody } from '../../ports/transport.js';
import type { ClusterView, RowPlacement } from '../membership/cluster-view.js';
import type { RowPeerPorts } from '../ask-peer.js';
import { failureOf } from '../store-error.js';
import type { SentDelta } from './hint-queue.js';
import { watchSilence, type SilenceWatchPorts } from './silence-watch.js';
import { SloppyQuorum } from './sloppy-quorum.js';
import type { WriteConfirmations } from './write-relay.js';

export interface QuorumWritePorts extends SilenceWatchPorts, RowPeerPorts {
  readonly self: NodeId;
  readonly view: Pick<ClusterView, 'zone' | 'zoneOf' | 'placementOf'>;
  readonly confirmations: Pick<WriteConfirmations, 'nextSerial' | 'trackingFor' | 'confirm'>;
  readonly storeHints: (node: NodeId, key: RowKey, deltas: readonly SentDelta[]) => void;
}

/** How long to wait for a replica before asking a stand-in, in tables that allow sloppy quorums. */
const STAND_IN_AFTER_MS = 100;

type Settled = { readonly replicas: readonly NodeId[]; readonly isSloppy: boolean } | { readonly error: TriptychError };

export interface WritePlan {
  readonly key: RowKey;
  /** At least one; exactly one if there are spares. */
  readonly deltas: readonly Delta[];
  readonly placement: RowPlacement;
  /** Acknowledgements required from each replica set. */
  readonly required: number;
  /** Nodes that may stand in for replicas; null if the table or level does not allow a sloppy quorum. */
  readonly spares: readonly NodeId[] | null;
  /** Whether replicas relay the write unless it is confirmed. Ignored if this node's copy can be enough. */
  readonly isTracked: boolean;
  /** Called once, when another replica has stored the write, or immediately if the write is not withheld. */
  readonly onTaken: (() => void) | undefined;
}

export const expiredWrite = (): TriptychError =>
  new TriptychError('STORE_WRITE_TIMEOUT', 'the write arrived after its deadline; an earlier attempt may still take effect');

export class QuorumWrite {
  readonly #quorum: WriteQuorum;
  /** The deadline in this context applies to the replicas. */
  #context: CallContext;
  #sent: readonly SentDelta[] = [];
  /** The encoding of several deltas. */
  #difference: Uint8Array | null = null;
  #serial: number | null = null;
  /** The replicas that get the write, and those that get a hint, once another replica has stored it. Null from then on. */
  #withheld: { readonly copies: readonly NodeId[]; readonly hints: NodeId[] } | null = null;
  /**
   * The other replicas usually form a quorum first. The response still waits for a prompt local disk, or a read that follows the
   * write through this node would find it behind.
   */
  #waitsForOwnCopy = false;
  #isOwnCopyLost = false;
  #isDone = false;
  readonly #failed: NodeId[] = [];
  #sloppy: SloppyQuorum | null = null;
  #cancelDeadline: Cancel | null = null;
  #cancelStandIns: Cancel | null = null;
  #cancelWatch: Cancel | null = null;

  constructor(
    private readonly ports: QuorumWritePorts,
    private readonly plan: WritePlan,
    context: CallContext,
    private readonly settle: (settled: Settled) => void,
  ) {
    assert(
      plan.deltas.length === 1 || (plan.deltas.length > 1 && plan.spares === null),
      'a write has a delta, and only one if it is sloppy',
    );
    this.#context = context;
    this.#quorum = new WriteQuorum([ports.self, ...plan.placement.others], plan.required, NOBODY, plan.placement.sets);
  }

  start(): void {
    const { self, clock, ask, confirmations } = this.ports;
    const { key, deltas, placement, required, spares, isTracked } = this.plan;
    const nowMs = clock.monotonicMs();
    const leftMs = this.#context.deadlineMs - nowMs;
    if (leftMs <= 0) return this.#end({ error: expiredWrite() });
    const timeoutMs = Math.min(leftMs, LONGEST_WRITE_MS);
    const replicasHaveMs = Math.max(timeoutMs, SHORTEST_WRITE_MS);
    if (replicasHaveMs !== leftMs) this.#context = { ...this.#context, deadlineMs: nowMs + replicasHaveMs };
    this.#cancelDeadline = clock.after(timeoutMs, () => {
      this.#stopWaitingForOwnCopy();
      this.#end({ error: this.#failure('STORE_WRITE_TIMEOUT', { timeoutMs: Math.round(timeoutMs) }) });
    });
    this.#sent = deltas.map((delta) => ({ delta, bytes: encodeDelta(delta) }));
    if (deltas.length > 1) this.#difference = encodeDifference({ kind: 'deltas', deltas, isPartial: false });
    if (spares !== null) {
      this.#sloppy = new SloppyQuorum(ask, key, this.#sent[0]!.bytes, this.#context, spares);
      this.#cancelStandIns = clock.after(STAND_IN_AFTER_MS, () => this.#quorum.missing.forEach((node) => this.#standIn(node)));
    }
    const needsOthers = required > 1 && spares === null;
    const copies = needsOthers ? this.#replicasToWithhold() : [self];
    this.#withheld = { copies, hints: [] };
    this.#waitsForOwnCopy = needsOthers;
    if (needsOthers && isTracked) this.#serial = confirmations.nextSerial();
    for (const node of this.#quorum.toSend()) if (!copies.includes(node)) this.#sendTo(node);
    // A silent replica counts as failed, but may still acknowledge.
    if (!this.#isDone) {
      const waitedFor = (): NodeId[] => {
        this.#stopWaitingForOwnCopy();
        return this.#isDone ? [] : this.#quorum.missing.filter((node) => node !== self);
      };
      this.#cancelWatch = watchSilence(
        this.ports,
        placement.others,
        waitedFor,
        (node) => this.#isDone || this.#answered(node, false),
      );
    }
    if (!needsOthers) this.#release();
  }

  /**
   * Returns the replicas in this zone, which has two while it hands the row over. If they can form a quorum by themselves, only
   * this node waits, so that the zone can still write when the others are down.
   */
  #replicasToWithhold(): NodeId[] {
    const { self, view } = this.ports;
    const { placement, required } = this.plan;
    const local = [self];
    for (const node of placement.others) if (view.zoneOf(node) === view.zone) local.push(node);
    const isQuorumIn = (set: readonly NodeId[]): boolean => set.filter((node) => local.includes(node)).length >= required;
    return local.length > 1 && placement.sets.some(isQuorumIn) ? [self] : local;
  }

  #sendTo(node: NodeId): void {
    const { ask, confirmations } = this.ports;
    const tracking = this.#serial === null ? undefined : confirmations.trackingFor(node, this.#serial);
    const message: RowRequestBody =
      this.#difference === null
        ? { kind: 'apply', delta: this.#sent[0]!.bytes, tracking }
        : { kind: 'push', difference: this.#difference, ...(tracking && { tracking }) };
    ask(node, this.plan.key, message, this.#context, (reply) => {
      const isStored = reply?.kind === 'applied' || reply?.kind === 'pushed';
      if (isStored) this.#release();
      this.#answered(node, isStored);
      if (!isStored) this.#storeHints(node);
    });
  }

  #storeHints(node: NodeId): void {
    if (this.#withheld === null) this.ports.storeHints(node, this.plan.key, this.#sent);
    else this.#withheld.hints.push(node);
  }

  /** Delivers the withheld copies and hints, even if the write has already failed. */
  #release(): void {
    if (this.#withheld === null) return;
    const { copies, hints } = this.#withheld;
    this.#withheld = null;
    this.plan.onTaken?.();
    for (const node of copies) {
      if (node === this.ports.self) this.#storeOwnCopy();
      else this.#sendTo(node);
    }
    for (const node of hints) this.#storeHints(node);
  }

  #storeOwnCopy(): void {
    assert(this.#withheld === null, 'a coordinator stores no write that it withholds (F22)');
    const { self, rows, view } = this.ports;
    const { key, deltas } = this.plan;
    const stored = (error?: Error): void => this.#answered(self, error === undefined && !this.#isOwnCopyLost);
    // The row may have moved to another node since the write began.
    if (view.placementOf(key) === null) return this.#answered(self, false);
    const failure = failureOf(() => rows.applyAll(key, deltas, stored));
    if (failure !== undefined) stored(failure);
  }

  /** Fails the write because the local copy was found damaged. That copy's acknowledgement no longer counts (F9). */
  ownCopyDamaged(): void {
    this.#isOwnCopyLost = true;
    this.#end({ error: this.#failure('STORE_WRITE_UNCERTAIN') });
  }

  #stopWaitingForOwnCopy(): void {
    this.#waitsForOwnCopy = false;
    this.#judge(this.#quorum.outcome);
  }

  #answered(node: NodeId, isStored: boolean): void {
    if (node === this.ports.self) this.#waitsForOwnCopy = false;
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
    if (outcome === 'satisfied' && !this.#waitsForOwnCopy)
      this.#end({ replicas: this.#quorum.stored, isSloppy: this.#quorum.isSloppy });
    else if (outcome === 'unreachable') this.#end({ error: this.#failure('STORE_WRITE_UNCERTAIN') });
  }

  #end(settled: Settled): void {
    if (this.#isDone) return;
    if ('replicas' in settled) {
      assert(
        settled.isSloppy ? this.plan.spares !== null : settled.replicas.length >= this.plan.required,
        'only replicas count towards a strict quorum (F17)',
      );
      assert(this.#withheld === null, 'an acknowledged write has been sent to every replica');
      assert(!this.#isOwnCopyLost, 'a write is not acknowledged after its local copy was damaged (F9)');
    }
    this.#isDone = true;
    this.#cancelDeadline?.();
    this.#cancelStandIns?.();
    this.#cancelWatch?.();
    if (this.#serial !== null && 'replicas' in settled)
      this.ports.confirmations.confirm(this.#serial, this.plan.placement.others);
    this.settle(settled);
  }

  #failure(code: 'STORE_WRITE_TIMEOUT' | 'STORE_WRITE_UNCERTAIN', details: { timeoutMs?: number } = {}): TriptychError {
    const acknowledged = this.#quorum.votes;
    return new TriptychError(
      code,
      `only ${acknowledged} of ${this.plan.required} required replicas acknowledged; the write may still take effect`,
      { required: this.plan.required, acknowledged, ...details },
    );
  }
}
