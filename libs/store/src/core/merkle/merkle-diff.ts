/**
 * The protocol by which two nodes compare their Merkle trees. The initiator first sends its root hash over the slots that both
 * nodes hold. If the roots match, the response is empty. Otherwise it contains the child hashes, and the initiator descends into
 * those that differ, reaching the leaves after four responses.
 *
 * The search is depth-first, so neither side holds more than a few thousand hashes, however much the trees differ. For d
 * differing rows it takes between 4 and about 4 d / 64 requests, and 0.3 to 1 kB of responses per differing row.
 *
 * Either tree may change during the comparison. This is harmless: the rows of a leaf are compared before any data is sent, and
 * the next round finds any new difference.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { HASH_BYTES, sameBytes } from '../row/row-header.js';
import { EMPTY_HASH, FAN_OUT, LEAF_LEVEL } from './merkle-tree.js';

export interface SharedTree {
  /** Like `MerkleTree.hash`. Returns a view that is valid until the tree changes. */
  hash(level: number, index: number): Uint8Array;
}

/** Keeps a response below 17 KiB, even if every child is present. */
const NODES_PER_QUESTION = 64;
const ROOT = 0;

export class MerkleDiff {
  /** Tree nodes that differ and have not been queried yet, by level. */
  readonly #differing: number[][] = Array.from({ length: LEAF_LEVEL }, () => []);
  #isBegun = false;
  #asked: { level: number; indexes: number[] } | null = null;

  constructor(private readonly tree: SharedTree) {}

  /** Returns the next request, or null if the comparison is complete. Call `readAnswer` before calling this again. */
  nextQuestion(): Uint8Array | null {
    const question = new ByteWriter();
    if (!this.#isBegun) {
      this.#isBegun = true;
      this.#asked = { level: ROOT, indexes: [0] };
      question.u8(ROOT);
      question.fixed(this.tree.hash(ROOT, 0));
      return question.finish();
    }
    const level = this.#differing.findLastIndex((indexes) => indexes.length > 0);
    if (level < 0) return null;
    const indexes = this.#differing[level]!.splice(0, NODES_PER_QUESTION);
    this.#asked = { level, indexes };
    question.u8(level);
    question.list(indexes, (index) => question.varint(index));
    return question.finish();
  }

  /** Processes a response, and returns the differing leaves that it reveals. Throws STORE_RECORD_CORRUPT if it is malformed. */
  readAnswer(answer: Uint8Array): number[] {
    const { level, indexes } = this.#asked!;
    const leaves: number[] = [];
    if (level === ROOT && answer.length === 0) return leaves;
    const differing = level + 1 === LEAF_LEVEL ? leaves : this.#differing[level + 1]!;
    const reader = new ByteReader(answer);
    for (const index of indexes) {
      const present = reader.u8() * 256 + reader.u8();
      for (let child = 0; child < FAN_OUT; child++) {
        const hash = present & (1 << child) ? reader.fixed(HASH_BYTES) : EMPTY_HASH;
        const childIndex = index * FAN_OUT + child;
        if (!sameBytes(hash, this.tree.hash(level + 1, childIndex))) differing.push(childIndex);
      }
    }
    reader.end();
    return leaves;
  }
}

/** Returns the child hashes of the queried nodes, or no bytes if the roots match. May throw STORE_RECORD_CORRUPT. */
export function answerDiff(tree: SharedTree, question: Uint8Array): Uint8Array {
  const reader = new ByteReader(question);
  const level = reader.u8();
  const answer = new ByteWriter();
  if (level === ROOT) {
    if (!sameBytes(reader.fixed(HASH_BYTES), tree.hash(ROOT, 0))) writeChildren(answer, tree, ROOT, 0);
  } else {
    for (let left = Math.min(reader.varint(), NODES_PER_QUESTION); left > 0; left--) {
      const index = reader.varint();
      if (level >= LEAF_LEVEL || index >= FAN_OUT ** level) throw reader.corrupt(`there is no node ${index} at level ${level}`);
      writeChildren(answer, tree, level, index);
    }
  }
  reader.end();
  return answer.finish();
}

function writeChildren(answer: ByteWriter, tree: SharedTree, level: number, index: number): void {
  const hashes = Array.from({ length: FAN_OUT }, (_, child) => tree.hash(level + 1, index * FAN_OUT + child));
  let present = 0;
  hashes.forEach((hash, child) => (present |= sameBytes(hash, EMPTY_HASH) ? 0 : 1 << child));
  answer.u8(present >> 8);
  answer.u8(present & 0xff);
  hashes.forEach((hash, child) => {
    if (present & (1 << child)) answer.fixed(hash);
  });
}
