/**
 * Reads durable rows from the storage engine. A small row is one record; a larger row has a header and separate item records. All
 * methods throw STORE_RECORD_CORRUPT if a record fails its checksum, and row-store.ts handles the consequences.
 */
import { TriptychError, type Item, type RowKey } from '@app/contracts';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { physicalMs } from '../../core/causality/hybrid-logical-clock.js';
import { asItem, showItem, type SiblingRule } from '../../core/row/causal-map.js';
import type { LiveDelta } from '../../core/row/delta.js';
import { InlineItems } from '../../core/row/inline-items.js';
import { decodeItem, decodeOrderEntry } from '../../core/row/item-record.js';
import { decodeHeader, EMPTY_HEADER, seekItems, type RowHeader } from '../../core/row/row-header.js';
import type { RowKeys } from '../../core/row/row-keys.js';
import { namesOf } from '../../core/row/row-names.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { KeyRange, StorageEngine } from '../../ports/storage-engine.js';

export interface Place {
  readonly position: string;
  readonly item: string;
}

export interface Page {
  readonly items: readonly Item[];
  /**
   * Whether more items follow the last item of the page. For a filtered page: whether more items follow the last item examined.
   */
  readonly more: boolean;
  readonly lookedTo?: Place;
  /** Set if the page holds the row's last items, in reverse order. */
  readonly fromEnd?: true;
}

export interface Salvage {
  readonly keys: Uint8Array[];
  readonly items: Map<string, readonly LiveDelta[]>;
  isInline: boolean;
}

/** The source of records: a node's storage engine, or a table rebuilt from a backup. */
export type RecordReader = Pick<StorageEngine, 'get' | 'scan'>;

export class RowRecords {
  /** The record behind the header that was read last. A request usually asks for its items next. */
  #justRead: { readonly header: RowHeader; readonly bytes: Uint8Array } | null = null;

  constructor(
    private readonly engine: RecordReader,
    private readonly siblingRuleOf: (table: string) => SiblingRule,
    private readonly cachedHeader: (key: RowKey) => RowHeader | undefined,
  ) {}

  header(key: RowKey): RowHeader {
    const keys = keysOf(key);
    const bytes = this.engine.get(keys.header());
    if (bytes !== undefined) return (this.#justRead = { header: decodeHeader(bytes), bytes }).header;
    this.engine.scan(keys.all(), () => {
      throw new TriptychError('STORE_RECORD_CORRUPT', 'the row has records but no header');
    });
    // The token index entry is written together with the row's first record. If a single-record row is lost, this entry is the
    // only trace of it.
    if (this.engine.get(tokenIndexKey(key)) !== undefined)
      throw new TriptychError('STORE_RECORD_CORRUPT', 'an indexed row has no records');
    return EMPTY_HEADER;
  }

  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.inlineItems(key)?.versions(item) ?? this.splitVersions(key, item);
  }

  /** Like `versions`, for a row that is known to have one record per item. */
  splitVersions(key: RowKey, item: string): readonly LiveDelta[] {
    const bytes = this.engine.get(keysOf(key).item(item));
    return bytes === undefined ? [] : decodeItem(bytes, item);
  }

  item(key: RowKey, item: string): Item | null {
    const shown = showItem(this.versions(key, item), this.siblingRuleOf(key.table));
    return shown === null ? null : asItem(shown);
  }

  items(key: RowKey): Map<string, readonly LiveDelta[]> {
    const inline = this.inlineItems(key);
    if (inline !== null) return inline.all();
    const keys = keysOf(key);
    const items = new Map<string, readonly LiveDelta[]>();
    this.engine.scan(keys.allItems(), (recordKey, bytes) => {
      const item = keys.itemOf(recordKey);
      items.set(item, decodeItem(new Uint8Array(requireIntact(bytes)), item));
    });
    return items;
  }

