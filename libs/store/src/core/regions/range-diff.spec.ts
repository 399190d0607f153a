import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { LEAF_COUNT, MerkleTree, rowHash, slotOfLeaf } from '../merkle/merkle-tree.js';
import { SLOT_COUNT } from '../ring/token-allocator.js';
import { answerQuestion, encodeQuestion, firstRanges, LEAF_DEPTH, rangeHashes, readAnswer, splitRanges } from './range-diff.js';

const KEY = new Uint8Array(16);
const SLOTS = new Uint8Array(SLOT_COUNT).map((_, slot) => Number(slot % 3 !== 0));

function hashesOf(leaves: readonly number[]) {
  const tree = new MerkleTree();
  for (const leaf of leaves) tree.toggle(leaf, rowHash(KEY, 'table', String(leaf), KEY));
  return rangeHashes({ hash: (level, index) => tree.hash(level, index, SLOTS) }, []);
}

it('finds exactly the leaves of the given slots that only the source has', async () => {
  const leaves = fc.uniqueArray(fc.nat(LEAF_COUNT - 1), { maxLength: 60 });
  const property = fc.property(leaves, (all) => {
    const [ours, theirs] = [hashesOf(all.filter((_, i) => i % 3 !== 0)), hashesOf(all.filter((_, i) => i % 3 !== 1))];
    let ranges = firstRanges(SLOTS);
    for (;;) {
      ranges = { ...ranges, indexes: readAnswer(ranges.indexes, answerQuestion(theirs, encodeQuestion(ours, ranges))) };
      if (ranges.depth === LEAF_DEPTH) break;
      ranges = splitRanges(ranges, SLOTS);
    }
    expect(ranges.indexes).toEqual(all.filter((leaf, i) => i % 3 === 0 && SLOTS[slotOfLeaf(leaf)] === 1).sort((a, b) => a - b));
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

it('rejects a malformed question or answer as corrupt, and in no other way', async () => {
  const hashOf = hashesOf([]);
  const valid = encodeQuestion(hashOf, firstRanges(SLOTS));
  const property = fc.property(fc.nat(valid.length - 1), fc.nat(255), fc.nat(valid.length), (place, byte, cut) => {
    try {
      answerQuestion(
        hashOf,
        Uint8Array.from(valid)
          .with(place, byte)
          .subarray(0, cut % 2 === 0 ? undefined : cut),
      );
    } catch (error) {
      expect(error).toBeInstanceOf(TriptychError);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
  expect(() => answerQuestion(hashOf, Uint8Array.of(9, 0))).toThrow('cannot compare 0 ranges at depth 9');
  expect(() => readAnswer([1, 2], new Uint8Array(0))).toThrow(TriptychError);
});
