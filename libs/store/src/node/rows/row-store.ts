/**
 * The rows of this node. A small row is one record; any other is split into ordered records, so that an operation costs as much as
 * its item and not as its list.
 *
 * A row has two views, which are never mixed. Readers see the **durable** one: the storage engine shows a batch only once it is on
 * disk, and an answer that rested on less could be taken back by a power cut (row model, F12). Writers see the
 * **latest** one, which includes writes in flight (row-drafts.ts).
 *
 * Each change of a row is one batch (row-batch.ts). A record that fails its checksum makes its row damaged: the row's context
 * shrinks to what its intact versions prove, and the row has no vote until it is rebuilt (F8, row-rebuild.ts).
 */
import { TriptychError, type Item, type ItemChange, type RowKey } from '@app/contracts';
import type { CausalContext } from '../../core/causality/causal-context.js';

import {
  applyDelta,
  coversKnowledge,
  knowledgeOfIntact,
  mergeKnowledge,
  mergeVersions,
  sameKnowledge,
  showItem,
  type RowKnowledge,
  type RowSnapshot,
  type ShownItem,
  type SiblingRule,
} from '../../core/row/causal-map.js';
import type { Delta, LiveDelta } from '../../core/row/delta.js';
import { INLINE_ROW_BYTES, InlineItems, type RowItems } from '../../core/row/inline-items.js';
import { firstTokenOf, LEAF_COUNT, leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import { encodeOrderEntry } from '../../core/row/item-record.js';
import type { RowDifference } from '../../core/row/row-difference.js';
import { namesOf, RowNames } from '../../core/row/row-names.js';
import { rowOfTokenIndexKey, tokenIndexKey, tokenRange } from '../../core/row/token-index.js';
import { EMPTY_HEADER, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import type { Durability, Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { RecentDeltas } from './recent-deltas.js';
import { RowBatch, type RowBatchPorts } from './row-batch.js';
import { RowDrafts, writeRefused, type Draft, type DraftChange, type Settle } from './row-drafts.js';
import { RowDifferences } from './row-differences.js';
import { FirstPageCache } from './first-page-cache.js';
import { isCorruption, keysOf, rowDamaged, rowId, RowRecords, unlessCorrupt, type Page, type Place } from './row-records.js';

const CACHED_HEADERS = 10_000;
/** More are refused: a disk that hangs must not fill the memory. */
const WRITES_MAX = 8_192;

interface RowChange extends Pick<DraftChange, 'items' | 'onDurable'> {
  readonly held: RowItems;
  readonly knowledge: RowKnowledge;
  readonly isDamaged: boolean;
}

export class RowStore {
  readonly #records: RowRecords;
  readonly #drafts: RowDrafts;
  readonly #headers = new Map<string, RowHeader>();
  /** Continues where the last eviction stopped. A new iterator would first skip all that was evicted before. */
  #oldestHeaders: Iterator<string> | null = null;
  readonly #recent = new RecentDeltas();
  readonly #pages = new FirstPageCache();
  readonly #differences: RowDifferences;
  readonly #batchPorts: RowBatchPorts;

  /**
   * @param onDamage called for each damaged row before anything else of it is served; `isNew` is false if it had been marked earlier
   * @param onChange called once a change is durable; `gains` has 1 for each item that the row gained, -1 for each that it lost
   * @param inlineRowBytes a row up to this size is a single record; 0 to always split rows
   */
  constructor(
    private readonly engine: StorageEngine,
    private readonly hasher: RowHasher,
    private readonly siblingRuleOf: (table: string) => SiblingRule,
    private readonly onDamage: (key: RowKey, isNew: boolean) => void,
    onChange: (key: RowKey, before: RowHeader, after: RowHeader, gains: ReadonlyMap<string, number>) => void = () => {},
    durabilityOf: (table: string) => Durability = () => 'commit',
    inlineRowBytes = INLINE_ROW_BYTES,
  ) {
    this.#batchPorts = { hasher, siblingRuleOf, inlineRowBytes };
    this.#drafts = new RowDrafts(engine, durabilityOf, (key, before, after, gains) => {
      this.#cacheHeader(rowId(key), after);
      this.#records.written(after);
      onChange(key, before, after, gains);
    });
    this.#records = new RowRecords(engine, siblingRuleOf, (key) => {
      const header = this.#headers.get(rowId(key));
      // The header of a row just found damaged counts before it is on disk.
      return header?.isDamaged === true && this.#drafts.get(key) !== undefined ? undefined : header;
    });
    this.#differences = new RowDifferences(this.#records, this.#recent, siblingRuleOf);
  }

  // ---- the durable view, for readers

  /**
   * The durable header. If it cannot be read, the row is marked damaged first.
   * @param isCached false for callers that read every row once, so that they evict no header or name in use
   */
  header(key: RowKey, isCached = true): RowHeader {
    const names = isCached ? namesOf(key) : new RowNames(key.table, key.row);
    const { id } = names;
    const cached = this.#headers.get(id);
    if (cached !== undefined) return cached;
    try {
      const header = this.#records.header(names);
      if (isCached) this.#cacheHeader(id, header);
      if (header.isDamaged) this.onDamage(key, false);
      return header;
    } catch (error) {
      this.#handleCorruption(key, error);
      return this.#headers.get(id)!;
    }
  }

  digest(key: RowKey): Uint8Array {
    return this.hasher.digest(this.header(key));
  }

  /**
   * Visits rows in the order of their tokens, until `visit` returns false. `visit` must not call the store.
   * @param start the first token, or the row to continue after   @param end exclusive, at most 2^64   @throws STORE_RECORD_CORRUPT
   */
  rowsByToken(start: bigint | RowKey, end: bigint, visit: (key: RowKey) => boolean): void {
    this.engine.scan(tokenRange(start, end), (entry) => {
      const key = rowOfTokenIndexKey(entry);
      return key === null || visit(key);
    });
  }

  item(key: RowKey, item: string): Item | null {
    return this.#readIntact(key, () => this.#records.item(key, item));
  }

  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.#readIntact(key, () => this.#records.versions(key, item));
  }

  /** The rows of whole leaves of the Merkle tree, about `count`, and the first leaf after them. @throws STORE_RECORD_CORRUPT */
  rowsOfLeaves(from: number, count: number): { rows: { leaf: number; key: RowKey }[]; upTo: number } {
    const rows: { leaf: number; key: RowKey }[] = [];
    let leafReached = from;
    let isAtEnd = true;
    this.rowsByToken(firstTokenOf(from), firstTokenOf(LEAF_COUNT), (key) => {
      const leaf = leafOf(tokenOf(key.table, key.row));
      isAtEnd = rows.length < count || leaf === leafReached;
      if (isAtEnd) rows.push({ leaf, key });
      leafReached = leaf;
      return isAtEnd;
    });
    return { rows, upTo: isAtEnd ? LEAF_COUNT : leafReached };
  }

  /** In order, after a place. @param wanted see RowRecords.filteredPage   @throws STORE_ROW_DAMAGED */
  page(key: RowKey, limit: number, after?: Place, wanted?: (value: Uint8Array) => boolean): Page {
    return this.#readIntact(key, () => {
      if (wanted !== undefined) return this.#records.filteredPage(key, limit, after, wanted);
      if (after !== undefined) return this.#records.page(key, limit, after);
      return this.#pages.get(rowId(key), this.header(key), limit, () => this.#records.page(key, limit));
    });
  }

  /** The last items, the last one first. @throws STORE_ROW_DAMAGED */
  lastPage(key: RowKey, limit: number): Page {
    return this.#readIntact(key, () => this.#records.lastPage(key, limit));
  }

  /** The names of all items in order; of a damaged row, those that are left. @throws STORE_RECORD_CORRUPT if the table cannot be read */
  itemNames(key: RowKey): string[] {
    try {
      return this.#records.itemNames(key);
    } catch (error) {
      if (!isCorruption(error)) throw error;
      if (!this.header(key).isDamaged) this.#handleCorruption(key, error);
      return []; // item counts are rebuilt after damage
    }
  }

  neighbour(key: RowKey, at: Place, direction: 'before' | 'after'): Place | null {
    return this.#readIntact(key, () => this.#records.neighbour(key, at, direction));
  }

  /** What a peer with the knowledge `peer` lacks; null if nothing. @throws STORE_ROW_DAMAGED: a damaged row is no source */
  difference(key: RowKey, peer: RowKnowledge): RowDifference | null {
    const header = this.header(key);
    if (coversKnowledge(peer, header)) return null;
    return this.#readIntact(key, () => this.#differences.forReplica(key, header, peer));
  }

  /** The visible changes since the row had the context `seen`; null if they are no longer known. @throws STORE_ROW_DAMAGED */
  changesSince(key: RowKey, seen: CausalContext): ItemChange[] | null {
    const { context } = this.header(key);
    return this.#readIntact(key, () => this.#differences.forListener(key, context, seen));
  }

  // ---- the latest view, for writers

  latestHeader(key: RowKey): RowHeader {
    return this.#drafts.get(key)?.header ?? this.header(key);
  }

  /** The latest live versions of an item. If they turn out damaged, marks the row and returns those still intact. */
  latestVersions(key: RowKey, item: string): readonly LiveDelta[] {
    const draft = this.#drafts.get(key);
    const drafted = draft?.items.get(item);
    if (drafted !== undefined) return drafted;
    try {
      return draft !== undefined && draft.inline !== null ? draft.inline.versions(item) : this.#records.versions(key, item);
    } catch (error) {
      this.#handleCorruption(key, error);
      return this.#drafts.get(key)?.items.get(item) ?? [];
    }
  }

  latestItem(key: RowKey, item: string): ShownItem | null {
    return showItem(this.latestVersions(key, item), this.siblingRuleOf(key.table));
  }

  apply(key: RowKey, delta: Delta, settle: Settle): void {
    this.applyAll(key, [delta], settle);
  }

  applyAll(key: RowKey, deltas: readonly Delta[], settle: Settle): void {
    const draft = this.#draft(key);
    const latest = new Map<string, readonly LiveDelta[]>();
    for (const { item } of deltas) if (!latest.has(item)) latest.set(item, this.latestVersions(key, item));
    // Take the header after the versions: reading them may have found the row damaged.
    const { header } = draft;
    let knowledge: RowKnowledge = header;
    const items = new Map<string, readonly LiveDelta[]>();
    const applied: Delta[] = [];
    for (const delta of deltas) {
      const effect = applyDelta(knowledge, items.get(delta.item) ?? latest.get(delta.item)!, delta);
      if (effect === null) continue;
      knowledge = effect.knowledge;
      items.set(delta.item, effect.versions);
      applied.push(delta);
    }
    const onDurable = (): void => this.#recent.add(rowId(key), applied);
    this.#writeChange(key, draft, { knowledge, held: latest, items, isDamaged: header.isDamaged, onDurable }, settle);
  }

  /** Merges another replica's row. Fails with STORE_ROW_DAMAGED if this row no longer covers the snapshot's base. */
  merge(key: RowKey, snapshot: RowSnapshot, settle: Settle): void {
    const draft = this.#draft(key);
    const latest = this.#latestItems(key, draft);
    const { header } = draft;
    if (!coversKnowledge(header, snapshot.base)) {
      this.#drafts.release(key, draft);
      return settle(rowDamaged(key));
    }
    const arriving = new Map<string, LiveDelta[]>();
    for (const version of snapshot.versions) {
      const versions = arriving.get(version.item);
      if (versions === undefined) arriving.set(version.item, [version]);
      else versions.push(version);
    }
    for (const item of arriving.keys()) if (!latest.has(item)) latest.set(item, []);
    const items = new Map<string, readonly LiveDelta[]>();
    for (const [item, held] of latest) {
      const merged = mergeVersions(header, held, snapshot, arriving.get(item) ?? []);
      if (merged !== held) items.set(item, merged);
    }
    const knowledge = mergeKnowledge(header, snapshot);
    this.#writeChange(key, draft, { knowledge, held: latest, items, isDamaged: header.isDamaged }, settle);
  }

  applyDifference(key: RowKey, difference: RowDifference, settle: Settle): void {
    if (difference.kind === 'deltas') this.applyAll(key, difference.deltas, settle);
    else this.merge(key, difference.snapshot, settle);
  }

  /** The row has been rebuilt from enough other replicas. It has a vote again once this is durable. */
  clearDamage(key: RowKey, settle: Settle): void {
    const draft = this.#draft(key);
    this.#writeChange(key, draft, { knowledge: draft.header, held: NO_ITEMS, items: NO_ITEMS, isDamaged: false }, settle);
  }

  /** Removes all records of a row that now belongs to others. Fails while the row is being written to. */
  drop(key: RowKey, settle: Settle): void {
    const draft = this.#draft(key);
    const latest = this.#latestItems(key, draft); // may find damage, which starts a write
    if (draft.writesInFlight > 0) return settle(new TriptychError('STORE_FAILED', 'the row is being written to'));
    const gains = new Map<string, number>();
    const items = new Map<string, readonly LiveDelta[]>();
    for (const [item, versions] of latest) {
      if (showItem(versions, this.siblingRuleOf(key.table)) !== null) gains.set(item, -1);
      items.set(item, []);
    }
    const batch: Mutation[] = [{ key: tokenIndexKey(key), value: null }];
    this.engine.scan(keysOf(key).all(), (recordKey) => void batch.push({ key: new Uint8Array(recordKey), value: null }));
    this.#drafts.write(key, draft, EMPTY_HEADER, batch, { items, inline: InlineItems.NONE, gains }, settle);
  }

  /** Marks a row damaged because acknowledged data is missing from it or cannot be trusted, though no read has failed yet. */
  markDamaged(key: RowKey): void {
    this.#handleCorruption(key, new TriptychError('STORE_RECORD_CORRUPT', 'the records of the row disagree'));
  }

  /**
   * Repairs the order index and the row's entry in the token index. It goes by the latest items, because this batch follows writes in
   * flight.
   */
  rewriteIndexes(key: RowKey, settle: Settle): void {
    const draft = this.#draft(key);
    const keys = keysOf(key);
    const wanted = new Map<string, Mutation>();
    for (const [item, versions] of draft.inline === null ? this.#latestItems(key, draft) : []) {
      const shown = showItem(versions, this.siblingRuleOf(key.table));
      if (shown === null) continue;
      const recordKey = keys.order(shown.position, item);
      wanted.set(Buffer.from(recordKey).toString('latin1'), { key: recordKey, value: encodeOrderEntry(shown) });
    }
    const batch: Mutation[] = isEmpty(draft.header) ? [] : [{ key: tokenIndexKey(key), value: NO_BYTES }];
    this.engine.scan(keys.orderAfter(), (recordKey, bytes) => {
      const name = Buffer.from(recordKey).toString('latin1');
      const entry = wanted.get(name);
      if (entry === undefined) batch.push({ key: new Uint8Array(recordKey), value: null });
      else if (bytes !== null && Buffer.compare(bytes, entry.value!) === 0) wanted.delete(name);
    });
    for (const mutation of wanted.values()) batch.push(mutation);
    this.#drafts.release(key, draft);
    this.engine.write(batch, (error) => {
      this.#pages.forget(rowId(key));
      settle(error);
    });
  }

  /** Removes an entry of the token index that leads to no row, unless that row is on its way to disk. */
  dropTokenEntry(entryKey: Uint8Array, key: RowKey | null, settle: Settle): void {
    const isOnItsWay = key !== null && this.#drafts.get(key) !== undefined && Buffer.compare(entryKey, tokenIndexKey(key)) === 0;
    if (isOnItsWay) return settle();
    this.engine.write([{ key: entryKey, value: null }], settle);
  }

  #writeChange(key: RowKey, draft: Draft, change: RowChange, settle: Settle): void {
    const before = draft.header;
    if (change.items.size === 0 && change.isDamaged === before.isDamaged && sameKnowledge(change.knowledge, before)) {
      if (draft.writesInFlight > 0) return void draft.waiting.push(settle);
      this.#drafts.release(key, draft);
      return settle();
    }
    if (this.#drafts.writesInFlight >= WRITES_MAX) {
      this.#drafts.release(key, draft);
      return settle(writeRefused(`${this.#drafts.writesInFlight} writes are already waiting for the disk`));
    }
    const batch = new RowBatch(
      key,
      this.#batchPorts,
      draft,
      isEmpty(before) ? [{ key: tokenIndexKey(key), value: NO_BYTES }] : [],
    );
    for (const [item, versions] of change.items) batch.changeItem(item, change.held.get(item)!, versions);
    let header: RowHeader;
    try {
      header = batch.finish(change.knowledge, change.isDamaged);
    } catch (error) {
      this.#handleCorruption(key, error); // the damage is in another item of a small row
      return settle(rowDamaged(key));
    }
    const { items, inline, gains, mutations } = batch;
    this.#drafts.write(key, draft, header, mutations, { ...change, items, inline, gains }, settle);
  }

  #draft(key: RowKey): Draft {
    const header = this.header(key); // may find damage, which begins a draft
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

  /** Reads from a row that has a vote. If the read finds damage, the row loses its vote. @throws STORE_ROW_DAMAGED */
  #readIntact<T>(key: RowKey, read: () => T): T {
    if (this.header(key).isDamaged) throw rowDamaged(key);
    try {
      return read();
    } catch (error) {
      this.#handleCorruption(key, error);
      throw rowDamaged(key);
    }
  }

  #cacheHeader(id: string, header: RowHeader): void {
    // The mark may not be on disk yet, so this header must be the last to be evicted.
    if (header.isDamaged) this.#headers.delete(id);
    this.#headers.set(id, header);
    if (this.#headers.size > CACHED_HEADERS)
      this.#headers.delete((this.#oldestHeaders ??= this.#headers.keys()).next().value as string);
  }

  /**
   * Marks the row damaged: deletes all its records and writes again what is intact or on its way to disk, with the order index,
   * since any key may be damaged. The mark counts at once; after a crash before it is durable, the damage is found again.
   */
  #handleCorruption(key: RowKey, cause: unknown): Draft {
    if (!isCorruption(cause)) throw cause;
    const id = rowId(key);
    const { keys, items, isInline } = this.#records.salvage(key);
    const gone: Mutation[] = keys.map((recordKey) => ({ key: recordKey, value: null }));
    const draft = this.#drafts.get(key) ?? this.#drafts.begin(key, EMPTY_HEADER, InlineItems.NONE);
    for (const [item, versions] of unlessCorrupt(() => draft.inline?.all() ?? NO_ITEMS, NO_ITEMS)) items.set(item, versions);
    for (const [item, versions] of draft.items) items.set(item, versions);
    // Split items stay split: some may be on their way to disk, and a single record would leave them behind.
    const inline = isInline && draft.inline !== null ? InlineItems.NONE : null;
    const batch = new RowBatch(key, this.#batchPorts, { header: EMPTY_HEADER, inline }, [
      ...gone,
      { key: tokenIndexKey(key), value: NO_BYTES },
    ]);
    for (const [item, versions] of items) batch.changeItem(item, NO_VERSIONS, versions);
    const header = batch.finish(knowledgeOfIntact([...items.values()].flat()), true);
    this.#recent.forget(id);
    this.#cacheHeader(id, header);
    draft.header = header; // it counts at once, so its own write changes nothing
    draft.damageCount++;
    this.#drafts.write(
      key,
      draft,
      header,
      batch.mutations,
      { items: batch.items, inline: batch.inline, gains: NO_GAINS },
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
