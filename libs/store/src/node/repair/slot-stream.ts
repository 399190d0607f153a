/**
 * Fetches ranges of Merkle leaves from one source, as pages of stored records (stream-page.ts).
 *
 * The ranges are requested in windows. Each request lists the rows that this node already has in the window, and the source omits
 * those that are equal. An empty node therefore lists nothing and receives everything, and a node that is nearly complete
 * receives only the rows that differ. The next page is requested while earlier pages are still being written.
 */
import { assert, type RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import { encodeRanges, type LeafRange } from '../../core/merkle/leaf-ranges.js';
import { encodeLeafRows } from '../../core/merkle/leaf-rows.js';
import type { RowNames } from '../../core/row/row-names.js';
import type { Compressor } from '../../ports/compressor.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { PeerReply, StreamRequestBody } from '../../ports/transport.js';
import type { TableWalker } from '../walk/table-walker.js';
import { RowPulls, type RowPullsPorts } from './row-pulls.js';
import type { SortedCopy } from './sorted-copy.js';
import type { SourceSession } from './source-session.js';
import { decodePage } from './stream-page.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface SlotStreamPorts extends RowPullsPorts {
  readonly scheduler: Scheduler;
  readonly walker: TableWalker;
  readonly engine: Pick<StorageEngine, 'deferCheckpoint'>;
  /** Called before each page of a copy in key order is written. */
  readonly onSortedPage: () => void;
}

const RANGES_PER_WINDOW = 64;
/** Once a window contains this many local rows, it ends with the current leaf. */
const HELD_PER_WINDOW = 128;
const HELD_PER_WINDOW_WHILE_SERVING = 32;
/** Caps the request size if one leaf has very many rows. The source resends unlisted rows, which is wasteful but safe. */
const HELD_MAX = 2_048;
/** Maximum number of unwritten pages. Limits memory use, and the time for which one log group blocks other requests. */
const PAGES_IN_FLIGHT = 4;

export class SlotStream {
  #ranges: readonly LeafRange[];
  /** The request for the next page, or null at the end of a window. */
  #request: StreamRequestBody | null = null;
  #copy: SortedCopy | null = null;
  #unwrittenPages = 0;
  #isWaitingForDisk = false;

  constructor(
    private readonly ports: SlotStreamPorts,
    private readonly compressor: Compressor,
    private readonly session: SourceSession,
    ranges: readonly LeafRange[],
  ) {
    this.#ranges = ranges;
  }

  /** Ends the session once every row is durable, or as soon as anything fails. */
  start(): void {
    this.#next();
  }

  /** Like `start`, but fetches the ranges in key order, in one window. Records its progress in `copy`. */
  startSorted(copy: SortedCopy): void {
    this.#copy = copy;
    const ranges = encodeRanges(this.#ranges);
    this.#request = { kind: 'stream', ranges, held: encodeLeafRows([]), after: copy.after, isSorted: true };
    this.#ranges = [];
    this.#next();
  }

  #next(): void {
    const { session } = this;
    const isAtEnd = this.#request === null && this.#ranges.length === 0;
    this.#isWaitingForDisk = this.#unwrittenPages >= (isAtEnd ? 1 : PAGES_IN_FLIGHT);
    if (this.#isWaitingForDisk) return;
    if (isAtEnd) return session.end(true);
    const { delayMs } = session;
    if (delayMs > 0) return session.after(delayMs, () => this.#next());
    if (this.#request !== null) return this.#ask(this.#request);
    const ranges = this.#ranges.slice(0, RANGES_PER_WINDOW);
    const rowCount = this.ports.scheduler.isServing ? HELD_PER_WINDOW_WHILE_SERVING : knob(HELD_PER_WINDOW);
    this.ports.walker.byToken(
      { kind: 'rebuild', ranges, rowCount },
      (cursor) => this.#nextWindow(cursor, ranges, rowCount),
      (request) => (request === null ? session.end(false) : session.attempt(() => this.#ask(request))),
    );
  }

  #ask(request: StreamRequestBody): void {
    const { session } = this;
    session.askSlots(request, (reply) => {
      if (reply?.kind !== 'page') return session.end(false);
      this.#request = reply.last === null ? null : { ...request, after: reply.last };
      assert(this.#unwrittenPages < PAGES_IN_FLIGHT, 'a stream waits for the disk before it asks for more');
      this.#unwrittenPages++;
      if (this.#copy === null) return session.inSlice(() => this.#take(reply));
      // A copy lists no rows to pull, so the source can read its next page while this one is decoded.
      session.queue(() => this.#take(reply));
      this.#next();
    });
  }

  #take(page: Extract<PeerReply, { kind: 'page' }>): void {
    const { ports, session } = this;
    const skip = (key: RowKey): void => void session.skipped.push(key);
    const rows = decodePage(page.records, this.compressor, (key, error) => {
      ports.rows.failed(key, error);
      skip(key);
    });
    const byteCount = rows.reduce((sum, row) => sum + row.byteCount, 0);
    session.received(byteCount);
    // Twice the size leaves room for the index entries, and for the ordinary writes that arrive meanwhile.
    ports.engine.deferCheckpoint(2 * byteCount);
    if (this.#copy !== null) ports.onSortedPage();
    // If this node lacks a table, that table cannot be active yet, so the slot is complete without it.
    const known = rows.filter(({ key }) => ports.hasTable(key.table));
    const written = (error?: Error): void => {
      if (error !== undefined) return session.end(false);
      assert(this.#unwrittenPages > 0, 'each page of a stream is written once');
      this.#unwrittenPages--;
      if (this.#copy !== null && page.last !== null) this.#copy.after = page.last;
      if (!this.#isWaitingForDisk) return;
      this.#isWaitingForDisk = false;
      session.after(0, () => this.#next());
    };
    const takenCount = ports.rows.takeStored(known, written, skip);
    session.counts.rowsPulled += takenCount;
    session.counts.rowsStreamed += takenCount;
    if (this.#copy !== null) session.counts.rowsSorted += takenCount;
    else session.attempt(() => new RowPulls(ports, session, page.rows, () => this.#next()).start());
  }

  #nextWindow(cursor: Iterable<RowNames>, candidates: readonly LeafRange[], heldPerWindow: number): StreamRequestBody {
    const { rows } = this.ports;
    const held: RowKey[] = [];
    let end = candidates.at(-1)!.end;
    for (const key of cursor) {
      const { leaf } = key;
      if (leaf >= end || held.length === knob(HELD_MAX)) break;
      if (held.push(key) === heldPerWindow) end = leaf + 1;
    }
    const window = candidates.filter(({ start }) => start < end).map((range) => ({ ...range, end: Math.min(range.end, end) }));
    assert(window.length > 0, 'each window of a stream makes progress');
    this.#ranges = this.#ranges
      .filter((range) => range.end > end)
      .map((range) => ({ ...range, start: Math.max(range.start, end) }));
    this.session.counts.rowsCompared += held.length;
    const listing = encodeLeafRows(held.map((key) => rows.listed(key)));
    return { kind: 'stream', ranges: encodeRanges(window), held: listing, after: null };
  }
}
