/**
 * Verifies one row. Every record must pass its checksum, and the digest, item count and order index are recomputed from the
 * items.
 *
 * A row of 10,000 items would block the event loop, so rows are read in pieces. Every change to a row rewrites its header, so the
 * pieces are consistent as long as the header's bytes stay the same.
 *
 * The order index is checked without holding the row in memory. The check computes two XORs of keyed hashes, one over the
 * expected entries and one over the entries found, and compares them. CRCs would not work here: they are linear, so two wrong
 * entries could cancel out.
 */
import type { RowKey } from '@app/contracts';
import { showItem, type ShownItem, type SiblingRule } from '../../core/row/causal-map.js';
import type { LiveDelta } from '../../core/row/delta.js';
import { decodeItem, encodeOrderEntry } from '../../core/row/item-record.js';
import { decodeHeader, HASH_BYTES, sameBytes, xorInto, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import { RowKeys } from '../../core/row/row-keys.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { inlineOf, isCorruption, unlessCorrupt } from '../rows/row-records.js';

/** `damaged`: an item or the header is lost, or they disagree. `indexes`: only the order index or the token index is wrong. */
export interface RowFinding {
  readonly kind: 'intact' | 'damaged' | 'indexes';
  readonly isMarked: boolean;
}

export interface RowCheckPorts {
  readonly engine: StorageEngine;
  readonly hasher: RowHasher;
  readonly siblingRuleOf: (table: string) => SiblingRule;
}

export interface ReadCounts {
  records: number;
  bytes: number;
  failingRecords: number;
}

/** After this many attempts to read a changing row in pieces, it is read in a single event loop iteration. */
const ATTEMPTS_IN_PIECES = 4;

export class RowCheck {
  readonly #keys;
  #attempt = 0;
  #next: Uint8Array;
  #found = nothingFound();

  constructor(
    private readonly ports: RowCheckPorts,
    readonly key: RowKey,
    private readonly counts: ReadCounts,
  ) {
    this.#keys = new RowKeys(key.table, key.row);
    this.#next = this.#keys.all().start;
  }

  /**
   * Reads about `maxBytes` more of the row. Returns null until the check is complete.
   * @throws STORE_RECORD_CORRUPT if the table cannot be read
   */
  step(maxBytes: number): RowFinding | null {
    if (this.#found.headerBytes !== null && !this.#isUnchanged()) this.#restart();
    const limit = this.#attempt < ATTEMPTS_IN_PIECES ? maxBytes : Infinity;
    const { counts } = this;
    const stopAt = counts.bytes + limit;
    let hasMore = false;
    this.ports.engine.scan({ start: this.#next, end: this.#keys.all().end }, (recordKey, bytes) => {
      if (counts.bytes >= stopAt) {
        this.#next = new Uint8Array(recordKey);
        hasMore = true;
        return false;
      }
      this.#found.hasRecords = true;
      counts.records++;
      counts.bytes += recordKey.length + (bytes?.length ?? 0);
      if (bytes === null) counts.failingRecords++;
      this.#visit(recordKey, bytes);
      return true;
    });
    if (!this.#found.hasRecords) return { kind: 'intact', isMarked: false }; // the row moved to another node and was dropped
    const isLost = this.#found.isDamaged || this.#found.header === null; // the header comes first
    return hasMore && !isLost ? null : this.#finding();
  }

  #visit(recordKey: Uint8Array, bytes: Uint8Array | null): void {
    switch (this.#keys.kindOf(recordKey)) {
      case 'header':
        return this.#visitHeader(bytes);
      case 'item':
        return this.#visitItem(recordKey, bytes);
      case 'order':
        return this.#visitOrder(recordKey, bytes);
      default:
        this.#found.isDamaged = true; // the key is corrupt, so some record is missing
    }
  }

  #visitHeader(bytes: Uint8Array | null): void {
    if (bytes === null) return;
    this.#orDamaged(() => {
      this.#found.header = decodeHeader((this.#found.headerBytes = new Uint8Array(bytes)));
      for (const [item, versions] of inlineOf(this.#found.headerBytes)?.all() ?? []) this.#countItem(item, versions);
    });
  }

  #visitItem(recordKey: Uint8Array, bytes: Uint8Array | null): void {
    // A small row stores its items in the header, so a separate item record indicates corruption.
    if (bytes === null || this.#found.header?.isInline === true) {
      this.#found.isDamaged = true;
      return;
    }
    const item = this.#keys.itemOf(recordKey);
    this.#orDamaged(() => {
      const shown = this.#countItem(item, decodeItem(bytes, item));
      if (shown !== null)
        xorInto(
          this.#found.wantedOrder,
          this.ports.hasher.hashRecord(this.#keys.order(shown.position, item), encodeOrderEntry(shown)),
        );
    });
  }

  #countItem(item: string, versions: readonly LiveDelta[]): ShownItem | null {
    const { hasher, siblingRuleOf } = this.ports;
    const { table, row } = this.key;
    for (const version of versions) {
      xorInto(this.#found.versionsHash, hasher.hashVersion(table, row, version));
      if (version.item !== item || this.#found.header?.context.has(version.dot) !== true) this.#found.isDamaged = true;
    }
    const shown = showItem(versions, siblingRuleOf(table));
    if (shown !== null) this.#found.itemCount++;
    return shown;
  }

  #orDamaged(visit: () => void): void {
    try {
      visit();
    } catch (error) {
      if (!isCorruption(error)) throw error;
      this.#found.isDamaged = true;
    }
  }

  #visitOrder(recordKey: Uint8Array, bytes: Uint8Array | null): void {
    if (bytes === null) this.#found.hasBadEntry = true;
    else xorInto(this.#found.foundOrder, this.ports.hasher.hashRecord(recordKey, bytes));
  }

  #finding(): RowFinding {
    const header = this.#found.header;
    const isWhole =
      header !== null &&
      !this.#found.isDamaged &&
      header.itemCount === this.#found.itemCount &&
      sameBytes(header.versionsHash, this.#found.versionsHash);
    if (!isWhole) return { kind: 'damaged', isMarked: false };
    const isMarked = header.isDamaged;
    const isIndexed =
      !this.#found.hasBadEntry && sameBytes(this.#found.wantedOrder, this.#found.foundOrder) && this.#hasTokenEntry();
    return { kind: isIndexed ? 'intact' : 'indexes', isMarked };
  }

  #hasTokenEntry(): boolean {
    return unlessCorrupt(() => this.ports.engine.get(tokenIndexKey(this.key)) !== undefined, false);
  }

  #isUnchanged(): boolean {
    return unlessCorrupt(() => {
      const bytes = this.ports.engine.get(this.#keys.header());
      return bytes !== undefined && sameBytes(bytes, this.#found.headerBytes!);
    }, false);
  }

  #restart(): void {
    this.#attempt++;
    this.#next = this.#keys.all().start;
    this.#found = nothingFound();
  }
}

/** Returns the initial state of an attempt. */
const nothingFound = () => ({
  hasRecords: false,
  headerBytes: null as Uint8Array | null,
  header: null as RowHeader | null,
  versionsHash: new Uint8Array(HASH_BYTES),
  itemCount: 0,
  wantedOrder: new Uint8Array(HASH_BYTES),
  foundOrder: new Uint8Array(HASH_BYTES),
  isDamaged: false,
  hasBadEntry: false,
});
