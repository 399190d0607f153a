/**
 * Computes the parts of a row that a peer is missing. A replica gets deltas or a snapshot, and a listener gets the visible
 * changes. Both computations use the recent deltas as well as the durable records, because a removal leaves no record in the row.
 */
import { BATCH_ITEMS_MAX, TriptychError, type ItemChange, type RowKey } from '@app/contracts';
import { CausalContext } from '../../core/causality/causal-context.js';
import { dotText, type Dot } from '../../core/causality/dot.js';
import { knob } from '../../core/knob.js';
import { hasSeen, type RowKnowledge, type SiblingRule } from '../../core/row/causal-map.js';
import { encodeDelta, isCell, type Delta, type LiveDelta } from '../../core/row/delta.js';
import { rowChanges } from '../../core/row/row-changes.js';
import type { RowDifference } from '../../core/row/row-difference.js';
import type { RowHeader } from '../../core/row/row-header.js';
import { RECENT_COUNT, type RecentDeltas } from './recent-deltas.js';
import { rowId, type RowRecords } from './row-records.js';

/** Maximum size of the versions in one message, well below the frame limit. Larger differences take several rounds. */
const DIFFERENCE_BYTES = 1024 * 1024;
/**
 * Returns how many missing operations are looked up individually. A peer that lacks more gets the whole row or a snapshot, whose
 * cost grows with the row. For a long row, the limit therefore covers a full batch plus some single writes.
 */
const deltasMaxCount = ({ itemCount }: RowHeader): number =>
  Math.max(RECENT_COUNT, Math.min(itemCount, BATCH_ITEMS_MAX + RECENT_COUNT));

const fitInOneMessage = (deltas: readonly Delta[]): boolean =>
  deltas.reduce((sum, delta) => sum + encodeDelta(delta).length, 0) <= knob(DIFFERENCE_BYTES, 1_024);

export class RowDifferences {
  constructor(
    private readonly records: RowRecords,
    private readonly recent: RecentDeltas,
    private readonly siblingRuleOf: (table: string) => SiblingRule,
  ) {}

  /**
   * Computes the difference for a replica whose knowledge is `peer`. Returns deltas if all missing operations are still cached,
   * and otherwise a snapshot, whose cost grows with the row.
   * @throws STORE_RECORD_CORRUPT
   */
  forReplica(key: RowKey, header: RowHeader, peer: RowKnowledge): RowDifference {
    const missing = header.context.minus(peer.context);
    const unvoided = header.voided.minus(peer.context).minus(peer.voided);
    return this.#missingDeltas(key, missing, unvoided, deltasMaxCount(header)) ?? this.#snapshotFor(key, header, peer);
  }

  /**
   * Computes the changes for a listener that last saw the context `seen`. Returns null if some operations are no longer
   * available.
   * @throws STORE_RECORD_CORRUPT
   */
  forListener(key: RowKey, header: RowHeader, seen: CausalContext): ItemChange[] | null {
    const missing = header.context.minus(seen);
    if (missing.dotCount > deltasMaxCount(header)) return null;
    const recent = this.recent.of(rowId(key), Math.max(RECENT_COUNT, missing.dotCount));
    const known = new Map(recent.map((delta) => [dotText(delta.dot), delta]));
    const dots = [...missing.dots()].map(dotText);
    // A live version also serves as the delta that created it. A dot does not identify its item, so search all items.
    if (!dots.every((dot) => known.has(dot)))
      for (const versions of this.records.items(key).values())
        for (const version of versions) known.set(dotText(version.dot), version);
    const deltas = dots.map((dot) => known.get(dot));
    if (!deltas.every((delta) => delta !== undefined)) return null;
    if (!fitInOneMessage(deltas)) return null;
    const versionsOf = (item: string): readonly LiveDelta[] => this.records.versions(key, item);
    const recentOf = Map.groupBy(recent, ({ item }) => item);
    const deltasOf = (item: string): readonly Delta[] => [...(recentOf.get(item) ?? []), ...versionsOf(item)];
    return rowChanges(seen, deltas, { versionsOf, deltasOf }, this.siblingRuleOf(key.table));
  }

  #missingDeltas(key: RowKey, missing: CausalContext, unvoided: CausalContext, maxCount: number): RowDifference | null {
    if (missing.isEmpty || missing.dotCount > maxCount) return null;
    const deltas = this.recent.find(rowId(key), [...missing.dots()], maxCount);
    if (deltas === null || !fitInOneMessage(deltas)) return null;
    const stillUnvoided = unvoided.isEmpty
      ? unvoided
      : unvoided.minus(CausalContext.of(deltas.flatMap(({ supersedes }) => supersedes)));
    return stillUnvoided.isEmpty ? { kind: 'deltas', deltas, isPartial: false } : null;
  }

  #snapshotFor(key: RowKey, { context, voided, itemCount }: RowHeader, peer: RowKnowledge): RowDifference {
    const live: Dot[] = [];
    const versions: LiveDelta[] = [];
    let bytes = 0;
    let items = 0;
    for (const held of this.records.items(key).values()) {
      if (held.some(isCell)) items++;
      for (const version of held) {
        live.push(version.dot);
        if (hasSeen(peer, version.dot)) continue;
        bytes += encodeDelta(version).length;
        // Each version is a complete operation, so the versions collected so far can be sent on their own. The context is sent
        // only with the final part.
        if (bytes > knob(DIFFERENCE_BYTES, 1_024) && versions.length > 0)
          return { kind: 'deltas', deltas: versions, isPartial: true };
        versions.push(version);
      }
    }
    // Check that no item's record has vanished, because the receiver would treat that item as removed.
    if (items !== itemCount)
      throw new TriptychError('STORE_RECORD_CORRUPT', `the row has ${items} items, but its header counts ${itemCount}`);
    const base = { context: peer.context, voided: peer.voided };
    return { kind: 'snapshot', snapshot: { base, context, voided, live: CausalContext.of(live), versions } };
  }
}
