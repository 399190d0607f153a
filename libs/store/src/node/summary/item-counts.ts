/**
 * Counts how many rows of a table contain an item. Each node counts its own rows
 * separately for each replica set (replica-sets.ts), so querying one node per set covers the ring exactly once. Slots with the
 * same replicas share a count, so three zones of k nodes need k^2 counts per item instead of up to 4,096.
 *
 * The counts are kept in memory, and are valid for one division of the ring into replica sets. Storing each count as a record
 * would cost an extra write per add, although counts are allowed to lag. row-summary.ts builds the counts and keeps them current.
 *
 * A node tracks a limited number of items (item-tally.ts), and reports counts only for those.
 */
import type { CountReply, CountRequest, NodeId } from '@app/contracts';
import type { ByteReader } from '../../core/codec/byte-reader.js';
import type { ByteWriter } from '../../core/codec/byte-writer.js';
import { slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import type { ReplicaSets } from '../../core/ring/replica-sets.js';
import { InlineItems } from '../../core/row/inline-items.js';
import type { ItemGains } from '../rows/row-drafts.js';
import { ItemTally } from './item-tally.js';

export interface CountScope {
  readonly division: ReplicaSets;
  readonly self: NodeId;
  /** The names of the counted tables. */
  readonly tables: readonly string[];
  /** Seeds the hash table. */
  readonly seed: number;
}

export class ItemCounts {
  readonly #tally: ItemTally;
  readonly #ownSets: readonly { readonly nodes: readonly NodeId[]; readonly slots: number; readonly isIn: Uint8Array }[];
  readonly #ownIndexOf: Int16Array;

  constructor(readonly scope: CountScope) {
    const { division, self, seed } = scope;
    const own = [...division.sets.entries()].filter(([, { nodes }]) => nodes.includes(self));
    const slotsOf = (set: number): Uint8Array => new Uint8Array(division.setOfSlot.map((each) => Number(each === set)));
    this.#ownSets = own.map(([set, { nodes, slots }]) => ({ nodes, slots, isIn: slotsOf(set) }));
    this.#ownIndexOf = new Int16Array(division.sets.length).fill(-1);
    own.forEach(([set], index) => (this.#ownIndexOf[set] = index));
    this.#tally = new ItemTally(own.length, seed);
  }

  /** Whether a row of this table and leaf is counted. */
  covers(table: string, leaf: number): boolean {
    return this.scope.tables.includes(table) && this.#setOf(leaf) >= 0;
  }

  add(tableName: string, leaf: number, gains: ItemGains): void {
    const table = this.scope.tables.indexOf(tableName);
    const set = this.#setOf(leaf);
    if (table < 0 || set < 0) return;
    const tally = this.#tally;
    if (gains instanceof InlineItems) return gains.visitShown((bytes, start, end) => tally.add(table, bytes, start, end, set, 1));
    for (const [item, gain] of gains) {
      const bytes = Buffer.from(item);
      tally.add(table, bytes, 0, bytes.length, set, gain);
    }
  }

  answer({ table, item }: CountRequest, hasVoteForAll: (slots: Uint8Array) => boolean): CountReply {
    const counts = this.#tally.get(this.scope.tables.indexOf(table), Buffer.from(String(item)));
    const isKnown = counts !== null || !this.#tally.isFull;
    const sets = this.#ownSets.map(({ nodes, slots, isIn }, index) => ({ nodes, slots, isIn, count: counts?.[index] ?? 0 }));
    const sure = isKnown ? sets.filter(({ isIn }) => hasVoteForAll(isIn)) : [];
    return { ring: this.scope.division.name, sets: sure.map(({ nodes, slots, count }) => ({ nodes, slots, count })) };
  }

  /** Returns the number of items that `other`, which must have the same scope, counts differently. */
  differences(other: ItemCounts): number {
    return this.#tally.differences(other.#tally);
  }

  encode(writer: ByteWriter): void {
    this.#tally.encode(writer);
  }

  /**
   * @param scope must be the scope of the counts that were encoded
   * @throws STORE_RECORD_CORRUPT
   */
  static decode(reader: ByteReader, scope: CountScope): ItemCounts {
    const counts = new ItemCounts(scope);
    counts.#tally.decode(reader, scope.tables.length);
    return counts;
  }

  #setOf(leaf: number): number {
    return this.#ownIndexOf[this.scope.division.setOfSlot[slotOfLeaf(leaf)]!]!;
  }
}
