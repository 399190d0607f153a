/**
 * Maintains what a node derives from all of its rows: the Merkle tree (row-tree.ts), the item counts (item-counts.ts) and the list
 * sizes (list-sizes.ts). They are held in memory and are updated on every durable change.
 *
 * A clean stop stores them, and the next start loads them (stored-summary.ts). After any other stop, a scan rebuilds them
 * (summary-scan.ts). Storing them with checkpoints would not help after a crash: the log holds only the new value of each record,
 * and bringing a hash or a count up to date needs the old one too.
 *
 * A scan also runs when the replica sets change, one minute after damage is found, and after a stored summary is loaded. The scan
 * after a load prevents an error from persisting across restarts, and finds rows that were corrupted while the
 * node was down. If the tree and the token index disagree, a scan repairs both. The previous values are served until a scan ends.
 */
import { TriptychError, type CountReply, type CountRequest, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { replicaSets } from '../../core/ring/replica-sets.js';
import type { TokenRing } from '../../core/ring/token-ring.js';
import type { RowHeader } from '../../core/row/row-header.js';
import { namesOf } from '../../core/row/row-names.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { RowTree } from '../repair/row-tree.js';
import type { RecordGrowth } from '../rows/record-growth.js';
import type { ItemGains } from '../rows/row-drafts.js';
import { isCorruption, unlessCorrupt } from '../rows/row-records.js';
import type { KeyCursor } from '../walk/key-cursor.js';
import type { TableWalker } from '../walk/table-walker.js';
import { ItemCounts, type CountScope } from './item-counts.js';
import { emptyRowsGained, ListSizes } from './list-sizes.js';
import { decodeSummary, encodeSummary } from './stored-summary.js';
import { SummaryScan, type SummaryScanPorts } from './summary-scan.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface RowSummaryPorts extends SummaryScanPorts {
  readonly engine: Pick<StorageEngine, 'scan' | 'onCleanStop' | 'takeStopNote'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly walker: TableWalker;
  readonly self: NodeId;
  readonly ring: () => TokenRing | null;
  readonly countedTables: readonly string[];
  readonly hasVoteForAll: (slots: Uint8Array) => boolean;
  /** The rows that are known to be damaged, including those that have moved to other nodes. */
  readonly damagedRows: () => readonly RowKey[];
  /** Whether the node needs the tree before it can vote. */
  readonly isAwaited: () => boolean;
}

export interface SummarySettings {
  /** Bytes of records to scan in one slice, or an eighth of this while the scan yields to clients. */
  readonly stepBytes: number;
  /** The delay between loading a stored summary and verifying it. */
  readonly verifyAfterMs: number;
}

export const SUMMARY_SETTINGS: SummarySettings = { stepBytes: 256 * 1024, verifyAfterMs: 60_000 };

/** Statistics since the node started. */
export interface SummaryStats {
  readonly isTreeReady: boolean;
  /** Whether the node has item counts for the current replica sets. */
  readonly areCountsReady: boolean;
  /** 1 if this run began with a stored summary, otherwise 0. */
  readonly loads: number;
  /** Completed scans. */
  readonly scans: number;
  readonly rowsScanned: number;
  /** The number of incorrect leaves and item counts that scans found and that no known damage explains. */
  readonly leavesCorrected: number;
  readonly countsCorrected: number;
}

/** Anti-entropy and item counts wait for the first scan, so it counts as somewhat behind from the start. */
const FIRST_SCAN_LAG = 0.6;
const RETRY_MS = 1_000;
/** A step that takes longer has met a slow disk. A scan that nobody waits for then rests for a multiple of the excess. */
const SLOW_STEP = { ms: 10, restFactor: 300, restMaxMs: 30_000 };
/** By this time, a damaged row has usually been rebuilt, and any related damage has been found. */
const RECOUNT_AFTER_MS = 60_000;
/** Long enough for the comparison that follows a copy. */
const POSTPONED_MS = 5_000;

export class RowSummary {
  readonly tree: RowTree;
  /** @internal */
  readonly sizes = new ListSizes();
  /** Null while the node is not a member. */
  #scope: CountScope | null;
  #counts: ItemCounts | null = null;
  /** Incremented whenever damage is found. The counts are exact if their scan began after the last increment. */
  #damageCount = 0;
  #countedAtDamage = 0;
  #scan: SummaryScan | null = null;
  #cancelStep: Cancel = () => {};
  #cancelRescan: Cancel | null = null;
  #cancelPostponed: Cancel = () => {};
  #isStopped = false;
  readonly #stats = { loads: 0, scans: 0, rowsScanned: 0, leavesCorrected: 0, countsCorrected: 0 };

