/** Computes what deltas or a snapshot change in a row. Nothing is written, so a failure here leaves the row as it was. */
import { assert } from '@app/contracts';
import {
  applyDelta,
  coversKnowledge,
  mergeKnowledge,
  mergeVersions,
  type RowKnowledge,
  type RowSnapshot,
} from '../../core/row/causal-map.js';
import type { Delta, LiveDelta } from '../../core/row/delta.js';
import type { RowItems } from '../../core/row/inline-items.js';
import type { RowHeader } from '../../core/row/row-header.js';

export interface RowChange {
  /** The new versions of the changed items. */
  readonly items: RowItems;
  /** The earlier versions of at least those items. */
  readonly held: RowItems;
  readonly knowledge: RowKnowledge;
  readonly isDamaged: boolean;
  /** The deltas that had an effect. */
  readonly applied?: readonly Delta[];
}

/** @param held the versions of the deltas' items */
export function changeByDeltas(header: RowHeader, held: RowItems, deltas: readonly Delta[]): RowChange {
  let knowledge: RowKnowledge = header;
  const items = new Map<string, readonly LiveDelta[]>();
  const applied: Delta[] = [];
  for (const delta of deltas) {
    const effect = applyDelta(knowledge, items.get(delta.item) ?? held.get(delta.item)!, delta);
    if (effect === null) continue;
    knowledge = effect.knowledge;
    items.set(delta.item, effect.versions);
    applied.push(delta);
  }
  return { knowledge, held, items, isDamaged: header.isDamaged, applied };
}

/** @param held all items of the row; the snapshot's new items are added, without versions */
export function changeBySnapshot(header: RowHeader, held: Map<string, readonly LiveDelta[]>, snapshot: RowSnapshot): RowChange {
  const arriving = Map.groupBy(snapshot.versions, ({ item }) => item);
  for (const item of arriving.keys()) if (!held.has(item)) held.set(item, []);
  const items = new Map<string, readonly LiveDelta[]>();
  for (const [item, versions] of held) {
    const merged = mergeVersions(header, versions, snapshot, arriving.get(item) ?? []);
    if (merged !== versions) items.set(item, merged);
  }
  const knowledge = mergeKnowledge(header, snapshot);
  assert(coversKnowledge(knowledge, header), 'a merge forgets no operation');
  return { knowledge, held, items, isDamaged: header.isDamaged };
}
