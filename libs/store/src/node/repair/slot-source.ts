/**
 * Serves the requests of a peer that is syncing slots (slot-pull.ts). The source keeps no state between requests, so either side
 * can restart at any time. Each response says whether the source has a vote in the slots at that moment.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import { decodeRanges, encodeLeafHashes, type LeafRange, rangesOfSlots, slotsOfRanges } from '../../core/merkle/leaf-ranges.js';
import { decodeLeafRows, encodeLeafRows, type LeafRow } from '../../core/merkle/leaf-rows.js';
import type { SharedTree } from '../../core/merkle/merkle-diff.js';
import { sameBytes } from '../../core/row/row-header.js';
import { isHeaderKey } from '../../core/row/row-keys.js';
import type { RowNames } from '../../core/row/row-names.js';
import { decodeSlots, slotMap } from '../../core/sync/unsynced-slots.js';
import type { Compressor } from '../../ports/compressor.js';
import type { PeerReplyBody, SlotsRequestBody, StreamRequestBody } from '../../ports/transport.js';
import type { RowStore } from '../rows/row-store.js';
import type { StoredRecord, StoredRow } from '../rows/stored-row.js';
import type { KeyCursor } from '../walk/key-cursor.js';
import type { SettleSlice, TableWalker } from '../walk/table-walker.js';
import type { LeafPage, RowTree } from './row-tree.js';
import { encodePage } from './stream-page.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface SlotSourcePorts {
  readonly rows: RowStore;
  readonly walker: TableWalker;
  readonly view: { readonly ownSlots: Uint8Array };
  readonly scheduler: Scheduler;
  readonly tree: Pick<RowTree, 'isComplete' | 'list'>;
  readonly compressor: Compressor | undefined;
  readonly isDirectoryKnown: () => boolean;
  /**
   * Returns the Merkle tree over the slots, or null if the tree is not ready or a row is damaged.
   * @param slots a mask over the ring, with 1 for each selected slot
   */
  readonly treeOver: (slots: Uint8Array) => SharedTree | null;
}

export interface SlotStatus {
  readonly vote: boolean;
  readonly isKept: boolean;
  /** @internal */
  readonly isEmptied?: true;
}

const SLOTS_PER_ANSWER = 256;
/** Maximum number of rows that one request examines. */
const ROWS_PER_ANSWER = 256;
/** A row larger than this many pages is not streamed. The receiver pulls it in parts instead. */
const PAGES_PER_ROW = 4;
/** While clients are using the node, a page has this fraction of its full size. */
const SERVING_SHARE = 1 / 4;
/** The size of a page in key order, relative to a full page. Its rows are cheaper, whereas its message and its disk sync are not. */
const SORTED_SHARES = { serving: 1 / 2, idle: 3 };

export class SlotSource {
  /** @param pageBytes the total size of records at which a page is full, before compression */
  constructor(
    private readonly ports: SlotSourcePorts,
    private readonly statusIn: (slots: readonly number[]) => SlotStatus,
    private readonly pageBytes: number,
  ) {}