  constructor(
    private readonly ports: RowSummaryPorts,
    private readonly settings: SummarySettings = SUMMARY_SETTINGS,
  ) {
    const { engine, hashKey, clock } = ports;
    this.tree = new RowTree(ports, () => {
      if (!this.#isStopped && this.#scan?.repairsIndex !== true) this.#beginScan(true);
    });
    this.#scope = this.#scopeOfRing();
    const note = engine.takeStopNote();
    const stored = note === null ? null : decodeSummary(note, hashKey, this.#scope);
    if (stored !== null) {
      this.tree.load(stored.leaves);
      this.#counts = stored.counts;
      if (stored.sizes !== null) this.sizes.adopt(stored.sizes, true);
      this.#stats.loads++;
    }
    ports.scheduler.watchLag('summary', () => (this.#isUrgent ? 1 : this.#isReady ? 0 : FIRST_SCAN_LAG));
    engine.onCleanStop(() => unlessCorrupt(() => this.#encode(), null));
    this.#cancelStep = clock.after(this.#isReady && this.sizes.isComplete ? settings.verifyAfterMs : 0, () => this.#beginScan());
  }

  stats(): SummaryStats {
    return { isTreeReady: this.tree.isReady, areCountsReady: this.#isCurrent(this.#counts), ...this.#stats };
  }

  /** Stops scanning. Changes are still applied, because writes in flight complete before the summary is stored. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelStep();
    this.#cancelRescan?.();
    this.#cancelPostponed();
  }

  /** Must be called for every durable change. */
  changed(key: RowKey, before: RowHeader, after: RowHeader, gains: ItemGains, growth: readonly RecordGrowth[] = []): void {
    const { leaf } = namesOf(key);
    this.tree.changed(key, before, after, leaf);
    this.#counts?.add(key.table, leaf, gains);
    this.#scan?.changed(key, leaf, before, after, gains);
    if (!this.ports.isMeasured(key)) return;
    this.#scan?.grew(key, growth);
    if (!this.sizes.isComplete) return;
    for (const { bytes } of growth) this.sizes.add(key, bytes);
    this.sizes.addEmptyRows(key, emptyRowsGained(before, after));
  }

  /** Must be called when a row is found damaged or its indexes are repaired, because its contribution is then unknown. */
  damaged(key: RowKey): void {
    this.tree.rereadLeafOf(key);
    this.#scan?.tree.rereadLeafOf(key);
    this.#damageCount++;
    if (this.#isStopped) return;
    this.#cancelRescan ??= this.ports.clock.after(RECOUNT_AFTER_MS, () => {
      this.#cancelRescan = null;
      // A running scan is not restarted, because frequent damage would prevent it from finishing.
      if (this.#scan === null) this.#beginScan();
    });
  }

  /**
   * Drops the item counts, and scans for them a few seconds after the last call. Counting would take a quarter of the time in which
   * an empty node copies its rows, and a node without a vote reports no counts.
   */
  postponeCounts(): void {
    this.#counts = null;
    this.#cancelPostponed();
    this.#cancelPostponed = this.ports.clock.after(POSTPONED_MS, () => {
      if (this.#scan === null && !this.#isReady) this.#beginScan();
    });
  }

  ringChanged(): void {
    this.#scope = this.#scopeOfRing();
    // The first scan checks the ring when it ends. Restarting it would delay the tree.
    if (this.#isStopped || !this.tree.isReady || this.#isCurrent(this.#scan === null ? this.#counts : this.#scan.counts)) return;
    this.#beginScan();
  }

  /**
   * @param isSure selects the replica sets to report, by their slots
   * @throws TriptychError REQUEST_INVALID if the table is not counted
   */
  count(request: CountRequest, isSure = this.ports.hasVoteForAll): CountReply {
    if (!this.ports.countedTables.includes(request.table))
      throw new TriptychError('REQUEST_INVALID', `items of table ${String(request.table)} are not counted`);
    return this.#counts?.answer(request, isSure) ?? { ring: '', sets: [] };
  }

  /** A node that is not a member yet has nothing to count. */
  get #isReady(): boolean {
    return this.tree.isReady && (this.#isCurrent(this.#counts) || this.#scope === null);
  }

  #isCurrent(counts: ItemCounts | null): boolean {
    return counts !== null && counts.scope.division.name === this.#scope?.division.name;
  }

  #scopeOfRing(): CountScope | null {
    const { self, countedTables: tables, hashKey } = this.ports;
    const ring = this.ports.ring();
    return ring === null ? null : { division: replicaSets(ring), self, tables, seed: Buffer.from(hashKey).readInt32LE() };
  }

  #beginScan(repairsIndex = this.#scan?.repairsIndex): void {
    const scope = this.#scope;
    const scan = (this.#scan = new SummaryScan(this.ports, scope === null ? null : new ItemCounts(scope), repairsIndex));
    if (!this.sizes.isComplete) this.sizes.adopt(scan.sizes, false);
    // The damage marks of these rows may not be on disk yet.
    for (const key of this.ports.damagedRows()) scan.tree.rereadLeafOf(key);
    this.#stepAfter(0, scan, this.#damageCount);
  }

  #stepAfter(delayMs: number, scan: SummaryScan, damageCount: number): void {
    this.#cancelStep();
    const { scheduler, walker, clock } = this.ports;
    const { rowCount } = scan;
    const budgetBytes = (): number => this.settings.stepBytes / (scheduler.isServing && !this.#isUrgent ? 8 : 1);
    const step = (cursor: KeyCursor): { isDone: boolean; tookMs: number } => {
      const startMs = clock.monotonicMs();
      return { isDone: scan.step(cursor), tookMs: clock.monotonicMs() - startMs };
    };
    this.#cancelStep = walker.byKey({ kind: 'summary', delayMs, from: scan.position, budgetBytes }, step, (result, error) => {
      // After any other failure, the scan's result could be wrong.
      if (error !== undefined && !isCorruption(error)) throw error.cause ?? error;
      this.#stats.rowsScanned += scan.rowCount - rowCount;
      if (result?.isDone === true) this.#endScan(scan, damageCount);
      else this.#stepAfter(result === null ? RETRY_MS : this.#restMs(result.tookMs), scan, damageCount);
    });
  }

  #restMs(tookMs: number): number {
    const { scheduler, walker } = this.ports;
    const excessMs = tookMs - SLOW_STEP.ms;
    const hasDelayedRequests = excessMs > 0 && scheduler.isServing && walker.isCold;
    const mayRest = hasDelayedRequests && this.#isReady && !this.#isUrgent;
    return mayRest ? Math.min(SLOW_STEP.restMaxMs, SLOW_STEP.restFactor * excessMs) : 1;
  }

  /** Whether this node or a rebuilding peer may be unable to vote until the scan ends. */
  get #isUrgent(): boolean {
    return this.#scan?.repairsIndex === true || (!this.tree.isReady && this.ports.isAwaited());
  }

  /** @param damageCount the value of `#damageCount` when the scan began */
  #endScan({ tree, counts, sizes }: SummaryScan, damageCount: number): void {
    const previous = this.#counts;
    this.#scan = null;
    this.#stats.scans++;
    this.sizes.adopt(sizes, true);
    this.#stats.leavesCorrected += this.tree.replaceWith(tree);
    if (
      this.#countedAtDamage === this.#damageCount &&
      previous !== null &&
      previous.scope.division.name === counts?.scope.division.name
    )
      this.#stats.countsCorrected += previous.differences(counts);
    this.#counts = counts;
    this.#countedAtDamage = damageCount;
    const isRecountDue = damageCount !== this.#damageCount && this.#cancelRescan === null;
    if (!this.#isReady || isRecountDue) this.#beginScan();
  }

  /**
   * Stores nothing while a row is damaged. The next run can discover that row only by scanning, and until then it would treat the
   * loaded tree as complete.
   */
  #encode(): Uint8Array | null {
    if (!this.tree.isReady) return null;
    const leaves = this.tree.leaves(); // may find damage
    if (this.ports.damagedRows().length > 0) return null;
    const counts = this.#countedAtDamage === this.#damageCount ? this.#counts : null;
    return encodeSummary({ leaves, counts, sizes: this.sizes.isComplete ? this.sizes : null }, this.ports.hashKey);
  }
}
