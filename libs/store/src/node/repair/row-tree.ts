/**
 * The Merkle tree over the rows of this node, updated with every durable change: the row's old hash comes out, its new one goes in. Both
 * are computed when the tree is next read, so a row that was written a hundred times by then is hashed once (row model, C9). Rows that were
 * never written and damaged rows add nothing.
 *
 * The tree lives in memory. After a start it is built from the records, leaf by leaf, in the background and paced; until it is complete,
 * this node compares itself with nobody. A single leaf is read again in the same way when the old hash is unknown, because a row was found
 * damaged and its header may be lost. That happens when the tree is next read, never within a callback of the engine, so that the records
 * match the changes reported so far.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import type { LeafRow } from '../../core/merkle/leaf-rows.js';
import type { SharedTree } from '../../core/merkle/merkle-diff.js';
import { EMPTY_HASH, firstTokenOf, LEAF_COUNT, leafOf, MerkleTree, rowHash, slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import { HASH_BYTES, xorInto, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import { rowId } from '../rows/row-records.js';
import { isEmpty, type RowStore } from '../rows/row-store.js';

/** Rows read at a time, about 3 ms of work, and the pause after them: a million rows take two minutes. */
const BUILD_ROWS = 256;
const BUILD_PAUSE_MS = 25;
/** While rows cannot be read until the tree is complete. */
const SHORT_PAUSE_MS = 1;
const BUILD_RETRY_MS = 1_000;
/** Changed rows that may wait to be hashed. */
const CHANGES_MAX = 4_096;

export interface LeafPage {
  readonly rows: LeafRow[];
  readonly more: boolean;
}

export class RowTree {
  readonly #tree = new MerkleTree();
  #builtCount = 0;
  readonly #stale = new Set<number>();
  readonly #changes = new Map<
    string,
    { readonly key: RowKey; readonly leaf: number; readonly before: RowHeader; after: RowHeader }
  >();
  /** The header after one write is the one before the next, so its hash is found again. */
  readonly #hashes = new WeakMap<RowHeader, Uint8Array>();
  #cancelBuild: Cancel;

  /**
   * @param hashKey 16 bytes, the same on all nodes of the cluster
   * @param isAwaited whether the node waits for the tree before it can vote
   */
  constructor(
    private readonly rows: RowStore,
    private readonly hasher: RowHasher,
    private readonly hashKey: Uint8Array,
    private readonly clock: Clock,
    private readonly isAwaited: () => boolean = () => false,
  ) {
    this.#cancelBuild = clock.after(0, () => this.#build());
  }

  get isReady(): boolean {
    return this.#builtCount === LEAF_COUNT;
  }

  stop(): void {
    this.#cancelBuild();
  }

