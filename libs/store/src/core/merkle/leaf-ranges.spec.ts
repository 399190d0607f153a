import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slotMap } from '../sync/unsynced-slots.js';
import { decodeRanges, differingRanges, encodeLeafHashes, encodeRanges } from './leaf-ranges.js';
import type { SharedTree } from './merkle-diff.js';
import { MerkleTree, slotOfLeaf } from './merkle-tree.js';

const SLOTS = 6;
const LEAVES = SLOTS * 16;

it('[W14] ranges cover every leaf in which the source differs, no equal leaf, and no other slot', async () => {
  const versions = fc.array(fc.constantFrom(0, 0, 1, 2), { minLength: LEAVES, maxLength: LEAVES });
  await fc.assert(
    fc.property(fc.subarray([...Array(SLOTS).keys()]), versions, versions, (slots, theirs, ours) => {
      const mask = slotMap(slots);
      const treeOf = (leaves: readonly number[]): SharedTree => {
        const tree = new MerkleTree();
        for (const [leaf, version] of leaves.entries())
          if (version > 0) tree.toggle(leaf, new Uint8Array(16).with(leaf % 16, version));
        return { hash: (level, index) => tree.hash(level, index, mask) };
      };
      const ranges = differingRanges(slots, encodeLeafHashes(treeOf(theirs), slots), treeOf(ours));
      expect(decodeRanges(encodeRanges(ranges))).toEqual(ranges);
      const wrong = [...theirs.keys()].filter((leaf) => {
        const isCovered = ranges.some(({ start, end }) => start <= leaf && leaf < end);
        if (mask[slotOfLeaf(leaf)] === 0) return isCovered;
        return theirs[leaf] !== 0 && isCovered === (theirs[leaf] === ours[leaf]);
      });
      expect(wrong).toEqual([]);
    }),
    { seed: 1, numRuns: 50 },
  );
});