  page(key: RowKey, limit: number, after?: Place): Page {
    const inline = this.#shownInlineItems(key);
    if (inline === null) return this.#scannedPage(key, limit, keysOf(key).orderAfter(after));
    const rest = after === undefined ? inline : inline.filter((item) => comparePlaces(item, after) > 0);
    return { items: rest.slice(0, limit), more: rest.length > limit };
  }

  /** Returns the row's last items, or the last ones that precede `before`, in reverse order. */
  lastPage(key: RowKey, limit: number, before?: Place): Page {
    const inline = this.#shownInlineItems(key);
    if (inline === null) {
      const range = before === undefined ? keysOf(key).orderAfter() : keysOf(key).orderBefore(before);
      return { ...this.#scannedPage(key, limit, { ...range, reverse: true }), fromEnd: true };
    }
    const rest = before === undefined ? inline : inline.filter((item) => comparePlaces(item, before) < 0);
    return { items: rest.slice(-limit).reverse(), more: rest.length > limit, fromEnd: true };
  }

  #scannedPage(key: RowKey, limit: number, range: KeyRange): Page {
    const keys = keysOf(key);
    const items: Item[] = [];
    const large: number[] = [];
    let more = false;
    this.engine.scan(range, (recordKey, bytes) => {
      if (items.length === limit) {
        more = true;
        return false;
      }
      const { position, item } = keys.placeOf(recordKey);
      const entry = decodeOrderEntry(requireIntact(bytes));
      if (entry.value === null) large.push(items.length);
      items.push({ item, position, value: entry.value ?? NO_BYTES, writtenAtMs: physicalMs(entry.hlc) });
      return true;
    });
    for (const index of large) {
      const item = this.item(key, items[index]!.item);
      if (item === null) throw new TriptychError('STORE_RECORD_CORRUPT', 'the order index refers to a missing item');
      items[index] = item;
    }
    return { items, more };
  }

  /** Returns one page of the items whose value matches `wanted`, examining at most EXAMINED_MAX items. */
  filteredPage(key: RowKey, limit: number, after: Place | undefined, wanted: (value: Uint8Array) => boolean): Page {
    const items: Item[] = [];
    let lookedTo = after;
    for (let left = EXAMINED_MAX; ;) {
      const page = this.page(key, Math.min(EXAMINED_AT_ONCE, left), lookedTo);
      for (const [index, item] of page.items.entries()) {
        if (wanted(item.value)) items.push(item);
        lookedTo = { position: item.position, item: item.item };
        const isLast = index === page.items.length - 1;
        if (items.length === limit && !(isLast && !page.more)) return { items, more: true, lookedTo };
      }
      left -= page.items.length;
      if (!page.more) return { items, more: false };
      if (left === 0) return { items, more: true, lookedTo: lookedTo! };
    }
  }

  /** Returns all item names in order, including those whose records are damaged. Reads the whole row. */
  itemNames(key: RowKey): string[] {
    const inline = this.#shownInlineItems(key);
    if (inline !== null) return inline.map(({ item }) => item);
    const keys = keysOf(key);
    const names: string[] = [];
    this.engine.scan(keys.orderAfter(), (recordKey) => void names.push(keys.placeOf(recordKey).item));
    return names;
  }

  neighbour(key: RowKey, at: Place, direction: 'before' | 'after'): Place | null {
    const inline = this.#shownInlineItems(key);
    if (inline !== null) {
      const isBeyond = (item: Item): boolean =>
        direction === 'after' ? comparePlaces(item, at) > 0 : comparePlaces(item, at) < 0;
      const next = direction === 'after' ? inline.find(isBeyond) : inline.findLast(isBeyond);
      return next === undefined ? null : { position: next.position, item: next.item };
    }
    const keys = keysOf(key);
    const range = direction === 'after' ? keys.orderAfter(at) : { ...keys.orderBefore(at), reverse: true };
    let found: Place | null = null;
    this.engine.scan(range, (recordKey, bytes) => {
      requireIntact(bytes);
      found = keys.placeOf(recordKey);
      return false;
    });
    return found;
  }

