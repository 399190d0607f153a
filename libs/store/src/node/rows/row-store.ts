/**
 * Stores this node's rows. A small row is one record. A larger row is split into ordered records, so that the cost of an
 * operation depends on the item and not on the length of the list.
 *
 * Each row has two views, which are never mixed. Readers use the **durable** view, which shows a batch only once it is on disk. A
 * power failure therefore cannot undo anything that a response has shown (row model, F12). Writers use the **latest** view, which
 * includes writes in flight (row-drafts.ts).
 *
 * Each change to a row is one batch (row-batch.ts). If a record fails its checksum, its row is marked damaged: the context is
 * reduced to what the intact versions prove, and the row has no vote until it is rebuilt (F8, row-rebuild.ts). Any
 * other failure ends only its operation, or quarantines the row (containment.ts), so callers see no error but a TriptychError.
 */
import { assert, BATCH_ITEMS_MAX, TriptychError, type Item, type ItemChange, type RowKey } from '@app/contracts';
import type { CausalContext } from '../../core/causality/causal-context.js';
import {
  asItem,
  coversKnowledge,
  knowledgeOfIntact,
  NOTHING_KNOWN,
  type RowKnowledge,
  type RowSnapshot,
  sameKnowledge,
  showItem,
  type ShownItem,
  type SiblingRule,
} from '../../core/row/causal-map.js';
import { type Delta, isCell, type LiveDelta } from '../../core/row/delta.js';
import { INLINE_ROW_BYTES, InlineItems, type RowItems } from '../../core/row/inline-items.js';
import type { LeafRow } from '../../core/merkle/leaf-rows.js';
import type { RowDifference } from '../../core/row/row-difference.js';
import { namesOf, RowNames } from '../../core/row/row-names.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import { EMPTY_HEADER, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import type { Durability, Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { failureOf } from '../store-error.js';
import { RECENT_COUNT, RecentDeltas } from './recent-deltas.js';
import { growthOfDeletion, itemBytesIn, type RecordGrowth } from './record-growth.js';
import { RowBatch, type RowBatchPorts } from './row-batch.js';
import {
  RowDrafts,
  writeRefused,
  type Draft,
  type DraftChange,
  type ItemGains,
  type RowIndexer,
  type Settle,
} from './row-drafts.js';
import { RowDifferences } from './row-differences.js';
import { FirstPageCache } from './first-page-cache.js';
import { HeaderCache } from './header-cache.js';
import { isCorruption, rowDamaged, rowId, RowRecords, unlessCorrupt, type Page, type Place } from './row-records.js';
import { type StoredRecord, StoredRow } from './stored-row.js';
import { Containment, isContained, rowQuarantined } from '../containment.js';
import { changeByDeltas, changeBySnapshot, type RowChange } from './row-change.js';
import { damageMarkOf, deletionOf, orderIndexRepair } from './row-repairs.js';

/** Maximum number of writes in flight. Further writes are rejected, so that a stalled engine cannot exhaust memory. */
const WRITES_MAX = 8_192;

/** What readers see of a quarantined row. Like a damaged row, it has no vote and is not in the Merkle tree. */
const QUARANTINED: RowHeader = { ...EMPTY_HEADER, isDamaged: true };

export type RowListener = (
  key: RowKey,
  before: RowHeader,
  after: RowHeader,
  gains: ItemGains,
  growth?: readonly RecordGrowth[],
) => void;

/** Decides which changes this replica stores (write-admission.ts). */
export interface ChangeAdmission {
  /** If false, no change is rejected. */
  readonly isRestricted: boolean;
  /** Returns why a change must not be stored, or null. It is also asked before a duplicate waits for its original. */
  rejectionOf(key: RowKey, change: Pick<RowChange, 'held' | 'items'>, wasDamaged: boolean): Error | null;
}

const ADMIT_ALL: ChangeAdmission = { isRestricted: false, rejectionOf: () => null };

