/**
 * A Merkle tree over one node's rows, which two replicas use to find their differences. It has 65,536 leaves, sixteen per ring
 * slot. A leaf is the XOR of one keyed hash per row, so a write needs only the row's old and new hash to update it.
 *
 * **Leaves are fixed** by the leading bits of the token, regardless of ownership. Two nodes compare the slots that they share, so
 * a membership change never rebuilds a tree. Dynamo, with a tree per key range, must recalculate trees when ranges change (6.1).
 *
 * **Inner levels are XORs too.** Only leaves and slots are stored, and higher levels are computed on demand. XOR is safe because
 * the hashes are keyed and include table and row, so rows that cancel out cannot be constructed without the key (row model, C9).
 * Sources: Merkle (1987); DeCandia et al., Dynamo (SOSP 2007), 4.7; the mergeable XOR trees of Riak's Tictac AAE.
 */
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash128 } from '../codec/sip-hash.js';
import { SLOT_COUNT } from '../ring/token-allocator.js';
import type { Token } from '../ring/token.js';
import { HASH_BYTES, xorInto } from '../row/row-header.js';

export const FAN_OUT = 16;
/** Level 0 is the root, 3 the slots, 4 the leaves. */
export const LEAF_LEVEL = 4;
const SLOT_LEVEL = 3;
export const LEAF_COUNT = FAN_OUT ** LEAF_LEVEL;
const LEAF_BITS = 16;
const LEAVES_PER_SLOT = LEAF_COUNT / SLOT_COUNT;
const WORDS = HASH_BYTES / 4;

export const leafOf = (token: Token): number => Number(token >> BigInt(64 - LEAF_BITS));

export const slotOfLeaf = (leaf: number): number => Math.floor(leaf / LEAVES_PER_SLOT);

/** Returns the first token of a leaf. For LEAF_COUNT, returns the end of the ring, 2^64. */
export const firstTokenOf = (leaf: number): bigint => BigInt(leaf) << BigInt(64 - LEAF_BITS);

/** Returns the 16-byte hash that a row contributes to its leaf. */
export function rowHash(key: Uint8Array, table: string, row: string, digest: Uint8Array): Uint8Array {
  writer.clear();
  writer.string(table);
  writer.string(row);
  writer.fixed(digest);
  return sipHash128(key, writer.finish());
}
const writer = new ByteWriter(256);

export class MerkleTree {
  readonly #leaves = new Hashes(LEAF_COUNT);
  readonly #slots = new Hashes(SLOT_COUNT);

  /** Adds a row's hash to a leaf or removes it. With XOR, these are the same operation. */
  toggle(leaf: number, hash: Uint8Array): void {
    xorInto(this.#leaves.at(leaf), hash);
    xorInto(this.#slots.at(slotOfLeaf(leaf)), hash);
  }

  set(leaf: number, hash: Uint8Array): void {
    const change = new Uint8Array(this.leaf(leaf));
    xorInto(change, hash);
    this.toggle(leaf, change);
  }

  /**
   * Overwrites a leaf that was corrupted in memory. The slot's hash is not updated, because it may still be correct. Call
   * `recomputeSlot` next.
   */
  overwriteLeaf(leaf: number, hash: Uint8Array): void {
    this.#leaves.at(leaf).set(hash);
  }

  /** Recomputes a slot's hash from its leaves. Returns true if the stored hash was wrong. */
  recomputeSlot(slot: number): boolean {
    return this.#slots.recompute(slot, this.#leaves, slot * LEAVES_PER_SLOT, (slot + 1) * LEAVES_PER_SLOT);
  }

  /** Returns the first non-empty leaf at or after `leaf`, or LEAF_COUNT if there is none. */
  firstNonEmpty(leaf: number): number {
    return this.#leaves.firstNonEmpty(leaf);
  }

  differingLeaves(other: MerkleTree): number[] {
    return this.#leaves.differing(other.#leaves);
  }

  /** Returns a leaf's hash as a view, valid until the next change. */
  leaf(leaf: number): Uint8Array {
    return this.#leaves.at(leaf);
  }

  /**
   * Returns the hash of tree node `index` (below 16^level) at `level` (0 to 4). The hash covers only the slots whose entry in
   * `slots` is 1.
   */
  hash(level: number, index: number, slots: Uint8Array): Uint8Array {
    if (level === LEAF_LEVEL) return slots[slotOfLeaf(index)] === 1 ? this.leaf(index) : EMPTY_HASH;
    const width = FAN_OUT ** (SLOT_LEVEL - level);
    return this.#slots.sum(index * width, (index + 1) * width, slots);
  }
}

class Hashes {
  readonly #words: Uint32Array;
  readonly #bytes: Uint8Array;

  constructor(count: number) {
    this.#words = new Uint32Array(count * WORDS);
    this.#bytes = new Uint8Array(this.#words.buffer);
  }

  at(index: number): Uint8Array {
    return this.#bytes.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES);
  }

  firstNonEmpty(start: number): number {
    const words = this.#words;
    let at = start * WORDS;
    while (at < words.length && words[at] === 0) at++;
    return Math.floor(at / WORDS);
  }

  differing(other: Hashes): number[] {
    const [ours, theirs] = [this.#words, other.#words];
    const indexes: number[] = [];
    for (let at = 0; at < ours.length; at++)
      if (ours[at] !== theirs[at] && indexes.at(-1) !== Math.floor(at / WORDS)) indexes.push(Math.floor(at / WORDS));
    return indexes;
  }

  recompute(index: number, others: Hashes, start: number, end: number): boolean {
    let isMended = false;
    for (let word = 0; word < WORDS; word++) {
      let sum = 0;
      for (let i = start; i < end; i++) sum ^= others.#words[i * WORDS + word]!;
      if (this.#words[index * WORDS + word] === sum >>> 0) continue;
      this.#words[index * WORDS + word] = sum;
      isMended = true;
    }
    return isMended;
  }

  /** Returns the XOR of the hashes in [start, end) whose entry in `counts` is 1. */
  sum(start: number, end: number, counts: Uint8Array): Uint8Array {
    // Unrolled: this takes 35 microseconds for all slots, half as long as a loop over the words.
    const words = this.#words;
    let [a, b, c, d] = [0, 0, 0, 0];
    for (let i = start; i < end; i++) {
      if (counts[i] !== 1) continue;
      const at = i * WORDS;
      a ^= words[at]!;
      b ^= words[at + 1]!;
      c ^= words[at + 2]!;
      d ^= words[at + 3]!;
    }
    return new Uint8Array(Uint32Array.of(a, b, c, d).buffer);
  }
}

export const EMPTY_HASH = new Uint8Array(HASH_BYTES);
