/**
 * Measures each replica's latency for digest requests, which are what reads send. Writes are excluded, because a slow disk would
 * otherwise demote a replica even for reads that never touch the disk. Heartbeats are excluded because they do no work that can
 * be slow.
 *
 * A hung replica must look slow immediately, so its latency is the greater of its average and the age of its oldest outstanding
 * request. Hedging can hide a slow replica, because the losing request is cancelled. The time until cancellation therefore counts
 * as a lower bound on that request's latency. Several such requests in a row mark the replica as unresponsive.
 */
import type { NodeId } from '@app/contracts';
import { type Clock, type InFlightEntry, InFlightList } from '@app/time';
import { LatencyEstimate } from '../../core/snitch/latency-estimate.js';

/** Hedge delay for a peer with too few latency samples. */
const HEDGE_DELAY_UNKNOWN_MS = 30;
/** With a shorter delay, every garbage collection pause would trigger a hedge. */
const HEDGE_DELAY_MIN_MS = 5;
/** A read never waits longer than this before hedging, however slow the replica usually is. */
const HEDGE_DELAY_MAX_MS = 100;
/**
 * A reply is late if its latency exceeds both the replica's 99th percentile and twice the replica's median. The percentile alone
 * would drift downwards, because it includes only the replies that arrived before their request was cancelled.
 */
const LATE_QUANTILE = 0.99;
const LATE_TIMES_MEDIAN = 2;
/** After this many consecutive late requests without a reply, a replica is considered unresponsive. */
const LATE_IN_A_ROW = 3;
const QUANTILE_EVERY_MS = 100;

export interface PeerLatency {
  /** Measured over the last 5 to 10 s. Null if there were too few replies. */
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

  /** Returns the replica's current latency: Infinity if it is unresponsive, null if unknown. */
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

  /** Discards this request's timing after the local process has stalled, because that delay says nothing about the peer. */
  restart(): void {
    this.#isUntimed = true;
    this.startedAtMs = this.clock.monotonicMs();
  }

  #end(): boolean {
    return this.peer.pending.remove(this.#entry);
  }
}
