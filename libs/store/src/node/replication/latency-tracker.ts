/**
 * Measures how long each replica takes to answer this node's digest requests, which are what reads send. Writes are left out: they wait for
 * a disk and go to every replica, so they would push one with a slow disk behind the others for reads that touch no disk. Heartbeats are
 * left out because they touch nothing that can be slow.
 *
 * A replica that hangs must look slow at once, so the age of its oldest unanswered request counts as much as its average. A hedge hides a
 * slow replica, because the request that loses is cancelled. So a cancelled request counts as having taken at least that long, and several
 * in a row without a reply as no answer at all.
 */
import type { NodeId } from '@app/contracts';
import { type Clock, type InFlightEntry, InFlightList } from '@app/time';
import { LatencyEstimate } from '../../core/snitch/latency-estimate.js';

/** For a peer with too few replies so far, ms. */
const HEDGE_DELAY_UNKNOWN_MS = 30;
/** A shorter delay costs more than it saves: every garbage collection would cause a hedge, ms. */
const HEDGE_DELAY_MIN_MS = 5;
/** A reader never waits longer than this for one replica alone, however slow it usually is, ms. */
const HEDGE_DELAY_MAX_MS = 100;
/**
 * A reply is late when it takes longer than 99% of this replica's replies, and longer than twice its median. The quantile alone would
 * creep down: it only knows replies that were waited for, so ever more of them would count as late.
 */
const LATE_QUANTILE = 0.99;
const LATE_TIMES_MEDIAN = 2;
/** After this many late requests in a row without a reply, a replica counts as not answering. */
const LATE_IN_A_ROW = 3;
const QUANTILE_EVERY_MS = 100;

export interface PeerLatency {
  /** Over the last 5 to 10 s, ms; null when there were too few replies. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

interface Peer {
  readonly estimate: LatencyEstimate;
  readonly pending: InFlightList<TimedRequest>;
  lateInARow: number;
  hedgeDelayMs: number;
  hedgeDelayAtMs: number;
}

export class LatencyTracker {
  readonly #peers = new Map<NodeId, Peer>();

  constructor(private readonly clock: Clock) {}

  requestSent(node: NodeId): TimedRequest {
    return new TimedRequest(this.#peer(node), this.clock);
  }

  /** How long a reply takes at the moment, ms; Infinity when the replica does not answer, null when unknown. */
  latencyMs(node: NodeId): number | null {
    const peer = this.#peers.get(node);
    if (peer === undefined) return null;
    if (peer.lateInARow >= LATE_IN_A_ROW) return Infinity;
    const { averageMs } = peer.estimate;
    const { oldest } = peer.pending;
    if (oldest === undefined) return averageMs;
    const ageMs = this.clock.monotonicMs() - oldest.startedAtMs;
    if (averageMs === null) return ageMs > HEDGE_DELAY_UNKNOWN_MS ? ageMs : null;
    return Math.max(averageMs, ageMs);
  }

  hedgeDelayMs(node: NodeId): number {
    const peer = this.#peer(node);
    const nowMs = this.clock.monotonicMs();
    if (nowMs - peer.hedgeDelayAtMs >= QUANTILE_EVERY_MS) {
      const nearlyAllMs = peer.estimate.quantileMs(LATE_QUANTILE, nowMs);
      const usualMs = peer.estimate.quantileMs(0.5, nowMs);
      const lateMs =
        nearlyAllMs === null || usualMs === null ? HEDGE_DELAY_UNKNOWN_MS : Math.max(nearlyAllMs, LATE_TIMES_MEDIAN * usualMs);
      peer.hedgeDelayMs = Math.min(HEDGE_DELAY_MAX_MS, Math.max(HEDGE_DELAY_MIN_MS, lateMs));
      peer.hedgeDelayAtMs = nowMs;
    }
    return peer.hedgeDelayMs;
  }

  latency(node: NodeId): PeerLatency {
    const nowMs = this.clock.monotonicMs();
    const estimate = this.#peers.get(node)?.estimate;
    return { p50Ms: estimate?.quantileMs(0.5, nowMs) ?? null, p99Ms: estimate?.quantileMs(0.99, nowMs) ?? null };
  }

  stalled(): void {
    for (const { pending } of this.#peers.values()) for (const request of pending.values()) request.restart();
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = {
        estimate: new LatencyEstimate(),
        pending: new InFlightList(),
        lateInARow: 0,
        hedgeDelayMs: HEDGE_DELAY_UNKNOWN_MS,
        hedgeDelayAtMs: -Infinity,
      };
      this.#peers.set(node, peer);
    }
    return peer;
  }
}

export class TimedRequest {
  readonly #entry: InFlightEntry<TimedRequest>;
  #isUntimed = false;
  readonly #lateAfterMs: number;

  constructor(
    private readonly peer: Peer,
    private readonly clock: Clock,
    public startedAtMs = clock.monotonicMs(),
  ) {
    this.#lateAfterMs = peer.hedgeDelayMs;
    this.#entry = peer.pending.add(this);
  }

  answered(): void {
    if (!this.#end()) return;
    const nowMs = this.clock.monotonicMs();
    this.peer.lateInARow = 0;
    if (!this.#isUntimed) this.peer.estimate.answered(nowMs - this.startedAtMs, nowMs);
  }

  unanswered(): void {
    if (!this.#end()) return;
    const nowMs = this.clock.monotonicMs();
    const waitedMs = nowMs - this.startedAtMs;
    if (waitedMs >= this.#lateAfterMs) this.peer.lateInARow++;
    this.peer.estimate.unanswered(waitedMs, nowMs);
  }

  dropped(): void {
    this.#end();
  }

  /** After this process stood still: how long this reply took then says nothing about the peer. */
  restart(): void {
    this.#isUntimed = true;
    this.startedAtMs = this.clock.monotonicMs();
  }

  #end(): boolean {
    return this.peer.pending.remove(this.#entry);
  }
}
