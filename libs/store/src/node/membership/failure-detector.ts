/**
 * Decides which peers are up, using only this node's own traffic with them. It ignores reports from other nodes, so each node's
 * view stays accurate during a one-way or pairwise partition. The detector checks its peers on a timer; each tick is called a
 * beat.
 *
 * - Any response, even an error, shows that a peer is alive. An idle peer gets one heartbeat per second. If more than six peers
 *   are idle, they share six heartbeats per second, so the cost does not grow with the cluster. A peer with an
 *   outstanding request gets a heartbeat on every beat.
 * - A peer is **suspect** once a request has been outstanding for 750 ms with no response of any kind. It is **down** after 1,500
 *   ms, or immediately if there is no connection. These states are only advisory: a down peer is asked last, and quorums count
 *   actual responses.
 * - A peer is **silent** much sooner, once it has been quiet for longer than usual (core/snitch/silence.ts). Silence does not
 *   change the peer's state; it only lets requests stop waiting for the peer.
 * - Every node applies a new epoch at about the same time, and pauses for that. The first to finish would find the others silent, so
 *   for a while afterwards, only a suspect peer can be silent.
 * - A down peer is probed with a backoff of up to one second. If more than six peers are down, they share six probes per second.
 *   A down peer is also probed immediately when it sends a request or when a request needs it. The peer is marked up on its first
 *   response. A request from the peer is not enough, because the peer may still be unable to hear this node.
 * - **Self-doubt**: a late beat means that this process stalled. All waits then restart, and lost connections are ignored until
 *   the next beat. Self-doubt is rate-limited, because a process that keeps stalling would otherwise never detect a failure.
 * - An idle process (activity.ts in @app/time) sends heartbeats every five seconds. A peer that leaves a heartbeat unanswered loses its
 *   connection two seconds later, which wakes the process.
 *
 * With 72 nodes, an idle peer that dies without closing its connections can go undetected for 12 s. When a partitioned zone
 * returns, its peers are used immediately for reads, and within 4 s for writes. Until then, writes for those peers are stored as
 * hints.
 *
 * Phi accrual (Hayashibara et al., 2004; Cassandra) infers failure from the timing of one-way heartbeats. It is not needed here:
 * silence means that a request got no response, the snitch handles slow peers, and a wrong verdict only reroutes a request.
 * Indirect probes (SWIM) are not used either, because it does not help this coordinator that other nodes can reach a peer.
 * Self-doubt comes from Lifeguard (Dadgar et al., 2018).
 */
import type { Subscription } from 'rxjs';
import type { CallContext, NodeId } from '@app/contracts';
import { afterNoticing, backoffMs, type Cancel, type Clock, type Random, STOOD_STILL_MS } from '@app/time';
import { Silence } from '../../core/snitch/silence.js';
import { backgroundCall } from '../ask-peer.js';

export interface FailureDetectorSettings {
  readonly beatMs: number;
  readonly heartbeatMs: number;
  /** Total heartbeat rate across all idle peers. Probes of down peers are limited to about the same total rate. */
  readonly heartbeatsPerSecond: number;
  /** How long a request may go without any response before its peer is marked suspect, and before it is marked down. */
  readonly suspectAfterMs: number;
  readonly downAfterMs: number;
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

export const FAILURE_DETECTOR_SETTINGS: FailureDetectorSettings = {
  beatMs: 500,
  heartbeatMs: 1_000,
  heartbeatsPerSecond: 6,
  suspectAfterMs: 750,
  downAfterMs: 1_500,
  retryMinMs: 100,
  retryMaxMs: 1_000,
};

export interface FailureDetectorPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Sorted by name, excluding this node. */
  readonly peers: () => readonly NodeId[];
  readonly isUnconnected: (node: NodeId) => boolean;
  readonly ping: (node: NodeId, context: CallContext) => Subscription;
  readonly onBeat: () => void;
  readonly onStall: (lateMs: number) => void;
}

export type DownReason = 'unconnected' | 'silent';

export interface PeerStatus {
  readonly state: 'up' | 'suspect' | 'down';
  readonly reason: DownReason | null;
  /** Time spent in this state. For a suspect peer, how long its request has been outstanding. */
  readonly forMs: number;
}

