/**
 * Runs this node's pull rounds with one linked region. A round compares all of the node's slots with a read quorum of the other
 * region, in one epoch of that region, and pulls what is missing. Rounds repair whatever shipping has lost, and only a complete
 * round advances the node's round time (G7).
 *
 * When much may be missing, a round begins with the slots for which this node is the first replica. The local replicas thereby
 * divide the work, and pass the rows to each other.
 *
 * Pulling never restores a vote. A node that lacks one waits for the sync from its own region (G8), which is also much closer.
 */
import { catchError, concat, concatMap, defer, EMPTY, from, ignoreElements, of, Subscription, tap, type Observable } from 'rxjs';
import { assert, TriptychError, type NodeId } from '@app/contracts';
import { RateLimit } from '@app/time';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { SourceQuorums } from '../../core/regions/watermark.js';
import { firstTokenOfSlot } from '../../core/ring/token-allocator.js';
import type { RoundReport } from '../../ports/transport.js';
import { BACKGROUND_BURST_MS } from '../background/background-scheduler.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowRebuild } from '../repair/row-rebuild.js';
import type { SlotSync } from '../repair/slot-sync.js';
import type { LinkedRegion, RegionRing } from './linked-region.js';
import { pause, RegionComparison, type ComparisonPorts } from './region-comparison.js';
import type { RoundTimes } from './round-times.js';

export interface PullRoundsPorts extends ComparisonPorts {
  readonly view: ClusterView;
  readonly slotSync: Pick<SlotSync, 'hasVoteForAll'>;
  readonly rebuild: Pick<RowRebuild, 'waitingCount'>;
  readonly roundTimes: RoundTimes;
}

/** Counts are for this node, since it started or the region was linked. */
export interface RoundStats {
  /** When this node's last complete round began, in Unix milliseconds. Null if there is none, or if it no longer counts. */
  readonly roundAtMs: number | null;
  readonly rounds: number;
  readonly incompleteRounds: number;
  readonly rowsPulled: number;
  /** The size of the listings and rows received. */
  readonly pulledBytes: number;
  /** Why the last round was incomplete, or null. */
  readonly pullProblem: string | null;
}

const ROUND_EVERY_MS = 10_000;
/** The interval for a node without a round time, whose region may be waiting for it. */
const FIRST_ROUND_EVERY_MS = 3_000;
const COMPARE_EVERY_MS = 1_000;
/** For each node and linked region. About 4,000 small rows a second. */
const BYTES_PER_SECOND = 4 * 1024 * 1024;

export class PullRounds {
  readonly #counts = { rounds: 0, incompleteRounds: 0, rowsPulled: 0, pulledBytes: 0 };
  readonly #pace = new RateLimit(BYTES_PER_SECOND, BACKGROUND_BURST_MS);
  #round = Subscription.EMPTY;
  /** The local epoch in which the running round began. */
  #epoch = 0;
  #beganAtMs = -Infinity;
  #comparedAtMs = -Infinity;
  #isBehind = true;
  #progress = 0;
  #problem: string | null = null;

  constructor(
    private readonly ports: PullRoundsPorts,
    private readonly region: LinkedRegion,
  ) {}

