/**
 * Decides which peers are up, from this node's own exchanges with them. It trusts no reports by others, so after a cut in one direction, or
 * between two nodes only, each node holds what is true for itself.
 *
 * - Every answer shows that a peer lives, errors included. Peers without other traffic are sent heartbeats: once a second each, or, if more
 *   than six are quiet, six a second in turn, so that the cost does not grow with the cluster. Peers with an open request are sent one at
 *   every beat.
 * - A peer is **suspect** if a request has been open for 750 ms and nothing was heard since, and **down** after 1,500 ms, or at once
 *   without a connection. Down is only an opinion: such a peer is asked last, and a quorum is judged by who answered.
 * - A peer is **silent** much sooner, when it is quiet for longer than usual (core/snitch/silence.ts). That passes no verdict on it, and
 *   only lets requests stop waiting.
 * - A peer that is down is probed at growing intervals of up to a second; if more than six are down, they share six probes a second. It is
 *   also probed at once when it calls us, or when a request needs it. Its first answer makes it up again. A call from it does not: it may
 *   be unable to hear us.
 * - **Self-doubt**: a late beat means that this process stood still. So all waits start again, and until the next beat a lost connection
 *   proves nothing. This is not repeated soon, or a process that keeps stalling would never notice a death.
 *
 * With 72 nodes, a peer that dies without closing its connections may go unnoticed for 12 s, if nobody needs it. After a zone was cut off,
 * its peers are up again at once for reads, and within 4 s for writes, which leave hints until then.
 *
 * Refused: phi accrual (Hayashibara et al., 2004; Cassandra), which guesses the meaning of silence from the rhythm of one-way heartbeats.
 * Here silence is a request without an answer, slow peers are the snitch's task, and a wrong verdict costs only a detour. Also refused:
 * asking others to probe (SWIM), since a path that only they have does not help this coordinator. Source of the self-doubt: Lifeguard
 * (Dadgar et al., 2018).
 */
import type { Subscription } from 'rxjs';
import type { CallContext, NodeId } from '@app/contracts';
import { afterNoticing, backoffMs, type Cancel, type Clock, type Random } from '@app/time';
import { Silence } from '../../core/snitch/silence.js';
import { backgroundCall } from '../ask-peer.js';

export interface FailureDetectorSettings {
  readonly beatMs: number;
  readonly heartbeatMs: number;
  /** To all quiet peers together, and about as many probes to those that are down. */
  readonly heartbeatsPerSecond: number;
  /** How long a request may be open, with nothing heard, before its peer is suspect, and before it is down, ms. */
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
  /** In the order of their names, without this node. */
  readonly peers: () => readonly NodeId[];
  readonly isUnconnected: (node: NodeId) => boolean;
  readonly ping: (node: NodeId, context: CallContext) => Subscription;
  readonly onBeat: () => void;
  readonly onStall: (lateMs: number) => void;
}

export type DownReason = 'unconnected' | 'silent';

export interface PeerStanding {
  readonly state: 'up' | 'suspect' | 'down';
  readonly reason: DownReason | null;
  /** Time in this state, ms; for a suspect, the time its request has been open. */
  readonly forMs: number;
}

export interface FailureDetectorStats {
  readonly peers: Readonly<Record<NodeId, PeerStanding>>;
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

/** A beat this late means that the process stood still for too long to judge any peer, ms. */
const STALL_MS = 200;
const PROBE_GAP_MS = 100;
const PING_TIMEOUT_MS = 1_000;
/** The usual silence assumed for a new peer. It is long, because either side has just started and is busy, ms. */
const INITIAL_USUAL_SILENCE_MS = 500;
/** A request may be refused for a peer that is down only if it was probed in vain within this time, ms. */
const RECENT_PROBE_MS = 2_000;

export class FailureDetector {
  readonly #peers = new Map<NodeId, Peer>();
  readonly #pings = new Set<Subscription>();
  #cancelBeat: Cancel;
  #heartbeatsLeft = Infinity;
  #lastHeartbeatTo: NodeId | null = null;
  #doubtedAtMs = -Infinity;
  #doubtUntilMs = -Infinity;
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
   * Whether a request may be refused for this peer: it is down and was probed in vain a moment ago. It is also probed again, for the next
   * request.
   */
  isSurelyDown(node: NodeId): boolean {
    if (!this.isDown(node) || this.#isDoubting) return false;
    const peer = this.#peer(node);
    const isSure = peer.failures > 0 && this.ports.clock.monotonicMs() - peer.probedAtMs <= RECENT_PROBE_MS;
    this.#probeSoon(peer);
    return isSure;
  }

  /**
   * Whether the peer has been quiet for longer than usual, and has not answered a probe. If so many of the row's other replicas were lost
   * earlier that they form no quorum without this node, the caller has nowhere else to go; then only a peer that is down counts.
   * @param others all replicas of the row but this node
   */
  isSilent(node: NodeId, others: readonly NodeId[]): boolean {
    const nowMs = this.ports.clock.monotonicMs();
    const { silence } = this.#peer(node);
    if (this.#isDoubting || nowMs < silence.fromMs(nowMs)) return false;
    const lostBefore = others.filter((other) => this.isDown(other) && this.#peer(other).sinceMs <= silence.heardAtMs);
    return others.length - lostBefore.length > (others.length + 1) / 2 || this.isDown(node);
  }

  probeIfQuiet(node: NodeId): void {
    const peer = this.#peer(node);
    if (!this.#isStopped && peer.silence.isProbeDue(this.ports.clock.monotonicMs())) this.#ping(peer);
  }

  processStalled(lateMs: number): void {
    const nowMs = this.ports.clock.monotonicMs();
    for (const { silence } of this.#peers.values()) silence.stoodStill(lateMs, nowMs);
  }

  stats(): FailureDetectorStats {
    const nowMs = this.ports.clock.monotonicMs();
    const peers: Record<NodeId, PeerStanding> = {};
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
    return afterNoticing(this.ports.clock, delayMs, (stoodStillMs) => this.#beat(stoodStillMs));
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
    const inTurn = this.#nextHeartbeats(up.filter(isQuiet));
    for (const peer of up) {
      if (openMs(peer) >= downAfterMs) this.#markDown(peer, 'silent');
      else if (openMs(peer) > 0 || inTurn.has(peer)) this.#ping(peer);
    }
    for (const { node, cancelRetry } of [...this.#peers.values()]) {
      if (watched.includes(node)) continue;
      cancelRetry?.();
      this.#peers.delete(node);
    }
    onBeat();
  }

  /** The quiet peers to send a heartbeat now: all if they are few, otherwise the next ones by name. */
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
      // Time standing still is never waiting time, however often it happens.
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
    // A silent peer has already left a request unanswered; a lost connection may be back with the next one.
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