export interface FailureDetectorStats {
  readonly peers: Readonly<Record<NodeId, PeerStatus>>;
  readonly stalls: number;
  readonly stalledMs: number;
}

interface Peer {
  readonly node: NodeId;
  sinceMs: number;
  readonly silence: Silence;
  reason: DownReason | null;
  failures: number;
  probedAtMs: number;
  cancelRetry: Cancel | null;
}

/** A beat this late means that the process stalled for too long to judge any peer. */
const STALL_MS = 200;
const PROBE_GAP_MS = 100;
const PING_TIMEOUT_MS = 1_000;
/**
 * Initial estimate of how long a peer usually stays silent. It is generous because either this node or the peer has just started
 * and is busy.
 */
const INITIAL_USUAL_SILENCE_MS = 500;
/** A request may be rejected because of a down peer only if a probe of that peer failed within this time. */
const RECENT_PROBE_MS = 2_000;
/**
 * How long a node is patient after a new epoch, relative to the time that it took itself. An epoch also starts much more work than
 * that, and the peers may share their cores.
 */
const EPOCH_PATIENCE = { times: 100, maxMs: 2_000 };

export class FailureDetector {
  readonly #peers = new Map<NodeId, Peer>();
  readonly #pings = new Set<Subscription>();
  #cancelBeat: Cancel;
  #heartbeatsLeft = Infinity;
  #lastHeartbeatTo: NodeId | null = null;
  #doubtedAtMs = -Infinity;
  #doubtUntilMs = -Infinity;
  #patientUntilMs = -Infinity;
  #stalls = 0;
  #stalledMs = 0;
  #isStopped = false;

  constructor(
    private readonly ports: FailureDetectorPorts,
    private readonly settings: FailureDetectorSettings = FAILURE_DETECTOR_SETTINGS,
  ) {
    this.#cancelBeat = this.#beatIn(0);
  }

  requestSent(node: NodeId): void {
    this.#peer(node).silence.asked(this.ports.clock.monotonicMs());
  }

  replyReceived(node: NodeId): void {
    const peer = this.#peer(node);
    const nowMs = this.ports.clock.monotonicMs();
    peer.silence.heard(nowMs);
    if (peer.reason === null) return;
    peer.reason = null;
    peer.sinceMs = nowMs;
    peer.cancelRetry?.();
    peer.cancelRetry = null;
  }

