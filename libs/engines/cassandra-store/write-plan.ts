/** What the functions that plan a write receive and return. */
import type { Item } from '@app/contracts';
import type { Mutation, Place } from './partitions.js';
import type { ListTable } from './list-table.js';

export interface WriteInputs {
  readonly table: ListTable;
  readonly stamp: number;
  /**
   * The highest stamp among the session's writes whose outcome is unknown, or 0 if there are none. Such writes may arrive late,
   * and must not undo this write.
   */
  readonly overrides: number;
  /** Whether an add rewrites an item that it finds, because an older removal may arrive from another datacenter (G1). */
  readonly rewritesFound: boolean;
  /** Whether the items of the table can have updates. */
  readonly hasFields: boolean;
  readonly nowMs: number;
  /** The date for a new item. A migration sets it to keep the original date. Default: now. */
  readonly writtenAtMs?: number | undefined;
  /** See `WriteRequest.writtenBeforeMs`. */
  readonly writtenBeforeMs?: number | undefined;
  /** See `WriteRequest.refreshAtMs`. */
  readonly refreshAtMs?: number | undefined;
  /** See `WriteRequest.isCopy`. */
  readonly isCopy?: true | undefined;
  /** Set for `addAll`: the lowest stamp that a dated item may get (plan-write.ts). */
  readonly importedFrom?: number;
  readonly mark: string;
  /** The positions of all items, if `needsPlaces` returned true. */
  readonly places: readonly Place[] | null;
}

export interface PlannedWrite {
  /** Null if nothing needs to change. */
  readonly mutation: Mutation | null;
  /** The item after the write. */
  readonly result: Item | null;
}