  report(): RoundReport {
    const { clusterId } = this.region;
    // After a restart, lost data and damaged rows are known only once the peers have responded and the tree is built.
    const roundAtMs = this.#isReady() ? this.ports.roundTimes.of(clusterId) : null;
    return { clusterId, roundAtMs, progress: roundAtMs === null ? this.#progress : 1 };
  }

  stats(): RoundStats {
    return { roundAtMs: this.report().roundAtMs, ...this.#counts, pullProblem: this.#problem };
  }

  /** Starts a round if one is due. */
  check(): void {
    const { clock, roundTimes } = this.ports;
    const { ring, isDown, clusterId } = this.region;
    if (isDown) this.#isBehind = true;
    if (!this.#round.closed || ring === null || isDown || !this.#isReady()) return;
    const intervalMs = roundTimes.of(clusterId) === null ? FIRST_ROUND_EVERY_MS : ROUND_EVERY_MS;
    if (clock.monotonicMs() - this.#beganAtMs >= intervalMs) this.#begin(ring);
  }

  /** Abandons a round of an earlier local epoch, because it may store rows that have moved to other nodes. */
  epochChanged(): void {
    if (this.#round.closed || this.#epoch === this.ports.view.epoch) return;
    this.stop();
    this.#beganAtMs = -Infinity;
  }

  stop(): void {
    this.#round.unsubscribe();
  }

  #isReady(): boolean {
    const { tree, slotSync, view } = this.ports;
    return tree.isReady && view.isMember(view.self) && slotSync.hasVoteForAll(view.ownSlots);
  }

  #begin(ring: RegionRing): void {
    const { clock, view, roundTimes, rebuild } = this.ports;
    assert(this.#round.closed, 'one pull round runs at a time for each region');
    const startMs = clock.wallMs();
    const { dropCount } = roundTimes;
    const wasIntact = rebuild.waitingCount === 0;
    const quorums = new SourceQuorums(view.ownSlots, ring.rings, replicasRequired('QUORUM', ring.replicationFactor));
    this.#epoch = view.epoch;
    this.#beganAtMs = clock.monotonicMs();
    const problems: string[] = [];
    const firstSlots$ = this.#isBehind ? this.#pullFirstSlots(ring) : EMPTY;
    this.#round = concat(firstSlots$, this.#pull(ring, quorums)).subscribe({
      next: (problem) => problems.push(problem),
      complete: () => {
        const isIntact = wasIntact && roundTimes.dropCount === dropCount;
        const isComplete = quorums.slotsLeft === 0 && isIntact;
        if (isComplete) roundTimes.set(this.region.clusterId, startMs);
        else this.#counts.incompleteRounds++;
        this.#counts.rounds++;
        this.#isBehind = !isComplete;
        const reason = isIntact ? (problems.at(-1) ?? 'the region is unreachable') : 'this node has lost or damaged rows';
        this.#problem = isComplete ? null : reason;
      },
      // Any error that gets here is a local bug, which must end the process.
      error: (error: unknown) =>
        clock.after(0, () => {
          throw error;
        }),
    });
  }

  #pullFirstSlots(ring: RegionRing): Observable<never> {
    const { rings, self, ownSlots } = this.ports.view;
    const slots = ownSlots.map((isOwn, slot) =>
      Number(isOwn === 1 && rings[0]!.replicas(firstTokenOfSlot(slot))[0]!.node === self),
    );
    const quorums = new SourceQuorums(slots, ring.rings.slice(0, 1), 1);
    const onProgress = (slotsDone: number): void => {
      this.#progress = Math.max(this.#progress, (slotCount(slots) - quorums.slotsLeft + slotsDone) / slotCount(slots));
    };
    return this.#pull(ring, quorums, onProgress).pipe(ignoreElements());
  }

  /** Compares with one source after another until the quorums are met. Emits the reason for each source that did not count. */
  #pull({ rings, epoch }: RegionRing, quorums: SourceQuorums, onProgress = (_slotsDone: number): void => {}): Observable<string> {
    const { ports, region } = this;
    const compareWith = (source: NodeId): Observable<string> => {
      const slots = quorums.slotsFor(source);
      if (region.isDown || !slots.includes(1)) return EMPTY;
      const options = { region, source, epoch, slots, pace: this.#pace, counts: this.#counts };
      const comparison = new RegionComparison(ports, { ...options, onProgress: (share) => onProgress(share * slotCount(slots)) });
      return pause(ports.clock, Math.max(0, this.#comparedAtMs + COMPARE_EVERY_MS - ports.clock.monotonicMs())).pipe(
        tap(() => (this.#comparedAtMs = ports.clock.monotonicMs())),
        concatMap(() => comparison.run()),
        catchError((error: unknown) => {
          if (error instanceof TriptychError) return of(`the comparison with ${source} failed: ${error.message}`);
          throw error;
        }),
        concatMap((problem) => {
          if (problem !== null) return of(problem);
          quorums.count(source);
          onProgress(0);
          return EMPTY;
        }),
      );
    };
    return defer(() => from(this.#inOrder(rings.flatMap(({ members }) => members.map(({ node }) => node))))).pipe(
      concatMap(compareWith),
    );
  }

  /** Each local node starts at a different source, which spreads the load. Sources that seem to be down come last. */
  #inOrder(nodes: readonly NodeId[]): NodeId[] {
    const { self, peers } = this.ports.view;
    const sources = [...new Set(nodes)];
    const first = peers.filter((peer) => peer < self).length % sources.length;
    const isDown = (node: NodeId): number => Number(this.region.isNodeDown(node));
    return [...sources.slice(first), ...sources.slice(0, first)].sort((a, b) => isDown(a) - isDown(b));
  }
}

const slotCount = (slots: Uint8Array): number => slots.reduce((sum, isSet) => sum + isSet, 0);
