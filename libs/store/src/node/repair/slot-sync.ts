/**
 * Syncs whole ring slots to this node, and withholds the node's vote for them until they are complete. Slots are synced after the
 * node detects a lost or old disk, after an unclean stop (periodic tables only), and when a membership change assigns them to
 * this node.
 *
 * Rows in an unsynced slot may lack writes that this node acknowledged. The node therefore does not vote in reads of the slot,
 * and is not a source for repair, anti-entropy or another node's sync. It still accepts and acknowledges writes.
 *
 * A slot is synced once its rows have been durably merged from N - W + 1 other replicas that have a vote, because every
 * acknowledged write is on at least one of those replicas (row model, F9b). Merging from all other replicas is also sufficient,
 * even if they have no vote, because this node then holds everything that still exists. Without this exception, replicas of a
 * `periodic` table that all lost power would wait for each other forever. If W replicas lost their data, acknowledged writes may
 * be gone, and the node reports this (possible-loss.ts). If all of them lost their whole disks, the usual cause is a volume that is
 * not mounted. The slot is then **lost**, and stays unsynced until a disk returns or an operator accepts the loss.
 *
 * After a loss, the sync of a batch counts only if it starts after all writes in flight have ended. Such a write may have
 * counted the lost copy towards its quorum and not yet reached the other replicas (F9c). While it waits, the node copies slots
 * from one source, to shorten the sync that follows. A slot's new owner does not wait: it has acknowledged nothing, and the new epoch
 * fences off earlier writes.
 *
 * Only rows that differ are fetched (slot-pull.ts), so a node with an old disk fetches only what it lacks. Its existing rows are
 * merged rather than discarded, because an old replica state is still valid. The node must not reuse dots that it has forgotten,
 * so it switches to a fresh actor (F10).
 */