  changed(key: RowKey, before: RowHeader, after: RowHeader, leaf = leafOf(tokenOf(key.table, key.row))): void {
    if (leaf >= this.#builtCount) return;
    const id = rowId(key);
    const change = this.#changes.get(id);
    if (change !== undefined) change.after = after;
    else this.#changes.set(id, { key, leaf, before, after });
    if (this.#changes.size >= CHANGES_MAX) this.#hashChanges();
  }

  rereadLeafOf(key: RowKey): void {
    this.#stale.add(leafOf(tokenOf(key.table, key.row)));
  }

  /** The tree over some slots. Must not be called within a callback of the engine. */
  over(slots: Uint8Array): SharedTree {
    this.#refresh();
    return { hash: (level, index) => this.#tree.hash(level, index, slots) };
  }

  /** The rows in some leaves, in token order, from after `after` through `until`. @param leaves ascending   @param limit a count of rows */
  list(leaves: readonly number[], after: RowKey | null, until: RowKey | null, limit: number): LeafPage {
    const afterLeaf = after === null ? -1 : leafOf(tokenOf(after.table, after.row));
    const untilEntry = until === null ? null : tokenIndexKey(until);
    const keys: RowKey[] = [];
    let more = false;
    for (const leaf of leaves) {
      if (leaf < afterLeaf || more) continue;
      const start = after !== null && leaf === afterLeaf ? after : firstTokenOf(leaf);
      this.rows.rowsByToken(start, firstTokenOf(leaf + 1), (key) => {
        if (untilEntry !== null && Buffer.compare(tokenIndexKey(key), untilEntry) > 0) return false;
        more = keys.length === limit;
        if (!more) keys.push(key);
        return !more;
      });
    }
    return { rows: keys.map((key) => ({ key, digest: this.digest(key) })), more };
  }

  digest(key: RowKey): Uint8Array | null {
    const header = this.rows.header(key);
    return header.isDamaged ? null : this.hasher.digest(header);
  }

  #toggle(leaf: number, key: RowKey, header: RowHeader): void {
    if (hasHash(header)) this.#tree.toggle(leaf, this.#hash(key, header));
  }

  #hash(key: RowKey, header: RowHeader): Uint8Array {
    let hash = this.#hashes.get(header);
    if (hash === undefined)
      this.#hashes.set(header, (hash = rowHash(this.hashKey, key.table, key.row, this.hasher.digest(header))));
    return hash;
  }

  recheck(from: number): { readonly putRight: number; readonly rows: number; readonly upTo: number } {
    if (!this.isReady) return { putRight: 0, rows: 0, upTo: LEAF_COUNT };
    const { rows, upTo } = this.#readFrom(from);
    this.#refresh();
    const sums = new Map<number, Uint8Array>();
    for (const { leaf, key, header } of rows) {
      let sum = sums.get(leaf);
      if (sum === undefined) sums.set(leaf, (sum = new Uint8Array(HASH_BYTES)));
      if (hasHash(header)) xorInto(sum, this.#hash(key, header));
    }
    for (let leaf = this.#tree.firstNonEmpty(from); leaf < upTo; leaf = this.#tree.firstNonEmpty(leaf + 1)) {
      if (!sums.has(leaf)) sums.set(leaf, EMPTY_HASH);
    }
    let putRight = 0;
    for (const [leaf, sum] of sums) {
      // A leaf whose row was just found damaged is read again with the next refresh.
      if (this.#stale.has(leaf) || Buffer.compare(sum, this.#tree.leaf(leaf)) === 0) continue;
      this.#tree.overwriteLeaf(leaf, sum);
      putRight++;
    }
    for (let slot = slotOfLeaf(from); slot <= slotOfLeaf(upTo - 1); slot++) if (this.#tree.recomputeSlot(slot)) putRight++;
    return { putRight, rows: rows.length, upTo };
  }

  /** Whole leaves from `from` on, about BUILD_ROWS rows, with their durable headers. @throws STORE_RECORD_CORRUPT */
  #readFrom(from: number): { rows: { leaf: number; key: RowKey; header: RowHeader }[]; upTo: number } {
    const { rows, upTo } = this.rows.rowsOfLeaves(from, BUILD_ROWS);
    return { rows: rows.map(({ leaf, key }) => ({ leaf, key, header: this.rows.header(key, false) })), upTo };
  }

  #build(): void {
    try {
      const { rows, upTo } = this.#readFrom(this.#builtCount);
      for (const { leaf, key, header } of rows) this.#toggle(leaf, key, header);
      this.#builtCount = upTo;
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      this.#cancelBuild = this.clock.after(BUILD_RETRY_MS, () => this.#build());
      return;
    }
    if (!this.isReady)
      this.#cancelBuild = this.clock.after(this.isAwaited() ? SHORT_PAUSE_MS : BUILD_PAUSE_MS, () => this.#build());
  }

  #hashChanges(): void {
    for (const { key, leaf, before, after } of this.#changes.values()) {
      this.#toggle(leaf, key, before);
      this.#toggle(leaf, key, after);
    }
    this.#changes.clear();
  }

  #refresh(): void {
    this.#hashChanges();
    for (const leaf of this.#stale) {
      const keys: RowKey[] = [];
      const hash = new Uint8Array(HASH_BYTES);
      this.rows.rowsByToken(firstTokenOf(leaf), firstTokenOf(leaf + 1), (key) => keys.push(key) > 0);
      this.#stale.delete(leaf);
      for (const key of keys) {
        const header = this.rows.header(key); // may find the row damaged, and then the leaf is read again
        if (hasHash(header)) xorInto(hash, this.#hash(key, header));
      }
      if (leaf < this.#builtCount) this.#tree.set(leaf, hash);
    }
  }
}

const hasHash = (header: RowHeader): boolean => !header.isDamaged && !isEmpty(header);
