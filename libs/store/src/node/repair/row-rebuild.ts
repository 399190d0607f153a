/**
 * Rebuilds damaged rows from other replicas and restores their vote. A damaged copy may have lost acknowledged writes, so it
 * needs a full, durable sync from N - W + 1 other replicas that have a vote. A single source could lack an acknowledged add (row
 * model, F9b).
 *
 * There is one exception. After an unclean stop, a replica may have no vote only because it could lack the last writes to a
 * periodic table. Such a replica is accepted as a source, provided that the row is synced from all other replicas. Otherwise that
 * replica and the damaged row would wait for each other forever.
 *
 * The sync waits for all writes that were in flight when the damage occurred. Such a write may have counted the lost copy towards
 * its quorum and not yet reached the other replicas (F9c). If the other replicas are permanently gone, an administrator can
 * accept what remains (docs/operate/recovery.md).
 */
import { assert, LONGEST_WRITE_MS, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { decodeDifference, encodeKnowledge, type RowDifference } from '../../core/row/row-difference.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { backgroundCall, type RowPeerPorts, type SettleReply } from '../ask-peer.js';
import type { DecreeVotes } from '../conditions/decree-votes.js';
import { rowId } from '../rows/row-records.js';
import { isContained } from '../containment.js';

const RETRY_MS = 1_000;
const PULL_TIMEOUT_MS = 5_000;

export interface RowRebuildPorts extends RowPeerPorts {
  readonly view: Pick<ClusterView, 'placementOf' | 'replicationFactor'>;
  readonly takeVotes: DecreeVotes['take'];
}

export class RowRebuild {
  readonly #waiting = new Map<string, { key: RowKey; notBeforeMs: number; isBlocked?: boolean }>();
  #dueMs = Infinity;
  #cancelTimer: Cancel = () => {};
  #isStopped = false;
  rebuiltCount = 0;

  constructor(private readonly ports: RowRebuildPorts) {}

  get waitingCount(): number {
    return [...this.#waiting.values()].filter(({ key }) => this.ports.view.placementOf(key) !== null).length;
  }

  /** The row that has waited longest for other replicas, as `table/row`. */
  get firstWaiting(): string | null {
    const key = this.damagedRows.find((one) => !this.isBlocked(one) && this.ports.view.placementOf(one) !== null);
    return key === undefined ? null : `${key.table}/${key.row}`;
  }

  /** All rows that are known to be damaged, including those that have moved to other nodes. */
  get damagedRows(): RowKey[] {
    return [...this.#waiting.values()].map(({ key }) => key);
  }

  /** The waiting rows that a source or this node cannot process. Waiting does not rebuild them (containment.ts). */
  get blockedRows(): RowKey[] {
    const blocked = [...this.#waiting.values()].filter(({ isBlocked }) => isBlocked === true).map(({ key }) => key);
    return blocked.filter((key) => this.ports.view.placementOf(key) !== null);
  }

  isBlocked(key: RowKey): boolean {
    return this.#waiting.get(rowId(key))?.isBlocked === true;
  }

  /** Queues a newly damaged row. If the row is already queued, its wait restarts. */
  damaged(key: RowKey): void {
    this.#waiting.set(rowId(key), {
      key: { table: key.table, row: key.row },
      notBeforeMs: this.ports.clock.monotonicMs() + LONGEST_WRITE_MS,
    });
    this.#schedule(LONGEST_WRITE_MS);
  }

  /** Queues a row that was marked damaged earlier. If the row is already queued, its wait continues. */
  marked(key: RowKey): void {
    if (!this.#waiting.has(rowId(key))) this.damaged(key);
  }

  /**
   * Restores a damaged row's vote after syncing from the reachable replicas. Writes held only by unreachable replicas are lost.
   */
  accept(key: RowKey, settle: (error?: Error) => void): void {
    const others = [...(this.ports.view.placementOf(key)?.others ?? [])];
    const next = (): void => {
      const source = others.shift();
      if (source === undefined) this.#clear(key, settle);
      else this.#pullFrom(key, [source], { votes: 1, all: true }, next, next);
    };
    next();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  #clear(key: RowKey, settle: (error?: Error) => void): void {
    this.ports.rows.clearDamage(key, (error) => {
      if (error === undefined && this.#waiting.delete(rowId(key))) this.rebuiltCount++;
      settle(error);
    });
  }

  #noteIfBlocked(key: RowKey, error: unknown): void {
    const waiting = this.#waiting.get(rowId(key));
    if (waiting !== undefined && isContained(error)) waiting.isBlocked = true;
  }

  #schedule(delayMs: number): void {
    const dueMs = this.ports.clock.monotonicMs() + delayMs;
    if (dueMs >= this.#dueMs || this.#isStopped) return;
    this.#dueMs = dueMs;
    this.#cancelTimer();
    this.#cancelTimer = this.ports.clock.after(delayMs, () => {
      this.#dueMs = Infinity;
      this.#next();
    });
  }

  #next(): void {
    const nowMs = this.ports.clock.monotonicMs();
    const [first] = [...this.#waiting.values()].sort((a, b) => a.notBeforeMs - b.notBeforeMs);
    if (first === undefined || this.#isStopped) return;
    if (first.notBeforeMs > nowMs) return this.#schedule(first.notBeforeMs - nowMs);
    const { view, rows } = this.ports;
    if (!rows.header(first.key).isDamaged) {
      // The row has moved to another node and was dropped (row-release.ts).
      this.#waiting.delete(rowId(first.key));
      return this.#schedule(0);
    }
    const placement = view.placementOf(first.key);
    // A row that has moved to another node waits until it is dropped or assigned back. During a membership change, only the old
    // replicas are used, because only their quorum is sure to hold every acknowledged write.
    const others = placement === null ? [] : placement.others.filter((node) => placement.sets[0]!.includes(node));
    const sourcesNeeded = view.replicationFactor - replicasRequired('QUORUM', view.replicationFactor) + 1;
    const retry = (): void => {
      // Move the row to the end of the queue, so that unreachable replicas do not hold up other rows.
      const waiting = this.#waiting.get(rowId(first.key));
      if (waiting !== undefined) waiting.notBeforeMs = Math.max(waiting.notBeforeMs, nowMs + RETRY_MS);
      this.#schedule(0);
    };
    if (others.length === 0) return retry();
    this.#pullFrom(first.key, others, { votes: sourcesNeeded, all: true }, retry, () => {
      const isDamagedAgain = this.#waiting.get(rowId(first.key))?.notBeforeMs !== first.notBeforeMs;
      if (isDamagedAgain) return this.#schedule(0);
      // The epoch changed during the sync, so the sources may lack writes acknowledged in the new epoch.
      if (view.placementOf(first.key)?.epoch !== placement?.epoch) return retry();
      this.#clear(first.key, (error) => (error === undefined ? this.#schedule(0) : retry()));
    });
  }

  /**
   * Syncs the whole row from one source at a time, until enough sources have been durably merged.
   * @param needed `votes` is the number of voting sources still required. `all` is true as long as no source has failed. While it
   *   is true, the sync also succeeds once every source has been merged.
   */
  #pullFrom(
    key: RowKey,
    sources: NodeId[],
    needed: { readonly votes: number; readonly all: boolean },
    fail: () => void,
    done: () => void,
  ): void {
    assert(needed.votes >= 0, 'a rebuild ends once enough sources have voted');
    if (this.#isStopped) return fail();
    if (needed.votes === 0 || (needed.all && sources.length === 0)) return done();
    const source = sources.shift();
    if (source === undefined) return fail();
    const { rows, ask, clock, takeVotes } = this.ports;
    const context = backgroundCall(clock, 'row-rebuild', PULL_TIMEOUT_MS);
    const merge: SettleReply = (reply, rejection) => {
      this.#noteIfBlocked(key, rejection);
      if (reply?.kind !== 'pulled' || !(reply.vote || reply.isKept))
        return this.#pullFrom(key, sources, { ...needed, all: false }, fail, done);
      const taken = { ...needed, votes: needed.votes - Number(reply.vote) };
      if (reply.difference === null) return this.#pullFrom(key, sources, taken, fail, done);
      let difference: RowDifference;
      try {
        difference = decodeDifference(reply.difference);
      } catch {
        return fail(); // malformed reply
      }
      rows.applyDifference(key, difference, (error) => {
        this.#noteIfBlocked(key, error);
        if (error !== undefined) return fail();
        if (difference.kind === 'deltas' && difference.isPartial) sources.unshift(source);
        const isWhole = difference.kind === 'snapshot' || !difference.isPartial;
        this.#pullFrom(key, sources, isWhole ? taken : needed, fail, done);
      });
    };
    ask(source, key, { kind: 'pull', knowledge: encodeKnowledge(rows.header(key)) }, context, (reply, rejection) =>
      takeVotes(reply?.kind === 'pulled' ? reply.decreeVotes : undefined, (error) => merge(error ? null : reply, rejection)),
    );
  }
}
