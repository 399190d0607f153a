/**
 * The protocol by which a node finds the Merkle leaves in which a replica in another region may have more. The node sends short
 * hashes of ranges of leaves, the source responds with one bit per range, and each range that differs is split into four.
 *
 * Between regions, every write is a difference while in transit. merkle-diff.ts would follow each such write down to its leaf,
 * for up to 1 kB. Here a step costs 36 bytes per differing range, and by the next step the write has usually arrived.
 *
 * A range that was equal once needs no further attention: the node then had everything that the source had in it.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { SharedTree } from '../merkle/merkle-diff.js';
import { EMPTY_HASH, LEAF_COUNT, slotOfLeaf } from '../merkle/merkle-tree.js';
import { HASH_BYTES, sameBytes, xorInto } from '../row/row-header.js';

/** At depth d, the leaves are divided into 4^d equal ranges. `indexes` is in ascending order. */
export interface Ranges {
  readonly depth: number;
  readonly indexes: readonly number[];
}

/** Returns the 16-byte hash of one range. */
export type RangeHash = (depth: number, index: number) => Uint8Array;

const SPLIT = 4;
export const LEAF_DEPTH = 8;
/** Under load, larger ranges nearly always differ. */
const FIRST_DEPTH = 2;
/** Keeps a request below 48 KiB. */
export const RANGES_PER_QUESTION = 4_096;
const SHORT_HASH_BYTES = 8;

const leavesPerRange = (depth: number): number => LEAF_COUNT / SPLIT ** depth;

/** @param omitted the hashes of rows that are in the tree but must not be compared */
export function rangeHashes(tree: SharedTree, omitted: readonly { leaf: number; hash: Uint8Array }[]): RangeHash {
  return (depth, index) => {
    const hash = new Uint8Array(HASH_BYTES);
    // The tree has a level for every second depth.
    if (depth % 2 === 0) hash.set(tree.hash(depth / 2, index));
    else for (let part = 0; part < SPLIT; part++) xorInto(hash, tree.hash((depth + 1) / 2, index * SPLIT + part));
    for (const row of omitted) if (Math.floor(row.leaf / leavesPerRange(depth)) === index) xorInto(hash, row.hash);
    return hash;
  };
}

/** @param slots a mask over the ring, with 1 for each slot to compare */
export function firstRanges(slots: Uint8Array): Ranges {
  return splitRanges({ depth: FIRST_DEPTH - 1, indexes: Array.from({ length: SPLIT ** (FIRST_DEPTH - 1) }, (_, i) => i) }, slots);
}

/** Splits each range, and omits the parts that contain none of the slots. */
export function splitRanges({ depth, indexes }: Ranges, slots: Uint8Array): Ranges {
  const width = leavesPerRange(depth + 1);
  const parts: number[] = [];
  for (const index of indexes)
    for (let part = index * SPLIT; part < (index + 1) * SPLIT; part++)
      if (slots.subarray(slotOfLeaf(part * width), slotOfLeaf((part + 1) * width - 1) + 1).includes(1)) parts.push(part);
  return { depth: depth + 1, indexes: parts };
}

/** @param ranges at most RANGES_PER_QUESTION */
export function encodeQuestion(hashOf: RangeHash, { depth, indexes }: Ranges): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(depth);
  let previous = 0;
  writer.list(indexes, (index) => {
    writer.varint(index - previous);
    writer.fixed(hashOf(depth, index).subarray(0, SHORT_HASH_BYTES));
    previous = index;
  });
  return writer.finish();
}

/**
 * Returns one bit per range, which is set if the source has rows in the range and its hash differs.
 * @throws TriptychError STORE_RECORD_CORRUPT
 */
export function answerQuestion(hashOf: RangeHash, question: Uint8Array): Uint8Array {
  return ByteReader.decode(question, (reader) => {
    const depth = reader.u8();
    const count = reader.varint();
    if (depth > LEAF_DEPTH || count > Math.min(SPLIT ** depth, RANGES_PER_QUESTION))
      throw reader.corrupt(`cannot compare ${count} ranges at depth ${depth}`);
    let index = 0;
    const differs = Array.from({ length: count }, () => {
      index += reader.varint();
      if (index >= SPLIT ** depth) throw reader.corrupt(`there is no range ${index} at depth ${depth}`);
      const hash = hashOf(depth, index);
      return Number(
        !sameBytes(reader.fixed(SHORT_HASH_BYTES), hash.subarray(0, SHORT_HASH_BYTES)) && !sameBytes(hash, EMPTY_HASH),
      );
    });
    return packBits(differs);
  });
}

/**
 * Returns the indexes of the ranges that differ.
 * @throws TriptychError STORE_RECORD_CORRUPT
 */
export function readAnswer(asked: readonly number[], answer: Uint8Array): number[] {
  const differs = unpackBits(answer, asked.length);
  return asked.filter((_, place) => differs[place] === 1);
}

/** @param flags 0 or 1 each */
export function packBits(flags: Uint8Array | readonly number[]): Uint8Array {
  const bits = new Uint8Array(Math.ceil(flags.length / 8));
  for (let i = 0; i < flags.length; i++) bits[i >> 3]! |= flags[i]! << (i & 7);
  return bits;
}

/** @throws TriptychError STORE_RECORD_CORRUPT unless `bytes` holds exactly `count` flags */
export function unpackBits(bytes: Uint8Array, count: number): Uint8Array {
  const bits = ByteReader.decode(bytes, (reader) => reader.fixed(Math.ceil(count / 8)));
  const flags = new Uint8Array(count);
  for (let i = 0; i < count; i++) flags[i] = (bits[i >> 3]! >> (i & 7)) & 1;
  return flags;
}
