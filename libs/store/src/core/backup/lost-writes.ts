/**
 * Compares a row of a running cluster with the same row in a backup, to find the adds and removals that the cluster has lost.
 *
 * A removal leaves no record, but it can be inferred. If the backup's causal context covers an item's dots (operation ids, see
 * dot.ts) but the backup no longer holds the item, the item was removed. If the backup has never seen one of the dots, the item
 * was written after the backup, and gets back only its lost updates of fields.
 *
 * A context does not record which item a dot belongs to. It therefore cannot show whether a user removed an item after the
 * cluster had lost it. An item for which this is possible is marked as doubtful.
 */
import type { CausalContext } from '../causality/causal-context.js';
import { isAmong, sameDot, type Dot } from '../causality/dot.js';
import { decodeSeen } from '../causality/seen-row.js';
import { hasSeen, type RowKnowledge } from '../row/causal-map.js';
import { decodeDelta, encodeDelta, isCell, isCreation, isUpdate, type LiveDelta } from '../row/delta.js';
import { cellOf } from '../row/field-updates.js';

export interface ItemRepair {
  /** Encoded deltas to commit again. A replica ignores a delta if it has already seen a removal that supersedes the delta. */
  readonly writes: readonly Uint8Array[];
  /** Whether to remove the cluster's versions of the item after the writes. */
  readonly isOutdated: boolean;
  /** Set if the item may have been removed since the backup. The item is then restored only if `writes` is not empty. */
  readonly isDoubtful?: true;
}

const NOTHING: ItemRepair = { writes: [], isOutdated: false };

export class LostWrites {
  readonly #applied: CausalContext;

  /** `versionsOf` returns an item's live versions in the backup. `seen` comes from a quorum read in the cluster. */
  constructor(
    private readonly backup: RowKnowledge,
    private readonly versionsOf: (item: string) => readonly LiveDelta[],
    seen: Uint8Array,
  ) {
    this.#applied = decodeSeen(seen).context;
  }

  /** Whether the cluster has applied every operation that the backup has. */
  get isEmpty(): boolean {
    return this.#applied.covers(this.backup.context);
  }

  /** Returns the repair for an item that is absent from the cluster. */
  ofAbsent(item: string): ItemRepair {
    const lost = this.#lostVersions(item);
    const cells = lost.filter(isCell);
    if (cells.length === 0) return NOTHING;
    const writes = lost.map((delta) => encodeDelta(delta));
    if (this.backup.context.covers(this.#applied)) return { writes, isOutdated: false };
    // Suppose that the cluster applied an older version, which a lost write superseded. The item then survived the loss, so it is
    // probably absent now because it was removed later.
    // The same holds for a cell that a lost creation was merged with.
    const merged = cells.some(isCreation) ? this.versionsOf(item).filter(isCell) : [];
    const older = [...cells.flatMap(({ supersedes }) => supersedes), ...merged.map(({ dot }) => dot)];
    const isProbablyRemoved = older.some((dot) => this.#applied.has(dot));
    return { writes: isProbablyRemoved ? [] : writes, isOutdated: false, isDoubtful: true };
  }

  /**
   * Returns the repair for an item that the cluster has. `removal` is a removal of the item that the cluster has prepared but not
   * committed. It lists the item's live dots.
   */
  ofPresent(item: string, removal: Uint8Array): ItemRepair {
    const dots = decodeDelta(removal).supersedes;
    if (!dots.every((dot) => hasSeen(this.backup, dot))) return this.#lostUpdates(item, dots);
    const isHeld = (dot: Dot): boolean => this.versionsOf(item).some((version) => isCell(version) && sameDot(version.dot, dot));
    return { writes: this.#lostVersions(item).map((delta) => encodeDelta(delta)), isOutdated: !dots.some(isHeld) };
  }

  /**
   * An update of a cell that is still live cannot undo later writes, because each field has its own time (F27). Nor can a creation
   * that the backup holds beside such a cell (F32).
   */
  #lostUpdates(item: string, live: readonly Dot[]): ItemRepair {
    const isLive = isAmong(live);
    const isSameItem = this.versionsOf(item).some((version) => isCell(version) && isLive(version.dot));
    const creations = isSameItem ? this.#lostVersions(item).filter(isCreation) : [];
    const isKept = isAmong([...live, ...creations.map(({ dot }) => dot)]);
    const lost = [...creations, ...this.#lostVersions(item).filter((delta) => isUpdate(delta) && isKept(cellOf(delta)))];
    return { writes: lost.map((delta) => encodeDelta(delta)), isOutdated: false };
  }

  #lostVersions(item: string): LiveDelta[] {
    return this.versionsOf(item).filter(({ dot }) => !this.#applied.has(dot));
  }
}
