/**
 * Detects corruption in data that is never read. The scrubber repeatedly checks records and rows (row-check.ts), the Merkle tree,
 * and the files needed for recovery, all in the background.
 *
 * Derived data (the order index, the token index and tree leaves) is repaired immediately. Lost data can be restored only from
 * other replicas, so the affected row is marked damaged, loses its vote and is rebuilt (F8, row-rebuild.ts). If a token index
 * entry is intact but its row is missing, the row counts as lost.
 *
 * Records are scanned in key order, because a scan in token order would skip any row that is missing from the token index. The
 * tree is checked after the records, because the tree check uses the repaired index.
 *
 * When a checkpoint finds damaged records, they are repaired immediately. No checkpoint can succeed until then, and the regular
 * pass could take days to reach them.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { type Cancel, type Clock, RateLimit } from '@app/time';
import { decodeHint, hintKey, targetOf } from '../../core/hints/hint-record.js';
import { LEAF_COUNT } from '../../core/merkle/merkle-tree.js';
import { decodeDelta } from '../../core/row/delta.js';
import { OWNER_ENTRIES } from '../../core/row/owner-entries.js';
import { sameBytes } from '../../core/row/row-header.js';
import { isNodeKey, nodeKey, ROWS_START, rowOfRecordKey, RowKeys } from '../../core/row/row-keys.js';
import { rowOfTokenIndexKey, tokenIndexKey } from '../../core/row/token-index.js';
import { MAX_KEY_BYTES, type FileDamage } from '../../ports/storage-engine.js';
import { BACKGROUND_BURST_MS } from '../background/background-scheduler.js';
import { RowCheck, type RowCheckPorts, type RowFinding } from './row-check.js';
import { unlessCorrupt } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import type { IndexedLists } from '../owners/indexed-lists.js';
import { startsWith } from '../walk/prefix-page.js';
import type { RowTree } from './row-tree.js';
import {
  decodeScrubPosition,
  encodeScrubPosition,
  SCRUB_POSITION_KEY,
  type ScrubPhase,
  type ScrubPosition,
} from './scrub-position.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface ScrubSettings {
  /** Average rate during the first half of `passEveryMs`. Each record is charged its size plus 64 bytes. */
  readonly bytesPerSecond: number;
  readonly hurriedBytesPerSecond: number;
  /** Interval between the starts of two passes. If a pass takes longer, the next starts as soon as it ends. */
  readonly passEveryMs: number;
  readonly startAfterMs: number;
  readonly savePositionEveryMs: number;
  /** Once it has used up its rate, the scrubber rests for this much longer, and then catches up. Default: 0. */
  readonly restMs?: number;
}

/**
 * A pass takes up to a week. The normal rate covers 5 GB without affecting requests, and the higher rate in the second half of
 * the week covers up to 80 GB. Longer passes would risk two copies of a row becoming corrupt within one pass. A step costs a
 * quiet process far less right after another, while the processor's caches are warm, so the steps come in bursts.
 */
export const SCRUB_SETTINGS: ScrubSettings = {
  bytesPerSecond: 16 * 1024,
  hurriedBytesPerSecond: 256 * 1024,
  passEveryMs: 7 * 24 * 3_600_000,
  startAfterMs: 60_000,
  savePositionEveryMs: 60_000,
  restMs: 10_000,
};

export interface ScrubberPorts extends RowCheckPorts {
  readonly rows: RowStore;
  readonly tree: RowTree;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly isReplica: (key: RowKey) => boolean;
  readonly indexesRewritten: (key: RowKey) => void;
  /**
   * Rewrites the node's own records from memory. Called when one of them is unreadable, because such a record blocks all
   * checkpoints.
   */
  readonly rewriteNodeRecords: () => void;
  readonly dropHint: (recordKey: Uint8Array) => void;
  readonly indexes?: Pick<IndexedLists, 'doubt' | 'entryDamaged' | 'rebuildAll'>;
}

/** Counts since the node started, except `passes`, which counts since the data directory was created. */
export interface ScrubStats {
  readonly passes: number;
  readonly position: string;
  readonly rows: number;
  readonly records: number;
  readonly bytes: number;
  readonly failingRecords: number;
  readonly damagedRows: number;
  /** Number of index repairs, including deletions of dangling token index entries. */
  readonly indexesRepaired: number;
  readonly leavesRepaired: number;
  readonly hintsDropped: number;
  readonly damagedFiles: readonly string[];
  readonly unreadable: number;
}

