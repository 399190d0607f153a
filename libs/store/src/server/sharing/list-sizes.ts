/**
 * Tracks the size of each list on this node. One scan after each start adds up the records, and every durable change to a record
 * that the scan has passed is added too. Storing the sizes would cost a write per change, and a new data format.
 *
 * The size of a damaged record is unknown, so its items count twice from their repair until the next start.
 */
import type { RowKey } from '@app/contracts';
import { ROWS_START, rowOfRecordKey } from '../../core/row/row-keys.js';
import { itemBytesIn } from '../../node/rows/record-growth.js';
import { unlessCorrupt } from '../../node/rows/row-records.js';
import type { StoreNode } from '../../node/store-node.js';
import { MAX_KEY_BYTES, type StorageEngine } from '../../ports/storage-engine.js';
import type { Cancel, Clock } from '@app/time';
import { NAMES_MAX, OTHER_LISTS, usageNameOf } from './store-usage.js';

const END = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
const STEP_BYTES = 128 * 1024;
/** Ends a step early if the pages come from a disk, because each of those reads blocks the event loop. */
const STEP_MAX_MS = 2;
/** A step that takes longer has met a slow disk. The scan then rests for a multiple of the excess, so that it does not set the p99. */
const SLOW_STEP = { ms: 10, restFactor: 300, restMaxMs: 30_000 };
const RECORD_COST_BYTES = 256;
const RETRY_MS = 1_000;

export class ListSizes {
  /** Lower bounds until `isComplete`. */
  readonly bytes = new Map<string, number>();
  /** The first key that the scan has not passed, or null once it has ended. */
  #next: Uint8Array | null = ROWS_START;
  #cancelStep: Cancel = () => {};

  constructor(
    private readonly node: Pick<StoreNode, 'rows' | 'scheduler' | 'summary' | 'systemRowOf'>,
    private readonly engine: Pick<StorageEngine, 'scan' | 'prefetcher'>,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {
    node.rows.onGrowth = (row, growth) => {
      let sum = 0;
      for (const { key, bytes } of growth) if (this.#next === null || Buffer.compare(key, this.#next) < 0) sum += bytes;
      this.#add(row, sum);
    };
    this.#stepAfter(0);
  }

  get isComplete(): boolean {
    return this.#next === null;
  }

  stop(): void {
    this.#cancelStep();
  }

  #add(row: RowKey, bytes: number): void {
    if (bytes === 0 || this.node.systemRowOf(row)?.isAdmittedAtReserve === true) return;
    const list = usageNameOf(row);
    const name = this.bytes.size < NAMES_MAX || this.bytes.has(list) ? list : OTHER_LISTS;
    this.bytes.set(name, (this.bytes.get(name) ?? 0) + bytes);
  }

  #stepAfter(delayMs: number): void {
    this.#cancelStep = this.node.scheduler.after('summary', delayMs, () => {
      // Repair waits for the tree, so its scan goes first.
      const nextInMs = this.node.summary.tree.isReady ? unlessCorrupt(() => this.#step(), RETRY_MS) : RETRY_MS;
      if (!this.isComplete) this.#stepAfter(nextInMs);
    });
  }

  /** Returns the delay before the next step, in ms. A step that fails changes nothing. */
  #step(): number {
    const found: [RowKey, number][] = [];
    const { isServing } = this.node.scheduler;
    let leftBytes = isServing ? STEP_BYTES : 8 * STEP_BYTES;
    const startMs = this.clock.monotonicMs();
    let next: Uint8Array | null = null;
    this.engine.scan({ start: this.#next!, end: END }, (key, record) => {
      const row = rowOfRecordKey(key);
      // The key of a damaged record may be out of order, so the scan must not resume from it.
      if (row === null || record === null) return true;
      if (leftBytes <= 0 || (found.length > 0 && this.clock.monotonicMs() - startMs >= STEP_MAX_MS)) next = Uint8Array.from(key);
      else found.push([row, itemBytesIn(row, key, record)]);
      leftBytes -= record.length + RECORD_COST_BYTES;
      return next === null;
    });
    for (const [row, bytes] of found) this.#add(row, bytes);
    this.#next = next;
    const excessMs = this.clock.monotonicMs() - startMs - SLOW_STEP.ms;
    const hasDelayedRequests = excessMs > 0 && isServing && this.engine.prefetcher?.isNeeded() === true;
    return hasDelayedRequests ? Math.min(SLOW_STEP.restMaxMs, SLOW_STEP.restFactor * excessMs) : 1;
  }
}