  salvage(key: RowKey): Salvage {
    const keys = keysOf(key);
    const salvage: Salvage = { keys: [], items: new Map(), isInline: true };
    this.engine.scan(keys.all(), (recordKey, bytes) => {
      salvage.keys.push(new Uint8Array(recordKey));
      const kind = keys.kindOf(recordKey);
      if (kind !== 'header') salvage.isInline = false;
      if (bytes === null || kind === 'order') return;
      try {
        const item = keys.itemOf(recordKey);
        if (kind === 'item') salvage.items.set(item, decodeItem(new Uint8Array(bytes), item));
        else for (const [inline, versions] of inlineOf(new Uint8Array(bytes))?.all() ?? []) salvage.items.set(inline, versions);
      } catch (error) {
        // The checksum is valid but the record cannot be decoded, so treat it as lost.
        if (!isCorruption(error)) throw error;
      }
    });
    return salvage;
  }

  /** Returns the items of a single-record row, or null if the row is split or does not exist. */
  inlineItems(key: RowKey): InlineItems | null {
    const known = this.cachedHeader(key);
    if (known?.isInline === false) return null;
    const justRead = this.#justRead;
    this.#justRead = null;
    const bytes = justRead !== null && justRead.header === known ? justRead.bytes : this.engine.get(keysOf(key).header());
    if (bytes !== undefined) {
      const inline = inlineOf(bytes);
      inline?.check();
      return inline;
    }
    if (known?.context.isEmpty === false)
      throw new TriptychError('STORE_RECORD_CORRUPT', 'the record of a previously read row is missing');
    return null;
  }

  /** Returns the visible items of a single-record row in order, or null if the row is split or does not exist. */
  #shownInlineItems(key: RowKey): Item[] | null {
    return this.inlineItems(key)?.shown(this.siblingRuleOf(key.table)).sort(comparePlaces) ?? null;
  }
}

export function inlineOf(bytes: Uint8Array): InlineItems | null {
  const reader = new ByteReader(bytes);
  const byteCount = seekItems(reader);
  if (byteCount === null) return null;
  const start = reader.offset;
  reader.skip(byteCount);
  return new InlineItems(bytes, start, reader.offset);
}

/** Compares two places the way the order index sorts their keys. */
function comparePlaces(a: Place, b: Place): number {
  if (a.position !== b.position) return a.position < b.position ? -1 : 1;
  return a.item === b.item ? 0 : a.item < b.item ? -1 : 1;
}

const EXAMINED_MAX = 2_000;
const EXAMINED_AT_ONCE = 128;

export const rowId = (key: RowKey): string => namesOf(key).id;

export const keysOf = (key: RowKey): RowKeys => namesOf(key).keys;

export const isCorruption = (error: unknown): boolean => error instanceof TriptychError && error.code === 'STORE_RECORD_CORRUPT';

/** Returns the result of `read`, or `otherwise` if it hits a corrupt record. */
export function unlessCorrupt<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return otherwise;
  }
}

export const notSynced = (key: RowKey): TriptychError =>
  new TriptychError('STORE_NOT_SYNCED', `this replica of row ${key.row} of ${key.table} has no vote until it is synced`, {
    table: key.table,
    row: key.row,
  });

export const tableUnknown = (table: string): TriptychError =>
  new TriptychError('STORE_TABLE_UNKNOWN', `this node has no table ${table}`, { table });

export const rowDamaged = (key: RowKey): TriptychError =>
  new TriptychError('STORE_ROW_DAMAGED', `row ${key.row} of ${key.table} is damaged on this node and is being rebuilt`, {
    table: key.table,
    row: key.row,
  });

export function requireIntact(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) throw new TriptychError('STORE_RECORD_CORRUPT', 'a record of the row fails its checksum');
  return bytes;
}

const NO_BYTES = new Uint8Array(0);

export const tableWaiting = (table: string): TriptychError =>
  new TriptychError(
    'STORE_TABLE_UNKNOWN',
    `table ${table} is not active yet: the cluster activates it once every store node is up and supports it`,
    { table },
    { reasonCode: 'table-not-active' },
  );