  connectionFailed(node: NodeId): void {
    const peer = this.#peer(node);
    if (peer.reason !== null) peer.failures = Math.max(1, peer.failures);
    else if (!this.#isDoubting) this.#markDown(peer, 'unconnected');
  }

  requestReceived(node: NodeId): void {
    const peer = this.#peer(node);
    if (peer.reason === null) return;
    peer.failures = Math.min(peer.failures, 1);
    if (!this.#probeSoon(peer)) this.#scheduleProbe(peer);
  }

  isDown(node: NodeId): boolean {
    const peer = this.#peer(node);
    if (peer.reason !== null) return true;
    if (!this.ports.isUnconnected(node)) return false;
    if (!this.#isDoubting) this.#markDown(peer, 'unconnected');
    return true;
  }

  isSuspect(node: NodeId): boolean {
    const { openSinceMs } = this.#peer(node).silence;
    return openSinceMs !== null && this.ports.clock.monotonicMs() - openSinceMs >= this.settings.suspectAfterMs;
  }

  /**
   * Returns whether the peer is down and a recent probe failed, which justifies rejecting a request. Also probes the peer again,
   * for the benefit of the next request.
   */
  isSurelyDown(node: NodeId): boolean {
    if (!this.isDown(node) || this.#isDoubting) return false;
    const peer = this.#peer(node);
    const isSure = peer.failures > 0 && this.ports.clock.monotonicMs() - peer.probedAtMs <= RECENT_PROBE_MS;
    this.#probeSoon(peer);
    return isSure;
  }

  /**
   * Returns whether the peer has been quiet for longer than usual and has not responded to a probe.
   *
   * There is one exception. After earlier failures, the row's other replicas may be unable to form a quorum without this node.
   * The caller then has no alternative coordinator, so the peer counts as silent only if it is down.
   * @param others the row's replicas, excluding this node
   */
  isSilent(node: NodeId, others: readonly NodeId[]): boolean {
    const nowMs = this.ports.clock.monotonicMs();
    const { silence } = this.#peer(node);
    if (this.#isDoubting || nowMs < silence.fromMs(nowMs)) return false;
    if (nowMs < this.#patientUntilMs && !this.isSuspect(node)) return false;
    const lostBefore = others.filter((other) => this.isDown(other) && this.#peer(other).sinceMs <= silence.heardAtMs);
    return others.length - lostBefore.length > (others.length + 1) / 2 || this.isDown(node);
  }

  /** Call this while a request waits for the peer. */
  probeIfQuiet(node: NodeId): void {
    if (this.#isStopped) return;
    const peer = this.#peer(node);
    const nowMs = this.ports.clock.monotonicMs();
    peer.silence.stillAwaited(nowMs);
    if (peer.silence.isProbeDue(nowMs)) this.#ping(peer);
  }

  processStalled(lateMs: number): void {
    const nowMs = this.ports.clock.monotonicMs();
    for (const { silence } of this.#peers.values()) silence.stoodStill(lateMs, nowMs);
  }

  epochApplied(tookMs: number): void {
    const forMs = Math.min(EPOCH_PATIENCE.maxMs, EPOCH_PATIENCE.times * tookMs);
    this.#patientUntilMs = Math.max(this.#patientUntilMs, this.ports.clock.monotonicMs() + forMs);
  }

  stats(): FailureDetectorStats {
    const nowMs = this.ports.clock.monotonicMs();
    const peers: Record<NodeId, PeerStatus> = {};
    for (const node of this.ports.peers()) {
      const isDown = this.isDown(node);
      const { reason, sinceMs, silence } = this.#peer(node);
      const isSuspect = !isDown && this.isSuspect(node);
      peers[node] = {
        state: isDown ? 'down' : isSuspect ? 'suspect' : 'up',
        reason: isDown ? (reason ?? 'unconnected') : null,
        forMs: Math.round(nowMs - (isSuspect ? silence.openSinceMs! : sinceMs)),
      };
    }
    return { peers, stalls: this.#stalls, stalledMs: Math.round(this.#stalledMs) };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelBeat();
    for (const { cancelRetry } of this.#peers.values()) cancelRetry?.();
    for (const ping of [...this.#pings]) ping.unsubscribe();
  }

  get #isDoubting(): boolean {
    return this.ports.clock.monotonicMs() < this.#doubtUntilMs;
  }

  #beatIn(delayMs: number): Cancel {
    const { clock } = this.ports;
    const beat = (stoodStillMs: number): void => this.#beat(stoodStillMs);
    return clock.activity?.poll(delayMs, 0, beat) ?? afterNoticing(clock, delayMs, beat);
  }

  #beat(stoodStillMs: number): void {
    const { clock, peers, onBeat } = this.ports;
    const { beatMs, heartbeatMs, downAfterMs } = this.settings;
    const nowMs = clock.monotonicMs();
    this.#cancelBeat = this.#beatIn(beatMs);
    if (stoodStillMs >= STALL_MS && this.#handleStall(stoodStillMs, nowMs)) return;
    if (stoodStillMs > 0 && stoodStillMs < STALL_MS) this.processStalled(stoodStillMs);
    const watched = peers();
    const up = watched.filter((node) => !this.isDown(node)).map((node) => this.#peer(node));
    const openMs = ({ silence: { openSinceMs } }: Peer): number => (openSinceMs === null ? 0 : nowMs - openSinceMs);
    const isQuiet = (peer: Peer): boolean => openMs(peer) === 0 && nowMs - peer.silence.heardAtMs >= heartbeatMs - beatMs / 2;
    const due = this.#nextHeartbeats(up.filter(isQuiet));
    // Ticks keep their phase, so a beat can come a little less than a whole number of beats after a late one.
    const slackMs = clock.activity === undefined ? 0 : STOOD_STILL_MS;
    for (const peer of up) {
      if (openMs(peer) + slackMs >= downAfterMs) this.#markDown(peer, 'silent');
      else if (openMs(peer) > 0 || due.has(peer)) this.#ping(peer);
    }
    for (const { node, cancelRetry } of [...this.#peers.values()]) {
      if (watched.includes(node)) continue;
      cancelRetry?.();
      this.#peers.delete(node);
    }
    onBeat();
  }

  /** Selects the idle peers that get a heartbeat now: all of them if the budget allows, otherwise the next few by name. */
  #nextHeartbeats(quiet: readonly Peer[]): ReadonlySet<Peer> {
    const { beatMs, heartbeatsPerSecond } = this.settings;
    this.#heartbeatsLeft = Math.min(heartbeatsPerSecond, this.#heartbeatsLeft + (heartbeatsPerSecond * beatMs) / 1_000);
    let asked = quiet;
    if (quiet.length > this.#heartbeatsLeft) {
      // Start at a random peer, or all nodes would probe the same one at the same time.
      const last = (this.#lastHeartbeatTo ??= quiet[Math.floor(this.ports.random.fraction() * quiet.length)]!.node);
      const next = Math.max(
        0,
        quiet.findIndex(({ node }) => node > last),
      );
      asked = [...quiet.slice(next), ...quiet.slice(0, next)].slice(0, this.#heartbeatsLeft);
      this.#lastHeartbeatTo = asked.at(-1)?.node ?? last;
    }
    this.#heartbeatsLeft -= asked.length;
    return new Set(asked);
  }

  #handleStall(lateMs: number, nowMs: number): boolean {
    this.#stalls++;
    this.#stalledMs += lateMs;
    const { beatMs, downAfterMs } = this.settings;
    const mayDoubt = nowMs - this.#doubtedAtMs > 2 * downAfterMs + lateMs;
    for (const peer of this.#peers.values()) {
      // Time spent stalled never counts as waiting time, however often the process stalls.
      if (peer.silence.openSinceMs === null) continue;
      if (mayDoubt) peer.silence.restart(nowMs);
      else peer.silence.stoodStill(lateMs, nowMs);
      if (peer.reason === null) this.#ping(peer);
    }
    this.ports.onStall(lateMs);
    if (!mayDoubt) return false;
    this.#doubtedAtMs = nowMs;
    this.#doubtUntilMs = nowMs + beatMs;
    return true;
  }

  #markDown(peer: Peer, reason: DownReason): void {
    peer.reason = reason;
    peer.sinceMs = this.ports.clock.monotonicMs();
    // A silent peer has already failed one request, whereas a lost connection may recover on the next attempt.
    peer.failures = reason === 'silent' ? 1 : 0;
    if (reason === 'silent') this.#probe(peer);
    else this.#scheduleProbe(peer);
  }

  #probeSoon(peer: Peer): boolean {
    if (this.ports.clock.monotonicMs() - peer.probedAtMs < PROBE_GAP_MS) return false;
    this.#probe(peer);
    return true;
  }

  #probe(peer: Peer): void {
    if (this.#isStopped) return;
    this.#scheduleProbe(peer);
    peer.probedAtMs = this.ports.clock.monotonicMs();
    this.#ping(peer);
  }

  #scheduleProbe(peer: Peer): void {
    if (this.#isStopped) return;
    const { clock, random } = this.ports;
    const { retryMinMs, retryMaxMs, heartbeatsPerSecond } = this.settings;
    peer.cancelRetry?.();
    const downCount = [...this.#peers.values()].filter(({ reason }) => reason !== null).length;
    const longestMs = retryMaxMs * Math.max(1, downCount / heartbeatsPerSecond);
    peer.cancelRetry = clock.after(backoffMs(peer.failures + 1, retryMinMs, longestMs, random.fraction()), () => {
      peer.cancelRetry = null;
      if (peer.probedAtMs >= peer.sinceMs) peer.failures++;
      this.#probe(peer);
    });
  }

  #ping({ node, silence }: Peer): void {
    silence.probed(this.ports.clock.monotonicMs());
    const ping = this.ports.ping(node, {
      ...backgroundCall(this.ports.clock, 'failure-detector', PING_TIMEOUT_MS),
      priority: 'write',
    });
    this.#pings.add(ping);
    ping.add(() => this.#pings.delete(ping));
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      const nowMs = this.ports.clock.monotonicMs();
      peer = {
        node,
        sinceMs: nowMs,
        silence: new Silence(INITIAL_USUAL_SILENCE_MS),
        reason: null,
        failures: 0,
        probedAtMs: -Infinity,
        cancelRetry: null,
      };
      this.#peers.set(node, peer);
    }
    return peer;
  }
}
