/**
 * Finds the Merkle leaves that a syncing node must fetch. The source sends the hashes of its non-empty leaves in a batch of slots,
 * and the receiver reduces those that differ from its own to a few ranges.
 *
 * Anti-entropy descends the tree instead (merkle-diff.ts), which is cheaper if few leaves differ. In a sync, all leaves may differ.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { SLOT_COUNT } from '../ring/token-allocator.js';
import { HASH_BYTES, sameBytes } from '../row/row-header.js';
import type { SharedTree } from './merkle-diff.js';
import { EMPTY_HASH, LEAF_COUNT, LEAF_LEVEL, slotOfLeaf } from './merkle-tree.js';

const LEAVES_PER_SLOT = LEAF_COUNT / SLOT_COUNT;

/** The leaves with start <= leaf < end. */
export interface LeafRange {
  readonly start: number;
  readonly end: number;
}

/** @param slots in ascending order */
export function encodeLeafHashes(tree: SharedTree, slots: readonly number[]): Uint8Array {
  const writer = new ByteWriter(1024);
  for (const slot of slots) {
    if (sameBytes(tree.hash(LEAF_LEVEL - 1, slot), EMPTY_HASH)) continue;
    for (let leaf = slot * LEAVES_PER_SLOT; leaf < (slot + 1) * LEAVES_PER_SLOT; leaf++) {
      const hash = tree.hash(LEAF_LEVEL, leaf);
      if (sameBytes(hash, EMPTY_HASH)) continue;
      writer.varint(leaf);
      writer.fixed(hash);
    }
  }
  return writer.finish();
}

/**
 * Returns the leaves in which the source may have data that `ours` lacks. A range can include leaves that are empty at the
 * source, but never extends beyond the given slots.
 * @param slots in ascending order
 * @param theirs the result of `encodeLeafHashes`, or null if the source has no usable tree
 * @param ours null if this node has no usable tree
 * @throws TriptychError STORE_RECORD_CORRUPT
 */
export function differingRanges(slots: readonly number[], theirs: Uint8Array | null, ours: SharedTree | null): LeafRange[] {
  const whole = rangesOfSlots(slots);
  if (theirs === null) return whole;
  const ranges: { start: number; end: number }[] = [];
  const reader = new ByteReader(theirs);
  let open: { end: number } | null = null;
  for (let index = 0, previous = -1; reader.remaining > 0;) {
    const leaf = reader.varint();
    const hash = reader.fixed(HASH_BYTES);
    for (; index < whole.length && leaf >= whole[index]!.end; index++) open = null;
    if (leaf <= previous || leaf < (whole[index]?.start ?? Infinity)) throw reader.corrupt(`leaf ${leaf} was not requested`);
    previous = leaf;
    if (ours !== null && sameBytes(hash, ours.hash(LEAF_LEVEL, leaf))) open = null;
    else if (open !== null) open.end = leaf + 1;
    else open = ranges[ranges.push({ start: leaf, end: leaf + 1 }) - 1]!;
  }
  return ranges;
}

/**
 * Counts the source's non-empty leaves, and those among them that are empty in `ours`.
 * @param theirs hashes that `differingRanges` has accepted
 */
export function countLacked(theirs: Uint8Array | null, ours: SharedTree | null): { leafCount: number; lackedCount: number } {
  const counts = { leafCount: 0, lackedCount: 0 };
  if (theirs === null || ours === null) return counts;
  for (const reader = new ByteReader(theirs); reader.remaining > 0; reader.skip(HASH_BYTES)) {
    counts.leafCount++;
    if (sameBytes(ours.hash(LEAF_LEVEL, reader.varint()), EMPTY_HASH)) counts.lackedCount++;
  }
  return counts;
}

/** @param slots in ascending order */
export function rangesOfSlots(slots: readonly number[]): LeafRange[] {
  const ranges: { start: number; end: number }[] = [];
  for (const slot of slots) {
    const start = slot * LEAVES_PER_SLOT;
    const last = ranges.at(-1);
    if (last?.end === start) last.end += LEAVES_PER_SLOT;
    else ranges.push({ start, end: start + LEAVES_PER_SLOT });
  }
  return ranges;
}

/** @param leaves in ascending order */
export const rangesOfLeaves = (leaves: readonly number[]): LeafRange[] => leaves.map((leaf) => ({ start: leaf, end: leaf + 1 }));

/** Returns the slots that the ranges touch. A slot may be listed more than once. */
export function slotsOfRanges(ranges: readonly LeafRange[]): number[] {
  const slots: number[] = [];
  for (const { start, end } of ranges) for (let slot = slotOfLeaf(start); slot <= slotOfLeaf(end - 1); slot++) slots.push(slot);
  return slots;
}

export function encodeRanges(ranges: readonly LeafRange[]): Uint8Array {
  const writer = new ByteWriter();
  writer.list(ranges, ({ start, end }) => {
    writer.varint(start);
    writer.varint(end);
  });
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT unless the ranges are in ascending order, and neither empty nor overlapping */
export function decodeRanges(bytes: Uint8Array): LeafRange[] {
  let previousEnd = 0;
  return ByteReader.decode(bytes, (reader) =>
    reader.list(() => {
      const [start, end] = [reader.varint(), reader.varint()];
      if (start < previousEnd || end <= start || end > LEAF_COUNT) throw reader.corrupt(`invalid leaf range ${start} to ${end}`);
      previousEnd = end;
      return { start, end };
    }),
  );
}