export class RowStore {
  readonly #records: RowRecords;
  readonly #drafts: RowDrafts;
  readonly #headers = new HeaderCache();
  readonly #recent = new RecentDeltas();
  readonly #pages = new FirstPageCache();
  readonly #differences: RowDifferences;
  readonly #batchPorts: RowBatchPorts;

  /**
   * @param onDamage called for each damaged row before any of it is served; `isNew` is false if the row was marked earlier
   * @param onChange called once a change is durable
   * @param inlineRowBytes maximum size of a single-record row; 0 to always split rows
   */
  constructor(
    private readonly engine: Pick<StorageEngine, 'get' | 'scan' | 'write'>,
    private readonly hasher: RowHasher,
    private readonly siblingRuleOf: (table: string) => SiblingRule,
    private readonly onDamage: (key: RowKey, isNew: boolean) => void,
    onChange: RowListener = () => {},
    durabilityOf: (table: string) => Durability = () => 'commit',
    inlineRowBytes = INLINE_ROW_BYTES,
    private readonly containment = new Containment(),
    private readonly admission = ADMIT_ALL,
    private readonly indexer?: RowIndexer,
  ) {
    this.#batchPorts = { hasher, siblingRuleOf, inlineRowBytes };
    const onDurable = (key: RowKey, before: RowHeader, after: RowHeader, { gains, growth, isCold }: DraftChange): void => {
      const id = rowId(key);
      if (isCold !== true || this.#headers.get(id) !== undefined) this.#headers.set(id, after);
      if (containment.quarantined.has(id)) return containment.quarantine(key);
      try {
        onChange(key, before, after, gains, growth);
      } catch (error) {
        // Only derived state can be wrong, and a quarantine recomputes it.
        containment.contain(error);
        containment.quarantine(key);
      }
    };
    this.#drafts = new RowDrafts(engine, durabilityOf, onDurable, indexer);
    this.#records = new RowRecords(engine, siblingRuleOf, (key) => {
      const header = this.#headers.get(rowId(key));
      // A newly damaged row's header is cached before it is on disk, so it may not match the records yet.
      return header?.isDamaged === true && this.#drafts.get(key) !== undefined ? undefined : header;
    });
    this.#differences = new RowDifferences(this.#records, this.#recent, siblingRuleOf);
  }

  // ---- Durable view, for readers

  /**
   * Returns the durable header. If the header is unreadable, marks the row damaged or quarantines it first.
   * @param isCached false for full scans, so that they do not evict hot headers and names from the caches
   */
  header(key: RowKey, isCached = true): RowHeader {
    const names = isCached ? namesOf(key) : new RowNames(key.table, key.row);
    const { id } = names;
    if (this.containment.quarantined.has(id)) return QUARANTINED;
    const cached = this.#headers.get(id);
    if (cached !== undefined) return cached;
    try {
      const header = this.#records.header(names);
      if (isCached) this.#headers.set(id, header);
      if (header.isDamaged) this.onDamage(key, false);
      return header;
    } catch (error) {
      const failure = this.failed(key, error);
      if (failure.code === 'STORE_ROW_DAMAGED') return this.#headers.get(id)!;
      if (!isContained(failure)) throw failure;
      this.containment.quarantine(key);
      return QUARANTINED;
    }
  }

  isQuarantined(key: RowKey): boolean {
    return this.containment.quarantined.size > 0 && this.containment.quarantined.has(rowId(key));
  }

  /** Returns the error for a row whose header has `isDamaged`. */
  unusable(key: RowKey): TriptychError {
    return this.isQuarantined(key) ? rowQuarantined(key) : rowDamaged(key);
  }

  /**
   * Handles an error from reading a row or computing its change, and returns the error for the caller. Corruption marks the row
   * damaged. After an unexpected error, the row is quarantined only if it also fails by itself. Otherwise, one bad request could
   * take a row from all its readers.
   */
  failed(key: RowKey, error: unknown): TriptychError {
    if (isCorruption(error)) {
      try {
        this.#handleCorruption(key, error);
        return rowDamaged(key);
      } catch (second) {
        if (!(second instanceof TriptychError)) this.containment.quarantine(key);
        return this.containment.contain(second);
      }
    }
    if (error instanceof TriptychError) return error;
    if (!this.isQuarantined(key) && !this.#isProcessable(key)) this.containment.quarantine(key);
    return this.containment.contain(error);
  }

  /** The result is shared, and must not be modified. */
  digest(key: RowKey): Uint8Array {
    return this.#headers.digest(rowId(key), this.header(key), this.hasher);
  }

  /** Returns the row's entry in a listing for a peer, without caching the header. */
  listed(key: RowKey, header = this.header(key, false)): LeafRow {
    return { key, digest: header.isDamaged ? null : this.hasher.digest(header) };
  }

  item(key: RowKey, item: string): Item | null {
    return this.#readIntact(key, () => this.#records.item(key, item));
  }

  /** Like `item` for each item, but reads a single-record row only once. */
  items(key: RowKey, items: readonly string[]): (Item | null)[] {
    const siblings = this.siblingRuleOf(key.table);
    return this.versionsOfAll(key, items).map((versions) => {
      const shown = versions.length === 0 ? null : showItem(versions, siblings);
      return shown && asItem(shown);
    });
  }

  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.#readIntact(key, () => this.#records.versions(key, item));
  }

  /** Like `versions` for each item, but reads a single-record row only once. */
  versionsOfAll(key: RowKey, items: readonly string[]): (readonly LiveDelta[])[] {
    return this.#readIntact(key, () => {
      const inline = isEmpty(this.header(key)) ? InlineItems.NONE : this.#records.inlineItems(key);
      return inline?.versionsOfAll(items) ?? items.map((item) => this.#records.splitVersions(key, item));
    });
  }

  /**
   * Returns one page of items in list order, starting after `after`.
   * @param wanted see RowRecords.filteredPage
   * @throws STORE_ROW_DAMAGED
   */
  page(key: RowKey, limit: number, after?: Place, wanted?: (value: Uint8Array) => boolean): Page {
    return this.#readIntact(key, () => {
      if (wanted !== undefined) return this.#records.filteredPage(key, limit, after, wanted);
      if (after !== undefined) return this.#records.page(key, limit, after);
      return this.#pages.get(rowId(key), this.header(key), limit, () => this.#records.page(key, limit));
    });
  }

  /**
   * Returns the row's last items, or the last ones that precede `before`, in reverse order.
   * @throws STORE_ROW_DAMAGED
   */
  lastPage(key: RowKey, limit: number, before?: Place): Page {
    return this.#readIntact(key, () => this.#records.lastPage(key, limit, before));
  }

  /**
   * Returns all item names in order. For a damaged row, returns only the surviving items.
   * @throws STORE_RECORD_CORRUPT if the table cannot be read
   */
  itemNames(key: RowKey): string[] {
    if (this.isQuarantined(key)) return [];
    try {
      return this.#records.itemNames(key);
    } catch (error) {
      const failure = isCorruption(error) && this.header(key).isDamaged ? null : this.failed(key, error);
      if (failure !== null && isCorruption(failure)) throw failure;
      return []; // item counts are rebuilt after damage
    }
  }

  /** Returns the live versions of each item. Reads the whole row. @internal */
  allVersions(key: RowKey): (readonly LiveDelta[])[] {
    return [...this.#readIntact(key, () => this.#records.items(key)).values()];
  }

  neighbour(key: RowKey, at: Place, direction: 'before' | 'after'): Place | null {
    return this.#readIntact(key, () => this.#records.neighbour(key, at, direction));
  }

  /**
   * Returns what a peer with the given knowledge lacks, or null if it lacks nothing.
   * @throws STORE_ROW_DAMAGED, because a damaged row cannot be a repair source
   */
  difference(key: RowKey, peer: RowKnowledge): RowDifference | null {
    const header = this.header(key);
    if (header !== QUARANTINED && coversKnowledge(peer, header)) return null;
    return this.#readIntact(key, () => this.#differences.forReplica(key, header, peer));
  }

  /** Returns the row's latest operations, oldest first, as far as they are remembered. @internal */
  recentDeltas(key: RowKey): readonly Delta[] {
    return this.#recent.of(rowId(key), BATCH_ITEMS_MAX + RECENT_COUNT);
  }

  /**
   * Returns the visible changes since the context `seen`, or null if they are no longer available.
   * @throws STORE_ROW_DAMAGED
   */
  changesSince(key: RowKey, seen: CausalContext): ItemChange[] | null {
    const header = this.header(key);
    return this.#readIntact(key, () => this.#differences.forListener(key, header, seen));
  }

  /**
   * Returns the row's records, for a replica that may lack the whole row. Returns null if the row is split and exceeds `maxBytes`, or
   * may be damaged. The replica must then ask for a `difference`, which spans messages and handles damage.
   * @param header see StoredRow.read
   */
  storedRow(key: RowKey, maxBytes: number, header?: StoredRecord): StoredRow | null {
    if (this.isQuarantined(key)) return null;
    try {
      const row = StoredRow.read(this.engine, key, maxBytes, header);
      // A damage mark takes effect before it is on disk.
      return row === null || this.#headers.get(row.key.id)?.isDamaged === true ? null : row;
    } catch (error) {
      if (!isCorruption(error) && !isContained(this.failed(key, error))) throw error;
      return null;
    }
  }

  // ---- Latest view, for writers

  latestHeader(key: RowKey): RowHeader {
    return this.#drafts.get(key)?.header ?? this.header(key);
  }

  /** Returns an item's latest live versions. If the read finds damage, marks the row and returns the intact versions. */
  latestVersions(key: RowKey, item: string): readonly LiveDelta[] {
    // The writer needs the header next, and one read then serves both.
    if (this.header(key) === QUARANTINED) throw rowQuarantined(key);
    const draft = this.#drafts.get(key);
    const drafted = draft?.items.get(item);
    if (drafted !== undefined) return drafted;
    try {
      return draft !== undefined && draft.inline !== null ? draft.inline.versions(item) : this.#records.versions(key, item);
    } catch (error) {
      const failure = this.failed(key, error);
      if (failure.code !== 'STORE_ROW_DAMAGED') throw failure;
      return this.#drafts.get(key)?.items.get(item) ?? [];
    }
  }

  latestItem(key: RowKey, item: string): ShownItem | null {
    return showItem(this.latestVersions(key, item), this.siblingRuleOf(key.table));
  }

  /** Whether the row's writes in flight leave it without the item. */
  isBeingRemoved(key: RowKey, item: string): boolean {
    return this.#drafts.get(key)?.items.get(item)?.some(isCell) === false;
  }

  apply(key: RowKey, delta: Delta, settle: Settle): void {
    this.applyAll(key, [delta], settle);
  }

  applyAll(key: RowKey, deltas: readonly Delta[], settle: Settle): void {
    this.#change(key, settle, (draft) => {
      const latest = new Map<string, readonly LiveDelta[]>();
      for (const { item } of deltas) if (!latest.has(item)) latest.set(item, this.latestVersions(key, item));
      // Read the header after the versions, because reading them may mark the row damaged.
      return changeByDeltas(draft.header, latest, deltas);
    });
  }

  /**
   * Merges another replica's row. Fails with STORE_ROW_DAMAGED if this row has lost part of the state that the snapshot is based
   * on.
   */
  merge(key: RowKey, snapshot: RowSnapshot, settle: Settle): void {
    this.#change(key, settle, (draft) => {
      const latest = this.#latestItems(key, draft);
      const { header } = draft;
      if (!coversKnowledge(header, snapshot.base)) throw rowDamaged(key);
      return changeBySnapshot(header, latest, snapshot);
    });
  }

  applyDifference(key: RowKey, difference: RowDifference, settle: Settle): void {
    if (difference.kind === 'deltas') this.applyAll(key, difference.deltas, settle);
    else this.merge(key, difference.snapshot, settle);
  }

  /**
   * Merges whole rows from another replica. A row that this node lacks is written unchanged. The rows share log groups, so the
   * caller should pass a few hundred at a time, and limit the number of calls in flight.
   * @param settle called once all rows are durable or have failed, with the first error
   * @param skip receives each row that cannot be processed, which then does not fail the call
   * @returns the number of rows that contained new data for this node
   */
  takeStored(rows: readonly StoredRow[], settle: Settle, skip?: (key: RowKey) => void): number {
    const { writesInFlight } = this.#drafts;
    let unsettled = rows.length + 1;
    let firstError: Error | undefined;
    const settled: Settle = (error) => {
      assert(unsettled > 0, 'each streamed row is settled once');
      firstError ??= error;
      if (--unsettled === 0) settle(firstError);
    };
    for (const row of rows) {
      const { key } = row;
      const taken: Settle = (error) => {
        if (skip === undefined || !isContained(error)) return settled(error);
        skip(key);
        settled();
      };
      const failure = failureOf(() => this.#takeStored(row, taken));
      if (failure !== undefined) taken(failure);
    }
    const writtenCount = this.#drafts.writesInFlight - writesInFlight;
    settled();
    return writtenCount;
  }

  /** Clears the damage mark after a rebuild. The row regains its vote once this is durable. */
  clearDamage(key: RowKey, settle: Settle): void {
    this.#change(key, settle, ({ header }) => ({ knowledge: header, held: NO_ITEMS, items: NO_ITEMS, isDamaged: false }));
  }

  /** Deletes all records of a row that has moved to other nodes. Fails if the row has a write in flight. */
  drop(key: RowKey, settle: Settle): void {
    const gains = new Map<string, number>();
    const items = new Map<string, readonly LiveDelta[]>();
    const draft = this.#plan(key, settle, (planned) => {
      // The read may find damage, which starts a write.
      for (const [item, versions] of this.#latestItems(key, planned)) {
        if (showItem(versions, this.siblingRuleOf(key.table)) !== null) gains.set(item, -1);
        items.set(item, []);
      }
      return planned;
    });
    if (draft === null) return;
    if (draft.writesInFlight > 0) return settle(new TriptychError('STORE_FAILED', 'the row is being written to'));
    assert(draft.items.size === 0, 'a draft without a write in flight holds no change');
    const batch: Mutation[] = [{ key: tokenIndexKey(key), value: null }, ...deletionOf(this.engine, key)];
    const growth = growthOfDeletion(this.engine, key);
    const hasLostItems = gains.size !== draft.header.itemCount;
    this.#drafts.write(key, draft, EMPTY_HEADER, batch, { items, inline: InlineItems.NONE, gains, growth, hasLostItems }, settle);
  }

  /**
   * Marks a row damaged when acknowledged data is missing or unreliable, even though no read has failed yet. If the rest of the row
   * cannot be processed, none of it is kept, because a corrupt record would block every checkpoint.
   */
  markDamaged(key: RowKey): void {
    const failure = this.failed(key, new TriptychError('STORE_RECORD_CORRUPT', 'the records of the row disagree'));
    if (isContained(failure)) this.discard(key);
    else if (failure.code !== 'STORE_ROW_DAMAGED') throw failure;
  }

  /**
   * Marks a row damaged because it may lack writes that could not be fetched. The row keeps its records and its context, which
   * may be the only record of a removal. The mark is durable before any later write. Returns false if the caller must try again.
   */
  withholdVote(key: RowKey): boolean {
    const markIntact = (draft: Draft): void => {
      const batch = new RowBatch(key, this.#batchPorts, draft, [{ key: tokenIndexKey(key), value: NO_BYTES }]);
      this.#writeDamaged(key, batch, batch.finish(draft.header, true), []);
    };
    if (!this.header(key).isDamaged) this.#plan(key, () => {}, markIntact);
    if (!this.isQuarantined(key)) return this.header(key).isDamaged;
    if (this.#drafts.get(key) !== undefined) return false;
    const mark = unlessCorrupt(() => damageMarkOf(this.engine, key), null);
    if (mark === null) return this.discard(key);
    this.engine.write([mark], () => {});
    return true;
  }

  /** Ends a quarantine by replacing the row with an empty, damaged one. Returns false if the row has a write in flight. */
  discard(key: RowKey): boolean {
    if (this.#drafts.get(key) !== undefined) return false;
    this.#rewriteAsDamaged(key, deletionOf(this.engine, key), NO_ITEMS, InlineItems.NONE);
    return true;
  }

  /**
   * Repairs the row's order index and token index entry. Uses the latest view, because this batch follows any writes in flight.
   * The row also gets a wildcard, because a sweep that could not find it by its token has deleted its owner entries (F60).
   */
  rewriteIndexes(key: RowKey, settle: Settle): void {
    const entries: Mutation[] = [{ key: tokenIndexKey(key), value: NO_BYTES }];
    this.indexer?.addEntries(entries, key, new Map(), true);
    if (this.isQuarantined(key)) return this.engine.write(entries, settle);
    const batch = this.#plan(key, settle, (draft) => {
      const items = draft.inline === null ? this.#latestItems(key, draft) : NO_ITEMS;
      const order = orderIndexRepair(this.engine, key, items, this.siblingRuleOf(key.table));
      this.#drafts.release(key, draft);
      return isEmpty(draft.header) ? order : [...entries, ...order];
    });
    if (batch === null) return;
    this.engine.write(batch, (error) => {
      this.#pages.forget(rowId(key));
      settle(error);
    });
  }

  /** Restores the row's token index entry if it is missing or corrupt. */
  ensureTokenEntry(key: RowKey): void {
    if (unlessCorrupt(() => this.engine.get(tokenIndexKey(key)) === undefined, true)) this.rewriteIndexes(key, () => {});
  }

  /** Deletes a dangling token index entry, unless its row has a write in flight. */
  dropTokenEntry(entryKey: Uint8Array, key: RowKey | null, settle: Settle): void {
    const isOnItsWay = key !== null && this.#drafts.get(key) !== undefined && Buffer.compare(entryKey, tokenIndexKey(key)) === 0;
    if (isOnItsWay) return settle();
    this.engine.write([{ key: entryKey, value: null }], settle);
  }

  #takeStored(row: StoredRow, settle: Settle): void {
    const { key, header, inline, splitItems: items } = row;
    if (isEmpty(header)) return settle();
    if (this.isQuarantined(key)) return settle(rowQuarantined(key));
    const tokenEntry = tokenIndexKey(key, key.token);
    if (this.admission.isRestricted || !this.#isAbsent(key, tokenEntry)) {
      // Applying nothing still waits for the row's writes in flight (F12).
      if (coversKnowledge(this.latestHeader(key), header)) return this.applyAll(key, [], settle);
      return this.merge(
        key,
        this.containment.attempt(() => row.snapshot()),
        settle,
      );
    }
    if (this.#drafts.writesInFlight >= WRITES_MAX) return settle(this.#tooManyWrites());
    const growth = row.records.map((record) => ({ key: record.key, bytes: itemBytesIn(key, record.key, record.value) }));
    const change = { items, inline, gains: row.gains(), growth, isCold: true };
    const draft = this.#drafts.begin(key, EMPTY_HEADER, InlineItems.NONE);
    this.#drafts.write(key, draft, header, [{ key: tokenEntry, value: NO_BYTES }, ...row.records], change, settle);
  }

  /** Returns true if the row exists neither in memory nor in the table. */
  #isAbsent(key: RowNames, tokenEntry: Uint8Array): boolean {
    if (this.#drafts.get(key) !== undefined || !isEmpty(this.#headers.get(key.id) ?? EMPTY_HEADER)) return false;
    const { engine } = this;
    return unlessCorrupt(() => engine.get(tokenEntry) === undefined && engine.get(key.keys.header()) === undefined, false);
  }

  #tooManyWrites(): TriptychError {
    return writeRefused(`${this.#drafts.writesInFlight} writes are already waiting for the disk`);
  }

  /** Computes something from the row's draft. If that fails, releases the draft, passes the error to `settle`, and returns null. */
  #plan<T>(key: RowKey, settle: Settle, compute: (draft: Draft) => T): T | null {
    try {
      return compute(this.#draft(key));
    } catch (error) {
      this.#abandon(key, error, settle);
      return null;
    }
  }

  #abandon(key: RowKey, error: unknown, settle: Settle): void {
    const failure = this.failed(key, error);
    const draft = this.#drafts.get(key);
    if (draft !== undefined) this.#drafts.release(key, draft);
    settle(failure);
  }

  #change(key: RowKey, settle: Settle, compute: (draft: Draft) => RowChange): void {
    const change = this.#plan(key, settle, compute);
    if (change === null) return;
    const draft = this.#drafts.get(key)!;
    const before = draft.header;
    assert(before.isDamaged || !change.isDamaged, 'a row is marked damaged only together with a reduced context (F8)');
    const isDuplicate =
      change.items.size === 0 && change.isDamaged === before.isDamaged && sameKnowledge(change.knowledge, before);
    if (isDuplicate && draft.writesInFlight === 0) {
      this.#drafts.release(key, draft);
      return settle();
    }
    const rejection = this.admission.rejectionOf(key, change, before.isDamaged);
    if (rejection !== null) {
      this.#drafts.release(key, draft);
      return settle(rejection);
    }
    if (isDuplicate) return void draft.waiting.push(settle);
    if (this.#drafts.writesInFlight >= WRITES_MAX) {
      this.#drafts.release(key, draft);
      return settle(this.#tooManyWrites());
    }
    const batch = new RowBatch(
      key,
      this.#batchPorts,
      draft,
      isEmpty(before) ? [{ key: tokenIndexKey(key), value: NO_BYTES }] : [],
    );
    let header: RowHeader;
    try {
      for (const [item, versions] of change.items) batch.changeItem(item, change.held.get(item)!, versions);
      header = batch.finish(change.knowledge, change.isDamaged);
    } catch (error) {
      return this.#abandon(key, error, settle); // for example, another item in this single-record row is damaged
    }
    const { items, inline, gains, growth, mutations } = batch;
    const { applied } = change;
    // An import creates rows far faster than devices change them, and would evict the devices' deltas from the cache.
    const isCached = applied !== undefined && !(applied.length > 1 && isEmpty(before) && applied.every(isCell));
    const onDurable = isCached ? (): void => this.#recent.add(rowId(key), applied) : undefined;
    this.#drafts.write(key, draft, header, mutations, { items, inline, gains, growth, onDurable }, settle);
  }

  #draft(key: RowKey): Draft {
    const header = this.header(key); // may find damage, which begins a draft
    if (header === QUARANTINED) throw rowQuarantined(key);
    const draft = this.#drafts.get(key);
    if (draft !== undefined) return draft;
    try {
      return this.#drafts.begin(key, header, isEmpty(header) ? InlineItems.NONE : this.#records.inlineItems(key));
    } catch (error) {
      return this.#handleCorruption(key, error);
    }
  }

  #latestItems(key: RowKey, draft: Draft): Map<string, readonly LiveDelta[]> {
    let items: Map<string, readonly LiveDelta[]>;
    try {
      items = draft.inline === null ? this.#records.items(key) : draft.inline.all();
    } catch (error) {
      this.#handleCorruption(key, error); // puts every intact item into the draft
      items = new Map();
    }
    for (const [item, versions] of draft.items) items.set(item, versions);
    return items;
  }

  /**
   * Runs a read on an undamaged row. If the read finds damage, the row is marked damaged and loses its vote.
   * @throws STORE_ROW_DAMAGED
   */
  #readIntact<T>(key: RowKey, read: () => T): T {
    if (this.header(key).isDamaged) throw this.unusable(key);
    try {
      return read();
    } catch (error) {
      throw this.failed(key, error);
    }
  }

  /** Whether the durable row can be listed, sent and written again. */
  #isProcessable(key: RowKey): boolean {
    try {
      const header = this.#records.header(key);
      this.#records.page(key, Infinity);
      this.#differences.forReplica(key, header, NOTHING_KNOWN);
      const batch = new RowBatch(key, this.#batchPorts, { header: EMPTY_HEADER, inline: InlineItems.NONE }, []);
      for (const [item, versions] of this.#records.items(key)) batch.changeItem(item, NO_VERSIONS, versions);
      batch.finish(header, false);
      return true;
    } catch (error) {
      return error instanceof TriptychError;
    }
  }

  /**
   * Marks the row damaged. Any of the row's keys may be corrupt, so this method deletes all of the row's records. It then
   * rewrites the intact items, the items in flight and the order index. The mark takes effect immediately. If the node crashes
   * before the mark is durable, the damage is detected again.
   */
  #handleCorruption(key: RowKey, cause: unknown): Draft {
    if (!isCorruption(cause)) throw cause;
    const { keys, items, isInline } = this.#records.salvage(key);
    const gone: Mutation[] = keys.map((recordKey) => ({ key: recordKey, value: null }));
    const draft = this.#drafts.get(key);
    for (const [item, versions] of unlessCorrupt(() => draft?.inline?.all() ?? NO_ITEMS, NO_ITEMS)) items.set(item, versions);
    for (const [item, versions] of draft?.items ?? NO_ITEMS) items.set(item, versions);
    // A split row must stay split, because converting it to one record would orphan any item records in flight.
    const inline = isInline && draft?.inline !== null ? InlineItems.NONE : null;
    return this.#rewriteAsDamaged(key, gone, items, inline);
  }

  #rewriteAsDamaged(key: RowKey, gone: readonly Mutation[], items: RowItems, inline: InlineItems | null): Draft {
    const batch = new RowBatch(key, this.#batchPorts, { header: EMPTY_HEADER, inline }, [
      ...gone,
      { key: tokenIndexKey(key), value: NO_BYTES },
    ]);
    for (const [item, versions] of items) batch.changeItem(item, NO_VERSIONS, versions);
    const header = batch.finish(knowledgeOfIntact([...items.values()].flat()), true);
    return this.#writeDamaged(key, batch, header, growthOfDeletion(this.engine, key));
  }

  /** @param deleted the growth from the records that the batch deletes first */
  #writeDamaged(key: RowKey, batch: RowBatch, header: RowHeader, deleted: readonly RecordGrowth[]): Draft {
    const id = rowId(key);
    const draft = this.#drafts.get(key) ?? this.#drafts.begin(key, EMPTY_HEADER, InlineItems.NONE);
    this.containment.quarantined.delete(id);
    this.#recent.forget(id);
    this.#headers.pin(id, header);
    draft.header = header; // already in effect, so the write below reports no change
    draft.damageCount++;
    this.#drafts.write(
      key,
      draft,
      header,
      batch.mutations,
      { items: batch.items, inline: batch.inline, gains: NO_GAINS, growth: [...deleted, ...batch.growth] },
      () => {},
    );
    this.onDamage(key, true);
    return draft;
  }
}

export const isEmpty = (header: RowHeader): boolean => header.context.isEmpty && header.voided.isEmpty && !header.isDamaged;

const NO_BYTES = new Uint8Array(0);
const NO_VERSIONS: readonly LiveDelta[] = [];
const NO_ITEMS: RowItems = new Map();
const NO_GAINS: ReadonlyMap<string, number> = new Map();
