/**
 * Decides when a syncing node first copies a source's rows in key order. A sync follows the ring, so it reads and inserts each row at a
 * random place in the table. In key order, the source scans its table and the receiver appends to its own, much as Cassandra streams
 * sorted files. That pays only if the node lacks most rows, and needs a good part of the source's table.
 *
 * A copy proves nothing, and never counts towards a vote. It may omit any row or stop at any point, because the sync that follows
 * compares every slot and fetches the rest. Its progress is therefore not stored.
 */
import type { NodeId, RowKey } from '@app/contracts';

export interface SortedCopy {
  /** In ascending order. */
  readonly slots: readonly number[];
  /** The row after which the copy continues. */
  after: RowKey | null;
  isDone: boolean;
}

/** What a source's hashes of one batch of slots have shown. */
export interface CopyOffer {
  /** All slots of the source. */
  readonly slotCount: number;
  /** The Merkle leaves in which the source has rows, and how many of those are empty on this node. */
  readonly leafCount: number;
  readonly lackedCount: number;
}

/** The source scans all its rows, so at least this fraction of its slots must be wanted. */
const WANTED_SHARE_MIN = 1 / 5;

export class SortedCopies {
  /** A slot is copied from its start at most once. */
  readonly #begun = new Set<number>();
  #latest: SortedCopy | null = null;
  /** Where each source last began. A source that got no further is not asked again, so a bad page cannot block the sync. */
  readonly #beganAfter = new Map<NodeId, RowKey | null>();

  /**
   * @param wantedFrom returns the unsynced slots that a source has, in ascending order
   * @param leavesMin see SlotSyncSettings.copyFromLeaves
   */
  constructor(
    private readonly wantedFrom: (source: NodeId) => number[],
    private readonly leavesMin: number,
  ) {}

  /** Returns what to copy from the source, or null. Any source can continue an interrupted copy, because all have the same order. */
  next(source: NodeId, { slotCount, leafCount, lackedCount }: CopyOffer): SortedCopy | null {
    const begin = (isLeft: (slot: number) => boolean, after: RowKey | null): SortedCopy | null => {
      if (this.#beganAfter.get(source) === after) return null;
      const slots = this.wantedFrom(source).filter(isLeft);
      if (slots.length === 0 || slots.length < WANTED_SHARE_MIN * slotCount) return null;
      for (const slot of slots) this.#begun.add(slot);
      this.#beganAfter.set(source, after);
      return (this.#latest = { slots, after, isDone: false });
    };
    const latest = this.#latest;
    const interrupted = latest === null || latest.isDone ? null : new Set(latest.slots);
    const resumed = interrupted && begin((slot) => interrupted.has(slot), latest!.after);
    const isMostlyLacked = lackedCount >= Math.max(this.leavesMin, leafCount / 2);
    return resumed ?? (isMostlyLacked ? begin((slot) => !this.#begun.has(slot), null) : null);
  }

  clear(): void {
    this.#begun.clear();
    this.#beganAfter.clear();
    this.#latest = null;
  }
}
