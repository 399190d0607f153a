import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { LEAF_COUNT, MerkleTree } from '../../core/merkle/merkle-tree.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { ItemCounts, type CountScope } from './item-counts.js';
import { ListSizes } from './list-sizes.js';
import { decodeSummary, encodeSummary, type StoredSummary } from './stored-summary.js';

const KEY = new Uint8Array(16).fill(1);
const [A, B, C] = [nodeId('a1'), nodeId('b1'), nodeId('c1')];
const SCOPE: CountScope = {
  division: {
    name: 'two sets',
    sets: [B, C].map((other) => ({ nodes: [A, other], slots: SLOT_COUNT / 2 })),
    setOfSlot: Uint16Array.from({ length: SLOT_COUNT }, (_, slot) => slot % 2),
  },
  self: A,
  tables: ['favorites', 'likes'],
  seed: 1,
};

const anyRow = fc.record({
  leaf: fc.oneof(fc.constantFrom(0, 1, LEAF_COUNT - 1), fc.nat(LEAF_COUNT - 1)),
  hash: fc.uint8Array({ minLength: 16, maxLength: 16 }),
  table: fc.constantFrom(...SCOPE.tables),
  item: fc.string({ unit: 'grapheme', maxLength: 3 }),
  gain: fc.integer({ min: 1, max: 100_000 }),
});
const anySummary = fc.array(anyRow, { minLength: 1, maxLength: 8 }).map((rows) => {
  const summary = { leaves: new MerkleTree(), counts: new ItemCounts(SCOPE), sizes: new ListSizes() };
  for (const { leaf, hash, table, item, gain } of rows) {
    summary.leaves.toggle(leaf, hash);
    summary.sizes.add({ table, row: 'ann' }, gain);
    summary.sizes.addEmptyRows({ table, row: 'ann' }, leaf);
    summary.counts.add(table, leaf, new Map([[item, gain]]));
  }
  return summary;
});
const [SAMPLE] = (await fc.sample(anySummary, { numRuns: 1, seed: 1 })) as [StoredSummary];
const ALL = new Uint8Array(SLOT_COUNT).fill(1);

describe('[A7] a stored summary', () => {
  it('is decoded as it was encoded', async () => {
    await fc.assert(
      fc.property(anySummary, (summary) => {
        const { leaves, counts, sizes } = decodeSummary(encodeSummary(summary, KEY), KEY, SCOPE)!;
        expect(sizes).toEqual(summary.sizes);
        expect(leaves.differingLeaves(summary.leaves)).toEqual([]);
        expect(leaves.hash(0, 0, ALL)).toEqual(summary.leaves.hash(0, 0, ALL));
        expect(counts!.differences(summary.counts)).toBe(0);
      }),
      { numRuns: 30 },
    );
  });

  it('is ignored under another hash key or format', () => {
    const bytes = encodeSummary(SAMPLE, KEY);
    expect(decodeSummary(bytes, new Uint8Array(16), SCOPE)).toBeNull();
    expect(decodeSummary(bytes.with(0, 3), KEY, SCOPE)).toBeNull();
  });

  it('yields its tree but no sizes in the format of 0.4.0', () => {
    const bytes = encodeSummary({ leaves: SAMPLE.leaves, counts: null, sizes: null }, KEY);
    // Both formats end with an empty scope, which the flag of the sizes precedes.
    const { leaves, sizes } = decodeSummary(bytes.with(0, 1).subarray(0, -1), KEY, SCOPE)!;
    expect([leaves.differingLeaves(SAMPLE.leaves), sizes]).toEqual([[], null]);
  });

  it.each<[string, CountScope | null]>([
    ['other replica sets', { ...SCOPE, division: { ...SCOPE.division, name: 'other sets' } }],
    ['other counted tables', { ...SCOPE, tables: ['likes', 'favorites'] }],
    ['another node', { ...SCOPE, self: B }],
    ['a node that is not a member', null],
  ])('yields its tree but no counts for %s', (_, scope) => {
    const { leaves, counts } = decodeSummary(encodeSummary(SAMPLE, KEY), KEY, scope)!;
    expect([leaves.differingLeaves(SAMPLE.leaves), counts]).toEqual([[], null]);
  });

  it('is ignored if it is cut short or has trailing bytes', () => {
    const bytes = encodeSummary(SAMPLE, KEY);
    for (let length = 0; length < bytes.length; length++) expect(decodeSummary(bytes.subarray(0, length), KEY, SCOPE)).toBeNull();
    expect(decodeSummary(Buffer.concat([bytes, Buffer.of(0)]), KEY, SCOPE)).toBeNull();
  });

  it('is either ignored or usable, whatever bytes replace a part of it', async () => {
    const bytes = encodeSummary(SAMPLE, KEY);
    const noise = fc.oneof(fc.uint8Array({ maxLength: 9 }), fc.constant(Uint8Array.of(255, 255, 255, 255, 255, 255, 15)));
    await fc.assert(
      fc.property(fc.integer({ min: 17, max: bytes.length }), fc.nat(4), noise, (at, dropped, inserted) => {
        const summary = decodeSummary(Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + dropped)]), KEY, SCOPE);
        if (summary === null) return;
        const again = decodeSummary(encodeSummary(summary, KEY), KEY, SCOPE)!;
        expect(again.leaves.differingLeaves(summary.leaves)).toEqual([]);
        expect(summary.counts === null || again.counts!.differences(summary.counts) === 0).toBe(true);
      }),
      { numRuns: 400 },
    );
  });
});