  /**
   * A node cannot be a source until its peers have confirmed its data directory. Before then, it may have lost data, or may hold
   * rows that its peers reject, such as rows from another restore point.
   * @param settle receives STORE_RECORD_CORRUPT if a row may be missing
   * @throws TriptychError STORE_NOT_SYNCED if the directory is not confirmed yet
   */
  answer(request: SlotsRequestBody | StreamRequestBody, settle: SettleSlice<PeerReplyBody>): void {
    if (!this.ports.isDirectoryKnown())
      throw new TriptychError('STORE_NOT_SYNCED', "this node's peers have not confirmed its data directory yet");
    if (request.kind === 'slots') return this.#compare(request, settle);
    const { compressor, walker, scheduler } = this.ports;
    if (compressor === undefined) throw new TriptychError('REQUEST_INVALID', 'this node cannot stream slots');
    const [ranges, { after }] = [decodeRanges(request.ranges), request];
    if (request.isSorted === true) {
      const budgetBytes = (): number => this.pageBytes * SORTED_SHARES[scheduler.isServing ? 'serving' : 'idle'];
      const read = (cursor: KeyCursor): PeerReplyBody => this.#sortedPage(cursor, ranges, compressor);
      return void walker.byKey({ kind: 'rebuild', from: after ?? null, budgetBytes }, read, settle);
    }
    const slice = { kind: 'rebuild', ranges, after, rowCount: knob(ROWS_PER_ANSWER) * this.#share } as const;
    walker.byToken(slice, (cursor) => this.#page(cursor, request, ranges, compressor), settle);
  }

  #compare(request: SlotsRequestBody, settle: SettleSlice<PeerReplyBody>): void {
    const slots = decodeSlots(request.slots).slice(0, SLOTS_PER_ANSWER);
    const status = this.statusIn(slots);
    const tree = this.ports.treeOver(slotMap(slots));
    if (tree !== null && request.hash !== undefined && sameBytes(tree.hash(0, 0), request.hash))
      return settle({ kind: 'slots', ...status, rows: encodeLeafRows([]), more: false });
    if (request.canStream === true && this.ports.compressor !== undefined)
      return settle({ kind: 'hashes', ...status, leaves: tree && encodeLeafHashes(tree, slots), slotCount: this.#slotCount });
    // One of the nodes has no compressor, so the peer pulls each row that differs.
    const [ranges, { after }, rowCount] = [rangesOfSlots(slots), request, knob(ROWS_PER_ANSWER)];
    const list = (cursor: Iterable<RowKey>): PeerReplyBody => {
      const page = this.ports.tree.list(cursor, null, rowCount);
      this.#checkComplete(ranges, after, page);
      return { kind: 'slots', ...this.statusIn(slots), rows: encodeLeafRows(page.rows), more: page.more };
    };
    this.ports.walker.byToken({ kind: 'rebuild', ranges, after, rowCount }, list, settle);
  }

  #page(
    cursor: Iterable<RowKey>,
    request: StreamRequestBody,
    ranges: readonly LeafRange[],
    compressor: Compressor,
  ): PeerReplyBody {
    const { rows } = this.ports;
    const held = new Map(decodeLeafRows(request.held).map(({ key, digest }) => [idOf(key), digest]));
    const whole: StoredRow[] = [];
    const listed: LeafRow[] = [];
    const examined: LeafRow[] = [];
    const share = this.#share;
    const fullBytes = this.pageBytes * share;
    let byteCount = 0;
    let last: RowKey | null = null;
    for (const key of cursor) {
      const theirs = held.size === 0 ? undefined : held.get(idOf(key));
      if (theirs == null || !sameBytes(theirs, rows.listed(key).digest ?? NO_DIGEST)) {
        // If the peer has a copy of a split row, a pull sends only what that copy lacks.
        const row = rows.storedRow(key, theirs === undefined ? PAGES_PER_ROW * this.pageBytes : 0);
        if (row === null) listed.push(rows.listed(key));
        else whole.push(row);
        byteCount += row?.byteCount ?? 0;
        examined.push(row === null ? listed.at(-1)! : rows.listed(key, row.header));
      } else examined.push({ key, digest: theirs });
      if (examined.length < knob(ROWS_PER_ANSWER) * share && byteCount < fullBytes) continue;
      last = key;
      break;
    }
    this.#checkComplete(ranges, request.after, { rows: examined, more: last !== null });
    const status = this.statusIn(slotsOfRanges(ranges));
    return {
      kind: 'page',
      ...status,
      records: encodePage(whole, compressor),
      rows: encodeLeafRows(listed),
      last: last && plainKey(last),
    };
  }

  /** Reads one page of a copy in key order (sorted-copy.ts). A row that is too large or may be damaged is left to the sync. */
  #sortedPage(cursor: KeyCursor, ranges: readonly LeafRange[], compressor: Compressor): PeerReplyBody {
    const rowBytes = PAGES_PER_ROW * this.pageBytes;
    const whole: StoredRow[] = [];
    let last = null as RowKey | null;
    let isAtEnd: boolean;
    do {
      const found: { readonly row: RowNames; readonly header: StoredRecord }[] = [];
      isAtEnd = cursor.read((row, key, record) => {
        if (record === null) return true;
        last = row;
        if (!isHeaderKey(key, row)) return false;
        if (hasLeaf(ranges, row.leaf)) {
          found.push({ row, header: { key: Buffer.from(key), value: Buffer.from(record) } });
          cursor.spend(key.length + record.length);
        }
        return true;
      });
      for (const { row, header } of found) {
        const stored = this.ports.rows.storedRow(row, rowBytes, header);
        if (stored !== null) whole.push(stored);
        if (stored?.inline == null) cursor.spend(stored?.byteCount ?? rowBytes);
      }
      if (!isAtEnd) cursor.skip(last!);
    } while (!isAtEnd && cursor.hasBudget);
    const page = { records: encodePage(whole, compressor), rows: encodeLeafRows([]), last: isAtEnd ? null : plainKey(last!) };
    return { kind: 'page', vote: false, isKept: true, ...page };
  }

  get #share(): number {
    return this.ports.scheduler.isServing ? SERVING_SHARE : 1;
  }

  get #slotCount(): number {
    return this.ports.view.ownSlots.reduce((sum, isOwn) => sum + isOwn, 0);
  }

  /** The peer would regain its vote without a row that is missing from the token index. It retries after the index is repaired. */
  #checkComplete(ranges: readonly LeafRange[], after: RowKey | null, page: LeafPage): void {
    if (!this.ports.tree.isComplete(ranges, after, page))
      throw new TriptychError('STORE_RECORD_CORRUPT', 'the token index disagrees with the Merkle tree, and is being checked');
  }
}

const NO_DIGEST = new Uint8Array(0);

const plainKey = ({ table, row }: RowKey): RowKey => ({ table, row });

function hasLeaf(ranges: readonly LeafRange[], leaf: number): boolean {
  let low = 0;
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >> 1;
    if (ranges[middle]!.end <= leaf) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]!.start <= leaf;
}

/** Unlike `rowId`, this function does not evict hot rows from the cache of names. */
const idOf = ({ table, row }: RowKey): string => `${table}\0${row}`;