import { assert, LONGEST_WRITE_MS, REBUILD_BYTES_PER_SECOND_MAX, type NodeId, type RowKey } from '@app/contracts';
import { type Cancel, RateLimit } from '@app/time';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { slotOf, SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { tokenOf } from '../../core/ring/token.js';
import { nodeKey } from '../../core/row/row-keys.js';
import {
  decodeUnsynced,
  encodeUnsynced,
  PERIODIC_UNSYNCED,
  slotMap,
  SYNCED,
  UNSYNCED,
  UNSYNCED_REASONS,
  type UnsyncedReason,
  type UnsyncedSlots,
} from '../../core/sync/unsynced-slots.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { BACKGROUND_BURST_MS } from '../background/background-scheduler.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { PossibleLoss, type LossReport } from './possible-loss.js';
import { SlotPull, type SlotPullPorts } from './slot-pull.js';
import { SlotSource, type SlotSourcePorts } from './slot-source.js';
import { SortedCopies } from './sorted-copy.js';
import type { SyncCounts } from './source-session.js';
import { rethrowViolation } from '../store-error.js';

export interface SlotSyncSettings {
  /** The rate at which this node fetches rows, before compression. */
  readonly bytesPerSecond: number;
  /** The size of the pages that this node sends, before compression; at most 256 KiB. Reading a page blocks other requests. */
  readonly pageBytes: number;
  /** A copy in key order begins if a batch lacks this many whole Merkle leaves. The default is about 500 rows in the ring. @internal */
  readonly copyFromLeaves: number;
}

export const SLOT_SYNC_SETTINGS: SlotSyncSettings = {
  bytesPerSecond: REBUILD_BYTES_PER_SECOND_MAX,
  pageBytes: 64 * 1024,
  copyFromLeaves: 32,
};

export interface SlotSyncPorts extends SlotPullPorts, SlotSourcePorts {
  readonly engine: StorageEngine;
  readonly view: Pick<ClusterView, 'self' | 'sourcesOf' | 'ownSlots' | 'replicationFactor'>;
  readonly isDown: (node: NodeId) => boolean;
  readonly wasPeriodic: (table: string) => boolean;
  /** Called whenever slots lose their vote. */
  readonly onUnsynced?: () => void;
  readonly renewActor: () => void;
  /** Whether the Merkle tree is complete, so that slots can be compared by hash. */
  readonly isTreeReady: () => boolean;
  /** Whether a slot can be lost. Otherwise, it is served empty. @internal */
  readonly awaitsLostStores?: boolean;
}

export interface SlotSyncStats extends Readonly<SyncCounts> {
  readonly waitingSlots: number;
  readonly reason: UnsyncedReason | null;
  readonly syncedSlots: number;
  /** The current rate limit, or null if there is none. */
  readonly bytesPerSecond: number | null;
  readonly failures: number;
  /** Set if acknowledged writes may have been lost. */
  readonly possibleLoss: LossReport | null;
}

const RECORD_KEY = nodeKey('n\0unsynced');
/**
 * Slots per batch. Whenever a damaged row blocks a step, the batch size is divided by four, so that the row's slot is soon
 * isolated. The size is reset once all slots are synced.
 */
const SLOTS_AT_ONCE = 256;
const RETRY_MS = 1_000;
/** Long enough that the checks of lost slots leave time for the other slots. */
const LOST_RETRY_MS = 5_000;
/** How often to check whether the directory is confirmed and the Merkle tree is ready. */
const LOOK_MS = 100;
/** How long to wait for this node's tree. Comparing leaves is much faster than comparing all rows. */
const TREE_PATIENCE_MS = 60_000;

export class SlotSync {
  readonly possibleLoss: PossibleLoss;
  readonly source: SlotSource;
  #slots: Uint8Array;
  #unsyncedCount: number;
  #reason: UnsyncedReason;
  #notBeforeMs = 0;
  /**
   * Where the search for the next batch starts. It advances after a failure, so that a batch with unreachable sources does not
   * block the other slots.
   */
  #nextSlot = 0;
  #slotsAtOnce = SLOTS_AT_ONCE;
  /** The slots that were copied, or could not be copied, during the wait for writes in flight. */
  readonly #copied = new Set<number>();
  /** The lost slots, with the time at which to look at their sources again. */
  readonly #lostSlots = new Map<number, number>();
  readonly #canStream = new Map<NodeId, boolean>();
  readonly #copies: SortedCopies;
  readonly #pace: RateLimit;
  readonly #counts = { syncedSlots: 0, rowsCompared: 0, rowsPulled: 0, rowsStreamed: 0, rowsSorted: 0, bytes: 0, failures: 0 };
  #pull: SlotPull | null = null;
  #cancelTimer: Cancel = () => {};
  #isStopped = false;
  readonly #onSynced = new Set<() => void>();

  constructor(
    private readonly ports: SlotSyncPorts,
    settings: Partial<SlotSyncSettings> = {},
  ) {
    const { bytesPerSecond, pageBytes, copyFromLeaves } = { ...SLOT_SYNC_SETTINGS, ...settings };
    this.#copies = new SortedCopies((source) => this.#wantedFrom(source), copyFromLeaves);
    this.#pace = new RateLimit(bytesPerSecond, BACKGROUND_BURST_MS);
    this.source = new SlotSource(
      ports,
      (slots) => ({
        vote: this.hasVoteForAll(slotMap(slots)),
        isKept: !this.#hasLost(slots),
        ...(this.#isEmptied(slots) && { isEmptied: true }),
      }),
      pageBytes,
    );
    this.possibleLoss = new PossibleLoss(ports.engine, ports.clock);
    ({ slots: this.#slots, reason: this.#reason } = loadUnsynced(ports.engine));
    this.#unsyncedCount = this.#slots.reduce((sum, slot) => sum + Number(slot !== SYNCED), 0);
    if (this.#unsyncedCount === 0) return;
    // The record outlives a complete sync if it also names slots of other nodes. Its reason must not apply to a later loss.
    if (this.waitingSlots === 0 && ports.view.ownSlots.includes(1)) this.#reason = 'joining';
    // The loss happened at some unknown time before this start, so wait for the full period.
    this.#notBeforeMs = ports.clock.monotonicMs() + LONGEST_WRITE_MS;
    this.#schedule(0);
  }

  /** Changes the rate limit. The new limit also applies to a running sync. */
  setRate(bytesPerSecond: number): void {
    this.#pace.setRate(bytesPerSecond, this.ports.clock.monotonicMs());
  }

  hasVote(key: RowKey): boolean {
    if (!this.ports.isDirectoryKnown()) return false;
    if (this.#unsyncedCount === 0) return true;
    return this.#votesWith(this.#slots[slotOf(tokenOf(key.table, key.row))]!, key.table);
  }

  /** Returns whether this node has all writes to the row, except possibly the last periodic writes before an unclean stop. */
  hasKept(key: RowKey): boolean {
    return this.ports.isDirectoryKnown() && this.#slots[slotOf(tokenOf(key.table, key.row))] !== UNSYNCED;
  }

  /**
   * Returns whether this node has a vote in all the given slots.
   * @param slots a mask over the ring, with 1 for each selected slot
   */
  hasVoteForAll(slots: Uint8Array): boolean {
    if (!this.ports.isDirectoryKnown()) return false;
    if (this.#unsyncedCount === 0) return true;
    for (let slot = 0; slot < slots.length; slot++) if (slots[slot] === 1 && this.#slots[slot] !== SYNCED) return false;
    return true;
  }

  /** Returns a mask with 1 for each slot in which this node has no vote for the table, or null if it has all its votes. */
  slotsWithoutVote(table: string): Uint8Array | null {
    if (!this.ports.isDirectoryKnown()) return new Uint8Array(SLOT_COUNT).fill(1);
    if (this.waitingSlots === 0) return null;
    return this.#slots.map((slot) => Number(!this.#votesWith(slot, table)));
  }

  #votesWith(slot: number, table: string): boolean {
    return slot === SYNCED || (slot === PERIODIC_UNSYNCED && !this.ports.wasPeriodic(table));
  }

  get waitingSlots(): number {
    if (this.#unsyncedCount === 0) return 0;
    const own = this.ports.view.ownSlots;
    let count = 0;
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (this.#slots[slot] !== SYNCED && own[slot] === 1) count++;
    return count;
  }

  /** @internal */
  get hasLostSlots(): boolean {
    return this.#lostSlots.size > 0;
  }

  /** Whether the row's slot is lost, or may turn out to be once all of its sources have responded. @internal */
  mayBeLost(key: RowKey): boolean {
    if (this.#unsyncedCount === 0) return false;
    const slot = slotOf(tokenOf(key.table, key.row));
    return this.#lostSlots.has(slot) || this.#isEmptied([slot]);
  }

  /** Lets the empty disk count as an old copy, from which the lost slots can be synced. @internal */
  acceptLoss(): void {
    if (this.#reason !== 'lost-disk') return;
    this.#reason = 'old-disk';
    this.#lostSlots.clear();
    this.rewriteRecord();
  }

  get isAmnesic(): boolean {
    return isWorse(this.#reason, 'unclean-stop') && this.waitingSlots > 0;
  }

  /**
   * Marks slots whose rows may lack acknowledged writes. The node loses its vote for these slots immediately. A node that gains
   * or regains a slot calls this method before serving the slot. Any old rows that the node still has are merged.
   * @param scope PERIODIC_UNSYNCED to affect only periodic tables
   * @param beside mutations to write in the same batch
   * @param settled called once the change is durable
   */
  markUnsynced(
    slots: Iterable<number>,
    reason: UnsyncedReason,
    {
      scope = UNSYNCED,
      beside = [],
      settled = () => {},
    }: { scope?: number; beside?: readonly Mutation[]; settled?: (error?: Error) => void } = {},
  ): void {
    this.#pull?.stop();
    this.#pull = null;
    for (const slot of slots) {
      if (this.#slots[slot] === SYNCED) this.#unsyncedCount++;
      this.#slots[slot] = Math.max(this.#slots[slot]!, scope);
    }
    assert(this.#unsyncedCount <= SLOT_COUNT, 'each unsynced slot is counted once');
    this.#copied.clear();
    this.#copies.clear();
    if (isWorse(reason, this.#reason)) this.#reason = reason;
    this.ports.renewActor();
    this.ports.onUnsynced?.();
    const isNewOwner = reason === 'joining' || reason === 'regained';
    const waitMs = isNewOwner ? 0 : LONGEST_WRITE_MS;
    this.#notBeforeMs = Math.max(this.#notBeforeMs, this.ports.clock.monotonicMs() + waitMs);
    this.ports.engine.write([...beside, this.#record()], (error) => {
      if (error === undefined) this.#schedule(0);
      settled(error);
    });
  }

  rewriteRecord(): void {
    this.ports.engine.write([this.#record(), this.possibleLoss.record()], () => {});
  }

  sourcesChanged(): void {
    this.#pull?.stop();
    this.#pull = null;
    for (const slot of this.#lostSlots.keys()) if (this.ports.view.sourcesOf(slot) === null) this.#lostSlots.delete(slot);
    if (this.#unsyncedCount > 0) this.#schedule(0);
  }

  onSynced(listener: () => void): Cancel {
    this.#onSynced.add(listener);
    return () => void this.#onSynced.delete(listener);
  }

  stats(): SlotSyncStats {
    const waitingSlots = this.waitingSlots;
    return {
      ...this.#counts,
      bytesPerSecond: this.#pace.perSecond === Infinity ? null : this.#pace.perSecond,
      waitingSlots,
      reason: waitingSlots === 0 ? null : this.#reason,
      possibleLoss: this.possibleLoss.report,
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    this.#pull?.stop();
  }

  #schedule(delayMs: number): void {
    this.#cancelTimer();
    if (this.#isStopped) return;
    this.#cancelTimer = this.ports.clock.after(delayMs, () => this.#next());
  }

  #next(): void {
    const {
      clock,
      engine,
      isDirectoryKnown,
      isTreeReady,
      isDown,
      view: { replicationFactor },
    } = this.ports;
    if (this.#isStopped || this.#pull !== null || engine.state !== 'open') return;
    const leftMs = this.#notBeforeMs - clock.monotonicMs();
    if (!isDirectoryKnown() || (!isTreeReady() && leftMs > -TREE_PATIENCE_MS)) return this.#schedule(LOOK_MS);
    const isEarly = leftMs > 0;
    const batch = this.#nextBatch(isEarly);
    if (batch === null && isEarly) return this.#schedule(leftMs);
    if (batch === null) {
      if (this.hasLostSlots) this.#schedule(RETRY_MS);
      return engine.resumeCheckpoints();
    }
    const { slots } = batch;
    const rankOf = (node: NodeId): number => (isDown(node) ? 2 : Number(this.#canStream.get(node) === false));
    const sources = batch.sources.toSorted((a, b) => rankOf(a) - rankOf(b));
    const needed = replicationFactor - replicasRequired('QUORUM', replicationFactor) + 1;
    const pull = new SlotPull(
      this.ports,
      { slots, sources, needed: isEarly ? 1 : needed, hasVote: (key) => this.hasVote(key), copies: this.#copies },
      this.#pace,
      this.#counts,
      (outcome) => {
        assert(this.#pull === pull, 'a sync that began before the latest loss or epoch does not count (F9)');
        this.#pull = null;
        for (const [node, canStream] of pull.canStream) this.#canStream.set(node, canStream);
        // A node that only gains the slots has all of their replicas as its sources.
        const hasOwnCopy = sources.length < replicationFactor && !this.#isEmptied(slots);
        const isLost = !hasOwnCopy && pull.emptiedSourceCount === sources.length;
        if (outcome === 'complete') this.#setLost(slots, isLost);
        if (isEarly || (outcome === 'complete' && isLost)) {
          for (const slot of slots) this.#copied.add(slot);
          this.#schedule(0);
        } else if (outcome === 'complete') this.#synced(slots, pull.amnesicSources);
        else {
          this.#counts.failures++;
          // The sync may be blocked for days, and each attempt would defer the checkpoint further.
          engine.resumeCheckpoints();
          this.#nextSlot = (slots.at(-1)! + 1) % SLOT_COUNT;
          if (outcome === 'damaged') this.#slotsAtOnce = Math.max(1, slots.length >> 2);
          this.#schedule(RETRY_MS);
        }
      },
    );
    this.#pull = pull;
    pull.start();
  }

  /** Returns the next unsynced slots that share the same sources. Skips slots that this node does not currently hold. */
  #nextBatch(isEarly: boolean): { slots: number[]; sources: readonly NodeId[] } | null {
    const slots: number[] = [];
    let sources: readonly NodeId[] | null = null;
    const nowMs = this.ports.clock.monotonicMs();
    for (let i = 0; i < SLOT_COUNT && slots.length < this.#slotsAtOnce; i++) {
      const slot = (this.#nextSlot + i) % SLOT_COUNT;
      if (this.#slots[slot] === SYNCED || (isEarly && this.#copied.has(slot))) continue;
      if (nowMs < (this.#lostSlots.get(slot) ?? nowMs)) continue;
      const theirs = this.ports.view.sourcesOf(slot);
      if (theirs === null) continue;
      sources ??= theirs;
      if (sources.length === theirs.length && theirs.every((node) => sources!.includes(node))) slots.push(slot);
    }
    return sources === null ? null : { slots: slots.sort((a, b) => a - b), sources };
  }

  #wantedFrom(source: NodeId): number[] {
    return [...allSlots()].filter((slot) => this.#slots[slot] === UNSYNCED && this.ports.view.sourcesOf(slot)?.includes(source));
  }

  /** Returns whether this node may have lost durable writes in any of the slots. Newly gained slots do not count. */
  #hasLost(slots: readonly number[]): boolean {
    return isWorse(this.#reason, 'unclean-stop') && slots.some((slot) => this.#slots[slot] === UNSYNCED);
  }

  #setLost(slots: readonly number[], isLost: boolean): void {
    const retryAtMs = this.ports.clock.monotonicMs() + LOST_RETRY_MS;
    for (const slot of slots) {
      if (isLost) this.#lostSlots.set(slot, retryAtMs);
      else this.#lostSlots.delete(slot);
    }
  }

  #isEmptied(slots: readonly number[]): boolean {
    return this.ports.awaitsLostStores === true && this.#reason === 'lost-disk' && this.#hasLost(slots);
  }

  #synced(slots: readonly number[], amnesicSources: readonly NodeId[]): void {
    const { self, replicationFactor } = this.ports.view;
    assert(
      this.ports.clock.monotonicMs() >= this.#notBeforeMs,
      'a slot votes again only after the writes in flight have ended (F9)',
    );
    assert(
      slots.every((slot) => this.#slots[slot] !== SYNCED),
      'only unsynced slots are synced',
    );
    const amnesic = this.#hasLost(slots) ? [self, ...amnesicSources] : amnesicSources;
    const mayLackWrites = amnesic.length >= replicasRequired('QUORUM', replicationFactor);
    if (mayLackWrites) this.possibleLoss.add(slots.length, amnesic);
    for (const slot of slots) this.#slots[slot] = SYNCED;
    this.#unsyncedCount -= slots.length;
    assert(this.#unsyncedCount >= 0, 'each synced slot was counted as unsynced');
    this.#counts.syncedSlots += slots.length;
    // The node votes without waiting for this write. If the write is lost, the sync is merely repeated.
    this.ports.engine.write([this.#record(), ...(mayLackWrites ? [this.possibleLoss.record()] : [])], () => {
      if (this.waitingSlots > 0) return this.#schedule(0);
      this.ports.engine.resumeCheckpoints();
      this.#reason = 'joining';
      this.#slotsAtOnce = SLOTS_AT_ONCE;
      if (!this.#isStopped) for (const listener of [...this.#onSynced]) listener();
    });
  }

  #record(): Mutation {
    return {
      key: RECORD_KEY,
      value: this.#unsyncedCount === 0 ? null : encodeUnsynced({ slots: this.#slots, reason: this.#reason }),
    };
  }
}

export function* allSlots(): Generator<number> {
  for (let slot = 0; slot < SLOT_COUNT; slot++) yield slot;
}

function loadUnsynced(engine: StorageEngine): UnsyncedSlots {
  try {
    const bytes = engine.get(RECORD_KEY);
    return bytes === undefined ? { slots: new Uint8Array(SLOT_COUNT), reason: 'joining' } : decodeUnsynced(bytes);
  } catch (error) {
    rethrowViolation(error);
    return { slots: new Uint8Array(SLOT_COUNT).fill(UNSYNCED), reason: 'lost-disk' };
  }
}

const isWorse = (reason: UnsyncedReason, than: UnsyncedReason): boolean =>
  UNSYNCED_REASONS.indexOf(reason) > UNSYNCED_REASONS.indexOf(than);
