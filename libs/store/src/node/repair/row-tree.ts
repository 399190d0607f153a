/**
 * Maintains the Merkle tree over this node's rows. Each durable change XORs the row's old hash out and its new hash in (row
 * model, C9). Deferred hashing would combine the writes to a row, but would keep every changed header in memory and then hash them in
 * one long pause. Rows that are damaged or were never written are excluded.
 *
 * The tree is kept in memory, and row-summary.ts loads or builds it after startup. The node takes no part in anti-entropy until
 * then.
 *
 * When a row is found damaged, its old hash may have been lost along with its header, so the row's leaf is recomputed from the
 * records. The recomputation is deferred until the tree is next read. It never runs inside an engine callback, where the
 * records can be ahead of the changes reported so far.
 */
import type { RowKey } from '@app/contracts';
import type { LeafRange } from '../../core/merkle/leaf-ranges.js';
import type { LeafRow } from '../../core/merkle/leaf-rows.js';
import type { SharedTree } from '../../core/merkle/merkle-diff.js';
import { EMPTY_HASH, LEAF_COUNT, leafOf, MerkleTree, rowHash, slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import { EMPTY_HEADER, HASH_BYTES, sameBytes, xorInto, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import type { RowNames } from '../../core/row/row-names.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { isEmpty, type RowStore } from '../rows/row-store.js';
import { tokenCursor } from '../walk/token-cursor.js';

/** The approximate number of rows that one call of `recheck` reads. */
const RECHECK_ROWS = 48;

export interface LeafPage {
  readonly rows: LeafRow[];
  readonly more: boolean;
}

export interface RowTreePorts {
  readonly engine: Pick<StorageEngine, 'scan'>;
  readonly rows: RowStore;
  readonly hasher: RowHasher;
  /** 16 bytes, identical on all nodes of the cluster. */
  readonly hashKey: Uint8Array;
}

export class RowTree {
  #tree = new MerkleTree();
  #isReady = false;
  readonly #stale = new Set<number>();

  /** @param onMismatch called if a leaf disagrees with the rows that the token index lists for it. Either may be wrong. */
  constructor(
    private readonly ports: RowTreePorts,
    private readonly onMismatch: () => void = () => {},
  ) {}

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Starts tracking changes. The tree starts from the given leaves, or empty by default. */
  load(leaves = this.#tree): void {
    this.#tree = leaves;
    this.#isReady = true;
  }

  /** Adopts a tree built from the records. Returns the number of leaves that differed but were not marked stale. */
  replaceWith(built: RowTree): number {
    for (const leaf of built.#stale) this.#stale.add(leaf);
    const wrong = this.#isReady ? this.#tree.differingLeaves(built.#tree).filter((leaf) => !this.#stale.has(leaf)) : [];
    this.load(built.#tree);
    return wrong.length;
  }

  /** Returns the current leaves, which the caller must not change. Must not be called inside an engine callback. */
  leaves(): MerkleTree {
    this.#refresh();
    return this.#tree;
  }

  /** Adds a row that the tree does not contain yet. */
  added(key: RowKey, leaf: number, digest: Uint8Array): void {
    this.#tree.toggle(leaf, rowHash(this.ports.hashKey, key.table, key.row, digest));
  }

  changed(key: RowKey, before: RowHeader, after: RowHeader, leaf = leafOf(tokenOf(key.table, key.row))): void {
    if (!this.#isReady) return;
    this.#toggle(leaf, key, before);
    this.#toggle(leaf, key, after);
  }

  rereadLeafOf(key: RowKey): void {
    this.#stale.add(leafOf(tokenOf(key.table, key.row)));
  }

  /** Returns the tree restricted to the given slots. Must not be called inside an engine callback. */
  over(slots: Uint8Array): SharedTree {
    this.#refresh();
    return { hash: (level, index) => this.#tree.hash(level, index, slots) };
  }

  /** Lists up to `limit` rows of a cursor by token, and none beyond `until`. */
  list(cursor: Iterable<RowKey>, until: RowKey | null, limit: number): LeafPage {
    const untilEntry = until === null ? null : tokenIndexKey(until);
    const rows: LeafRow[] = [];
    for (const { table, row } of cursor) {
      const key = { table, row };
      if (untilEntry !== null && Buffer.compare(tokenIndexKey(key), untilEntry) > 0) break;
      if (rows.length === limit) return { rows, more: true };
      rows.push({ key, digest: this.digest(key) });
    }
    return { rows, more: false };
  }

  /**
   * Checks a page of rows from the token index against the leaves that end within the page. A row whose index entry is lost is
   * still in the tree, which is built from the records. Returns true if the tree is not ready. Must not be called inside an engine
   * callback.
   * @param after the row after which the page begins, or null if it begins with the ranges
   */
  isComplete(ranges: readonly LeafRange[], after: RowKey | null, { rows, more }: LeafPage): boolean {
    if (!this.#isReady) return true;
    const from = after === null ? 0 : leafOfRow(after);
    const upTo = more ? leafOfRow(rows.at(-1)!.key) : LEAF_COUNT;
    const earlier = after === null || from === upTo ? [] : this.list(this.#rowsOf(from), after, Infinity).rows;
    this.#refresh();
    // A row that was rebuilt from nothing keeps its index entry, but is not in the tree.
    const emptyDigest = this.ports.hasher.digest(EMPTY_HEADER);
    const sums = new Map<number, Uint8Array>();
    for (const { key, digest } of [...earlier, ...rows]) {
      if (digest === null || sameBytes(digest, emptyDigest)) continue;
      const leaf = leafOfRow(key);
      if (!sums.has(leaf)) sums.set(leaf, new Uint8Array(HASH_BYTES));
      xorInto(sums.get(leaf)!, rowHash(this.ports.hashKey, key.table, key.row, digest));
    }
    for (const { start, end } of ranges)
      for (let leaf = Math.max(start, from); leaf < Math.min(end, upTo); leaf++) {
        if (sameBytes(sums.get(leaf) ?? EMPTY_HASH, this.#tree.leaf(leaf))) continue;
        this.onMismatch();
        return false;
      }
    return true;
  }

  digest(key: RowKey): Uint8Array | null {
    const header = this.ports.rows.header(key, false);
    return header.isDamaged ? null : this.ports.hasher.digest(header);
  }

  /** Returns what the row contributes to its leaf. */
  hashOf(key: RowKey): Uint8Array {
    const header = this.ports.rows.header(key, false);
    return hasHash(header) ? this.#hash(key, header) : EMPTY_HASH;
  }

  #toggle(leaf: number, key: RowKey, header: RowHeader): void {
    if (hasHash(header)) this.#tree.toggle(leaf, this.#hash(key, header));
  }

  #hash(key: RowKey, header: RowHeader): Uint8Array {
    return rowHash(this.ports.hashKey, key.table, key.row, this.ports.hasher.digest(header));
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
      // Skip a leaf in which a row was just found damaged. The next refresh recomputes it.
      if (this.#stale.has(leaf) || sameBytes(sum, this.#tree.leaf(leaf))) continue;
      this.#tree.overwriteLeaf(leaf, sum);
      putRight++;
    }
    if (putRight > 0) this.onMismatch();
    for (let slot = slotOfLeaf(from); slot <= slotOfLeaf(upTo - 1); slot++) if (this.#tree.recomputeSlot(slot)) putRight++;
    return { putRight, rows: rows.length, upTo };
  }

  /**
   * Reads the durable headers of about RECHECK_ROWS rows, in whole leaves, starting at leaf `from`.
   * @throws STORE_RECORD_CORRUPT
   */
  #readFrom(from: number): { rows: { leaf: number; key: RowKey; header: RowHeader }[]; upTo: number } {
    const rows: { leaf: number; key: RowKey; header: RowHeader }[] = [];
    for (const key of this.#rowsOf(from, LEAF_COUNT)) {
      const { leaf } = key;
      if (rows.length >= RECHECK_ROWS && leaf !== rows.at(-1)!.leaf) return { rows, upTo: leaf };
      rows.push({ leaf, key, header: this.ports.rows.header(key, false) });
    }
    return { rows, upTo: LEAF_COUNT };
  }

  /** Bypasses the walker, because a leaf's hash must come from one state of its rows. */
  #rowsOf(start: number, end = start + 1): Iterable<RowNames> {
    return tokenCursor(this.ports.engine, { ranges: [{ start, end }] });
  }

  #refresh(): void {
    for (const leaf of this.#stale) {
      const keys = [...this.#rowsOf(leaf)];
      const hash = new Uint8Array(HASH_BYTES);
      this.#stale.delete(leaf);
      for (const key of keys) {
        const header = this.ports.rows.header(key, false); // may detect damage, which marks the leaf stale again
        if (hasHash(header)) xorInto(hash, this.#hash(key, header));
      }
      this.#tree.set(leaf, hash);
    }
  }
}

const leafOfRow = ({ table, row }: RowKey): number => leafOf(tokenOf(table, row));
const hasHash = (header: RowHeader): boolean => !header.isDamaged && !isEmpty(header);
