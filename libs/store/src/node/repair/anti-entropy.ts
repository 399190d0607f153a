/**
 * Keeps replicas in sync even if their rows are never read. In each round, a node compares its Merkle tree with one peer's over
 * the slots they share, and repairs differences in both directions.
 *
 * Rounds run about every ten seconds and rotate through the peers. A peer is compared early when it comes back up, when the
 * last comparison failed, or when a hint for it was dropped.
 *
 * There are no tombstones and no garbage collection deadline, so a replica can be away for any length of time.
 *
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.7.
 */
import { assert, type NodeId, type RowKey } from '@app/contracts';
import { type Cancel, pollTimers, type Random, RateLimit, repeat } from '@app/time';
import { knob } from '../../core/knob.js';
import { rangesOfLeaves } from '../../core/merkle/leaf-ranges.js';
import { decodeLeaves, encodeLeafRows } from '../../core/merkle/leaf-rows.js';
import { answerDiff } from '../../core/merkle/merkle-diff.js';
import { slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import type { PeerReplyBody, TreeRequestBody } from '../../ports/transport.js';
import { BACKGROUND_BURST_MS } from '../background/background-scheduler.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { SettleSlice } from '../walk/table-walker.js';
import { TreeExchange, type ExchangeCounts, type ExchangeOutcome, type TreeExchangePorts } from './tree-exchange.js';
import { rethrowViolation } from '../store-error.js';

export interface AntiEntropySettings {
  /** Interval between rounds, with up to 20% jitter. */
  readonly roundEveryMs: number;
  readonly lookEveryMs: number;
  readonly bytesPerSecond: number;
  /** The maximum number of rows listed in one response. Default: 256. */
  readonly rowsPerPage?: number;
}

export const ANTI_ENTROPY_SETTINGS: AntiEntropySettings = {
  roundEveryMs: 10_000,
  lookEveryMs: 1_000,
  bytesPerSecond: 2 * 1024 * 1024,
};

export interface AntiEntropyPorts extends TreeExchangePorts {
  readonly random: Random;
  readonly view: Pick<ClusterView, 'self' | 'sharedSlots'>;
  readonly isDown: (node: NodeId) => boolean;
  /** Whether hints are being replayed to the peer. If so, the writes that the peer lacks are probably on their way. */
  readonly isReceivingHints: (node: NodeId) => boolean;
  /**
   * Whether this node has a vote in all the slots. Without a vote, it neither serves as a repair source nor starts comparisons.
   */
  readonly hasVoteForAll: (slots: Uint8Array) => boolean;
}

export interface AntiEntropyStats extends Readonly<ExchangeCounts> {
  readonly isReady: boolean;
  readonly rounds: number;
  readonly equalRounds: number;
  readonly failedRounds: number;
  /** Time since each peer's tree last matched this node's. Null if it has not matched since startup. */
  readonly agreedAgoMs: Readonly<Record<NodeId, number | null>>;
}

interface Peer {
  readonly node: NodeId;
  wasDown: boolean;
  isRequested: boolean;
  notBeforeMs: number;
  /** Whether the last round found that the peer's disk or this node's disk was rejecting writes. */
  isUnwritable: boolean;
  lastRound: number;
  agreedAtMs: number | null;
}

const ROWS_PER_PAGE = 256;
const ROWS_PER_PAGE_WHILE_SERVING = 32;
/** An exchange that takes this long no longer yields to clients, on either node. */
const EXCHANGE_ALLOWANCE_MS = 30 * 60_000;
const REPORTED_LAG_MS = 30_000;
const LEAVES_PER_ANSWER = 64;
const RETRY_MS = 5_000;
const IDLE_ROUND_EVERY_MS = 10_000;

export class AntiEntropy {
  readonly #peers = new Map<NodeId, Peer>();
  readonly #counts = { rowsCompared: 0, rowsRepaired: 0, messages: 0, bytes: 0, rounds: 0, equalRounds: 0, failedRounds: 0 };
  readonly #pace: RateLimit;
  readonly #rowsPerPage = (): number =>
    Math.min(
      this.settings.rowsPerPage ?? knob(ROWS_PER_PAGE),
      this.ports.scheduler.isServing ? ROWS_PER_PAGE_WHILE_SERVING : Infinity,
    );

  #nextRoundMs: number;
  #exchange: TreeExchange | null = null;
  #exchangeStartMs = 0;
  readonly #lag = (): number =>
    this.#exchange === null ? 0 : (this.ports.clock.monotonicMs() - this.#exchangeStartMs) / EXCHANGE_ALLOWANCE_MS;
  /** The highest lag that a peer has recently reported for its own exchange. */
  #reported = { lag: 0, untilMs: 0 };
  readonly #lagOfPeers = (): number => (this.ports.clock.monotonicMs() < this.#reported.untilMs ? this.#reported.lag : 0);
  readonly #cancelChecks: Cancel;

  constructor(
    private readonly ports: AntiEntropyPorts,
    private readonly settings: AntiEntropySettings = ANTI_ENTROPY_SETTINGS,
  ) {
    this.#pace = new RateLimit(settings.bytesPerSecond, BACKGROUND_BURST_MS);
    ports.scheduler.watchLag('anti-entropy', () => Math.max(this.#lag(), this.#lagOfPeers()));
    this.#nextRoundMs = ports.clock.monotonicMs() + settings.roundEveryMs * ports.random.fraction();
    this.#cancelChecks = repeat(
      pollTimers(ports.clock, IDLE_ROUND_EVERY_MS),
      () => settings.lookEveryMs,
      () => this.#check(),
    );
  }

  compareSoon(node: NodeId): void {
    this.#peer(node).isRequested = true;
  }

  /**
   * Responds to a peer's tree comparison request from durable state.
   * @throws STORE_RECORD_CORRUPT if the request is malformed
   */
  answer(request: TreeRequestBody, settle: SettleSlice<PeerReplyBody>): void {
    const { tree, walker } = this.ports;
    const slots = this.ports.view.sharedSlots.get(request.from) ?? NO_SLOTS;
    if (request.kind === 'tree')
      return settle({
        kind: 'tree',
        answer: tree.isReady && this.ports.hasVoteForAll(slots) ? answerDiff(tree.over(slots), request.question) : null,
      });
    const { lag } = request;
    if (typeof lag === 'number' && lag >= this.#lagOfPeers())
      this.#reported = { lag, untilMs: this.ports.clock.monotonicMs() + REPORTED_LAG_MS };
    const leaves = decodeLeaves(request.leaves).slice(0, LEAVES_PER_ANSWER);
    const shared = leaves.filter((leaf) => slots[slotOfLeaf(leaf)] === 1);
    const rowCount = this.#rowsPerPage();
    const list = (cursor: Iterable<RowKey>): PeerReplyBody => {
      const { rows, more } = tree.list(cursor, null, rowCount);
      return { kind: 'leaves', rows: encodeLeafRows(rows), more };
    };
    walker.byToken({ kind: 'anti-entropy', ranges: rangesOfLeaves(shared), after: request.after, rowCount }, list, settle);
  }

  stats(): AntiEntropyStats {
    const nowMs = this.ports.clock.monotonicMs();
    const agreedAgoMs: Record<NodeId, number | null> = {};
    for (const node of this.ports.view.sharedSlots.keys()) {
      const agreedAtMs = this.#peers.get(node)?.agreedAtMs ?? null;
      agreedAgoMs[node] = agreedAtMs === null ? null : nowMs - agreedAtMs;
    }
    return { ...this.#counts, isReady: this.ports.tree.isReady, agreedAgoMs };
  }

  stop(): void {
    this.#cancelChecks();
    this.#exchange?.stop();
  }

  #check(): void {
    const {
      tree,
      clock,
      random,
      isDown,
      isReceivingHints,
      view: { sharedSlots },
      hasVoteForAll,
    } = this.ports;
    const nowMs = clock.monotonicMs();
    const peers = [...sharedSlots.keys()].map((node) => this.#peer(node));
    for (const peer of peers) {
      const isDownNow = isDown(peer.node);
      if (peer.wasDown && !isDownNow) {
        peer.isRequested = true;
        peer.notBeforeMs = 0;
      }
      peer.wasDown = isDownNow;
    }
    if (this.#exchange !== null || !tree.isReady) return;
    const isDue = nowMs >= this.#nextRoundMs;
    const waiting = peers
      .filter(
        (peer) =>
          !peer.wasDown &&
          !isReceivingHints(peer.node) &&
          nowMs >= peer.notBeforeMs &&
          hasVoteForAll(sharedSlots.get(peer.node)!),
      )
      .sort((a, b) => a.lastRound - b.lastRound);
    const next = waiting.find((peer) => peer.isRequested) ?? (isDue ? waiting[0] : undefined);
    if (isDue) this.#nextRoundMs = nowMs + this.settings.roundEveryMs * (0.8 + 0.4 * random.fraction());
    if (next !== undefined) this.#compareWith(next, sharedSlots.get(next.node)!);
  }

  #compareWith(peer: Peer, slots: Uint8Array): void {
    assert(this.#exchange === null, 'one tree exchange runs at a time');
    assert(peer.node !== this.ports.view.self, 'a node does not compare its tree with itself');
    peer.lastRound = ++this.#counts.rounds;
    peer.isRequested = false;
    const { clock } = this.ports;
    this.#exchangeStartMs = clock.monotonicMs();
    const ended = (outcome: ExchangeOutcome): void => {
      this.#exchange = null;
      peer.isUnwritable = outcome === 'unwritable';
      if (outcome === 'equal') {
        this.#counts.equalRounds++;
        peer.agreedAtMs = clock.monotonicMs();
      } else if (outcome !== 'compared') {
        if (outcome === 'failed') this.#counts.failedRounds++;
        peer.isRequested = true;
        peer.notBeforeMs = clock.monotonicMs() + RETRY_MS;
      }
    };
    try {
      this.#exchange = new TreeExchange(
        this.ports,
        peer.node,
        slots,
        this.#pace,
        this.#rowsPerPage,
        this.#lag,
        this.#counts,
        peer.isUnwritable,
        ended,
      );
    } catch (error) {
      rethrowViolation(error);
      return ended('failed'); // an unreadable table is handled elsewhere
    }
    this.#exchange.start();
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = { node, wasDown: false, isRequested: false, notBeforeMs: 0, isUnwritable: false, lastRound: 0, agreedAtMs: null };
      this.#peers.set(node, peer);
    }
    return peer;
  }
}

const NO_SLOTS = new Uint8Array(0);