/** Bytes read in one slice (about 0.4 ms of work). */
const STEP_BYTES = 4 * 1024;
const STEP_PAUSE_MS = 5;
const RECORD_COST_BYTES = 64;
const RETRY_MS = 60_000;
const LONGEST_SLEEP_MS = 3_600_000;
const START = new Uint8Array(0);
const END = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
const FRESH: ScrubPosition = { beganAtMs: 0, passes: 0, phase: 'done', key: START, leaf: 0 };

export class Scrubber {
  readonly #pace: RateLimit;
  readonly #hurriedPace: RateLimit;
  readonly #counts = {
    rows: 0,
    records: 0,
    bytes: 0,
    failingRecords: 0,
    damagedRows: 0,
    indexesRepaired: 0,
    leavesRepaired: 0,
    hintsDropped: 0,
    unreadable: 0,
  };
  #damagedFiles: readonly FileDamage[] = [];
  #at: ScrubPosition | null = null;
  #row: RowCheck | null = null;
  #files: Generator<number, readonly FileDamage[]> | null = null;
  #savedAtMs = 0;
  #cancelTimer: Cancel;

  constructor(
    private readonly ports: ScrubberPorts,
    private readonly settings: ScrubSettings = SCRUB_SETTINGS,
  ) {
    const burstMs = BACKGROUND_BURST_MS + (settings.restMs ?? 0);
    this.#pace = new RateLimit(settings.bytesPerSecond, burstMs);
    this.#hurriedPace = new RateLimit(settings.hurriedBytesPerSecond, burstMs);
    // A burst makes up for the rest before it, so a node that has just started has none.
    this.#pace.spend(
      (settings.bytesPerSecond * (settings.restMs ?? 0)) / 1_000,
      ports.clock.monotonicMs() + settings.startAfterMs,
    );
    this.#cancelTimer = ports.clock.after(settings.startAfterMs, () => this.#nextStep());
    ports.engine.onDamage?.((keys) => this.#repair(keys));
  }

  stats(): ScrubStats {
    return {
      ...this.#counts,
      passes: this.#at?.passes ?? 0,
      position: this.#position(),
      damagedFiles: this.#damagedFiles.map(({ file }) => file),
    };
  }

  stop(): void {
    this.#cancelTimer();
  }

  #nextStep(): void {
    if (this.ports.engine.state !== 'open') return;
    const { clock } = this.ports;
    const before = this.#cost();
    let pauseMs = STEP_PAUSE_MS;
    try {
      this.#at ??= this.#load();
      pauseMs = Math.max(this.#step(this.#at), STEP_PAUSE_MS);
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      this.#counts.unreadable++;
      this.#skip();
      pauseMs = RETRY_MS;
    }
    const nowMs = clock.monotonicMs();
    const pace = this.#isHurried() ? this.#hurriedPace : this.#pace;
    pace.spend(this.#cost() - before, nowMs);
    if (nowMs - this.#savedAtMs >= this.settings.savePositionEveryMs && this.#at?.phase !== 'done') this.#save();
    const waitMs = pace.waitMs(nowMs);
    if (waitMs > 0) pauseMs = Math.max(pauseMs, waitMs + (this.settings.restMs ?? 0));
    this.#cancelTimer = this.ports.scheduler.after('scrub', pauseMs, () => this.#nextStep());
  }

  #step(at: ScrubPosition): number {
    switch (at.phase) {
      case 'records':
        this.#checkRows(at);
        return 0;
      case 'tree':
        return this.#checkLeaves(at);
      case 'files':
        this.#checkFiles(at);
        return 0;
      case 'done': {
        const nowMs = this.ports.clock.wallMs();
        const dueInMs = at.beganAtMs + this.settings.passEveryMs - nowMs;
        // If the clock was set back, start the next pass instead of waiting for the clock to catch up.
        if (dueInMs > 0 && dueInMs <= this.settings.passEveryMs) return Math.min(dueInMs, LONGEST_SLEEP_MS);
        this.#at = { beganAtMs: Math.max(0, nowMs), passes: at.passes, phase: 'records', key: START, leaf: 0 };
        this.#savedAtMs = this.ports.clock.monotonicMs();
        return 0;
      }
    }
  }

  #checkRows(at: ScrubPosition): void {
    if (Buffer.compare(at.key, ROWS_START) < 0) return this.#checkNodeRecords(at);
    for (let left = STEP_BYTES; left > 0;) {
      const before = this.#cost();
      this.#row ??= this.#nextRow();
      if (this.#row === null) return this.#enterPhase('tree');
      const finding = this.#check(this.#row, left, 'intact');
      if (finding !== null) this.#rowEnded(this.#row, finding);
      left -= this.#cost() - before;
    }
  }

  /** @param otherwise the finding for a row that cannot be processed */
  #check(row: RowCheck, maxBytes: number, otherwise: RowFinding['kind']): RowFinding | null {
    try {
      return row.step(maxBytes);
    } catch (error) {
      if (error instanceof TriptychError) throw error;
      this.ports.rows.failed(row.key, error);
      return { kind: otherwise, isMarked: false };
    }
  }

  #nextRow(): RowCheck | null {
    let found: RowKey | null = null;
    const strays: Uint8Array[] = [];
    this.ports.engine.scan({ start: this.#at!.key, end: END }, (recordKey) => {
      found = rowOfRecordKey(recordKey);
      if (found === null) strays.push(new Uint8Array(recordKey));
      return found === null;
    });
    // No release writes such keys, so these keys are corrupt. The records that they belonged to are found missing when their rows
    // are checked.
    this.#counts.failingRecords += strays.length;
    this.#drop(strays);
    return found === null ? null : new RowCheck(this.ports, found, this.#counts);
  }

  #repair(damagedKeys: readonly Uint8Array[]): void {
    let repaired: RowKey | null = null;
    for (const recordKey of damagedKeys) {
      const key = rowOfRecordKey(recordKey);
      if (key === null) this.#checkNodeRecord(recordKey, null);
      else if (key.row !== repaired?.row || key.table !== repaired.table) {
        const finding = this.#check(new RowCheck(this.ports, key, this.#counts), Infinity, 'damaged');
        // The indexes of a quarantined row cannot be rewritten.
        if (finding !== null)
          this.#repairRow(key, this.ports.rows.isQuarantined(key) ? { ...finding, kind: 'damaged' } : finding);
        repaired = key;
      }
    }
  }

  #rowEnded({ key }: RowCheck, finding: RowFinding): void {
    this.#row = null;
    this.#counts.rows++;
    this.#goTo(new RowKeys(key.table, key.row).all().end);
    this.#repairRow(key, finding);
  }

  #repairRow(key: RowKey, { kind, isMarked }: RowFinding): void {
    const { rows, indexesRewritten } = this.ports;
    if (kind === 'damaged') {
      // Mark the row even if it has moved to another node. Otherwise the row would look intact if it were later assigned back to
      // this node.
      this.#counts.damagedRows++;
      rows.markDamaged(key);
    } else if (kind === 'indexes') {
      this.#counts.indexesRepaired++;
      rows.rewriteIndexes(key, () => indexesRewritten(key));
    }
    if (isMarked) rows.header(key); // reading the header queues the marked row for a rebuild
  }

  /** Checks hints and token index entries. The node's other records are rewritten from memory by the components that own them. */
  #checkNodeRecords(at: ScrubPosition): void {
    const counts = this.#counts;
    const found: { key: Uint8Array; value: Uint8Array | null }[] = [];
    const stopAt = counts.bytes + STEP_BYTES;
    let next: Uint8Array = ROWS_START;
    this.ports.engine.scan({ start: at.key, end: ROWS_START }, (recordKey, bytes) => {
      if (counts.bytes >= stopAt) {
        next = new Uint8Array(recordKey);
        return false;
      }
      counts.records++;
      counts.bytes += recordKey.length + (bytes?.length ?? 0);
      if (bytes === null) counts.failingRecords++;
      found.push({ key: new Uint8Array(recordKey), value: bytes === null ? null : new Uint8Array(bytes) });
      return true;
    });
    this.#goTo(next);
    for (const { key, value } of found) this.#checkNodeRecord(key, value);
  }

  #checkNodeRecord(key: Uint8Array, value: Uint8Array | null): void {
    const kind = kindOfNodeRecord(key);
    if (kind === 'hint') this.#checkHint(key, value);
    else if (kind === 'entry') this.#checkTokenEntry(key, value);
    else if (kind === 'stray') this.#drop([key]);
    else if (value === null && kind === 'owner') this.ports.indexes?.entryDamaged(key);
    else if (value === null) {
      this.ports.rewriteNodeRecords();
      this.#at ??= this.#load();
      this.#save();
    }
  }

  #checkHint(recordKey: Uint8Array, value: Uint8Array | null): void {
    if (value !== null && isHint(recordKey, value)) return;
    this.#counts.hintsDropped++;
    this.ports.dropHint(recordKey);
  }

  #checkTokenEntry(entryKey: Uint8Array, value: Uint8Array | null): void {
    const { rows, indexesRewritten, isReplica } = this.ports;
    const key = rowOfTokenIndexKey(entryKey);
    const isOurs = key !== null && Buffer.compare(tokenIndexKey(key), entryKey) === 0;
    if (!isOurs) {
      this.#counts.indexesRepaired++;
      rows.dropTokenEntry(entryKey, null, () => {});
    } else if (this.#hasHeader(key)) {
      if (value !== null) return;
      this.#counts.indexesRepaired++;
      rows.rewriteIndexes(key, () => indexesRewritten(key));
    } else if (value !== null && isReplica(key)) {
      this.#counts.damagedRows++; // the entry was written together with the row, so the row is lost
      rows.markDamaged(key);
    } else {
      this.#counts.indexesRepaired++;
      this.ports.indexes?.doubt(key);
      rows.dropTokenEntry(entryKey, key, () => {});
    }
  }

  #hasHeader({ table, row }: RowKey): boolean {
    return unlessCorrupt(() => this.ports.engine.get(new RowKeys(table, row).header()) !== undefined, true); // the row check handles damage
  }

  #drop(keys: readonly Uint8Array[]): void {
    if (keys.length === 0) return;
    this.ports.indexes?.rebuildAll();
    this.ports.engine.write(
      keys.map((key) => ({ key, value: null })),
      () => {},
    );
  }

  #checkLeaves(at: ScrubPosition): number {
    const { tree } = this.ports;
    if (!tree.isReady) return 1_000;
    const { putRight, rows, upTo } = tree.recheck(at.leaf);
    this.#counts.leavesRepaired += putRight;
    this.#counts.bytes += rows * RECORD_COST_BYTES;
    if (upTo === LEAF_COUNT) this.#enterPhase('files');
    else this.#at = { ...at, leaf: upTo };
    return 0;
  }

  #checkFiles(at: ScrubPosition): void {
    const { engine } = this.ports;
    this.#files ??= engine.checkFiles();
    const step = this.#files.next();
    if (!step.done) {
      this.#counts.bytes += step.value;
      return;
    }
    this.#files = null;
    this.#damagedFiles = step.value;
    if (step.value.length > 0) engine.takeCheckpoint();
    this.#at = { ...at, passes: at.passes + 1 };
    this.#enterPhase('done');
  }

  #enterPhase(phase: ScrubPhase): void {
    this.#at = { ...this.#at!, phase, key: START, leaf: 0 };
    if (phase === 'done') this.#save();
  }

  #goTo(key: Uint8Array): void {
    this.#at = { ...this.#at!, key };
  }

  #skip(): void {
    const row = this.#row;
    this.#row = null;
    this.#files = null;
    if (this.#at === null || this.#at.phase === 'done') return;
    if (row !== null) this.#goTo(new RowKeys(row.key.table, row.key.row).all().end);
    else if (this.#at.phase === 'records') this.#enterPhase('tree');
    else this.#enterPhase(this.#at.phase === 'tree' ? 'files' : 'done');
  }

  #load(): ScrubPosition {
    return unlessCorrupt(() => {
      const bytes = this.ports.engine.get(SCRUB_POSITION_KEY);
      return bytes === undefined ? FRESH : decodeScrubPosition(bytes);
    }, FRESH);
  }

  #save(): void {
    this.#savedAtMs = this.ports.clock.monotonicMs();
    this.ports.engine.write([{ key: SCRUB_POSITION_KEY, value: encodeScrubPosition(this.#at!) }], () => {});
  }

  #isHurried(): boolean {
    const { beganAtMs } = this.#at ?? FRESH;
    return 2 * (this.ports.clock.wallMs() - beganAtMs) > this.settings.passEveryMs;
  }

  #cost(): number {
    const { records, bytes } = this.#counts;
    return bytes + records * RECORD_COST_BYTES;
  }

  #position(): string {
    const at = this.#at;
    if (at === null || at.phase === 'done') return 'waiting';
    if (at.phase === 'tree') return `tree ${at.leaf}/${LEAF_COUNT}`;
    if (at.phase === 'files') return 'files';
    const row = rowOfRecordKey(at.key);
    return row === null ? 'records' : `records ${row.table}/${row.row}`;
  }
}

const HINTS = nodeKey('hint\0');
const ENTRIES = nodeKey('t\0');

/** Returns null for records that their owning component rewrites from memory. */
function kindOfNodeRecord(key: Uint8Array): 'hint' | 'entry' | 'owner' | 'stray' | null {
  if (startsWith(key, HINTS)) return 'hint';
  if (startsWith(key, ENTRIES)) return 'entry';
  if (startsWith(key, OWNER_ENTRIES)) return 'owner';
  return isNodeKey(key) ? null : 'stray';
}

function isHint(recordKey: Uint8Array, value: Uint8Array): boolean {
  return unlessCorrupt(() => sameBytes(hintKey(targetOf(recordKey), decodeDelta(decodeHint(value).delta)), recordKey), false);
}
