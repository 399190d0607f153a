/**
 * The encoding of a node's Merkle leaves, list sizes and item counts in the engine's stop note (stop-note.ts). The engine verifies the
 * note's checksum and binds it to the state of the records. This format binds it to the settings that the values depend on.
 *
 *     format u8
 *     fingerprint of the hash key, 16 bytes
 *     number of non-empty leaves; for each, the number of empty leaves before it and its hash
 *     whether the sizes follow, u8; the sizes (list-sizes.ts)
 *     scope of the counts: the name of the replica sets, the node and the counted tables; empty if there are no counts
 *     the counts (item-tally.ts)
 */
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { sipHash128 } from '../../core/codec/sip-hash.js';
import { LEAF_COUNT, MerkleTree } from '../../core/merkle/merkle-tree.js';
import { HASH_BYTES, sameBytes } from '../../core/row/row-header.js';
import { unlessCorrupt } from '../rows/row-records.js';
import { ItemCounts, type CountScope } from './item-counts.js';
import { ListSizes } from './list-sizes.js';

/** Increment this number after any change to the encoding, or to how rows are hashed or counted. */
const FORMAT = 2;
/** 0.4.0 writes this format. Reading it spares each node of a rolling upgrade the wait for its tree. */
const WITHOUT_SIZES = 1;

export interface StoredSummary {
  readonly leaves: MerkleTree;
  readonly counts: ItemCounts | null;
  readonly sizes: ListSizes | null;
}

export function encodeSummary({ leaves, counts, sizes }: StoredSummary, hashKey: Uint8Array): Uint8Array {
  const writer = new ByteWriter(4_096);
  writer.u8(FORMAT);
  writer.fixed(fingerprintOf(hashKey));
  const used: number[] = [];
  for (let leaf = leaves.firstNonEmpty(0); leaf < LEAF_COUNT; leaf = leaves.firstNonEmpty(leaf + 1)) used.push(leaf);
  let next = 0;
  writer.list(used, (leaf) => {
    writer.varint(leaf - next);
    writer.fixed(leaves.leaf(leaf));
    next = leaf + 1;
  });
  writer.u8(Number(sizes !== null));
  sizes?.encode(writer);
  writer.string(counts === null ? '' : nameOf(counts.scope));
  counts?.encode(writer);
  return writer.finish();
}

/**
 * Returns null if the bytes are malformed, or were encoded with a different format or hash key. The counts are null unless they
 * were computed for `scope`.
 */
export function decodeSummary(bytes: Uint8Array, hashKey: Uint8Array, scope: CountScope | null): StoredSummary | null {
  return unlessCorrupt(() => {
    const reader = new ByteReader(bytes);
    const format = reader.format('row summary', FORMAT, WITHOUT_SIZES);
    if (!sameBytes(reader.fixed(HASH_BYTES), fingerprintOf(hashKey))) return null;
    const leaves = new MerkleTree();
    for (let left = reader.varint(), leaf = 0; left > 0; left--, leaf++) {
      leaf += reader.varint();
      if (leaf >= LEAF_COUNT) throw reader.corrupt('a leaf is outside the tree');
      leaves.toggle(leaf, reader.fixed(HASH_BYTES));
    }
    const sizes = format !== WITHOUT_SIZES && reader.oneOf([false, true]) ? ListSizes.decode(reader) : null;
    const scopeName = reader.string();
    if (scope === null || scopeName !== nameOf(scope)) return { leaves, counts: null, sizes };
    const counts = ItemCounts.decode(reader, scope);
    reader.end();
    return { leaves, counts, sizes };
  }, null);
}

const fingerprintOf = (hashKey: Uint8Array): Uint8Array => sipHash128(hashKey, Buffer.from('row summary'));

const nameOf = ({ division, self, tables }: CountScope): string => [division.name, self, ...tables].join(' ');
