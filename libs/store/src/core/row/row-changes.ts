/**
 * Computes the changes between two states of a row, for subscribers. It compares what readers would see in each state, rather
 * than reporting the operations in between.
 *
 * Only the causal context of the earlier state is known, so its items must be reconstructed. A version was live in that state if
 * its dot is in the context, and it either is still live or was superseded only later. If the replica no longer remembers such a
 * version, the item is reported as changed, which is harmless.
 *
 * Two alternatives were rejected. Storing each subscriber's view costs memory per subscriber. A change log per replica has an
 * order that becomes meaningless when a subscriber reconnects to another replica.
 */
import type { ItemChange } from '@app/contracts';
import type { CausalContext } from '../causality/causal-context.js';
import { dotText, type Dot } from '../causality/dot.js';
import { asItem, sameValue, showItem, type ShownItem, type SiblingRule } from './causal-map.js';
import { isCreation, isPlace, type Delta, type LiveDelta } from './delta.js';

/** What the replica knows in the later state. */
export interface KnownOperations {
  /** Returns the operations on an item that are still remembered individually. */
  deltasOf(item: string): readonly Delta[];
  versionsOf(item: string): readonly LiveDelta[];
}

/** `seen` is the context of the earlier state. `missing` holds all operations of the later state that are not in `seen`. */
export function rowChanges(
  seen: CausalContext,
  missing: readonly Delta[],
  known: KnownOperations,
  siblings: SiblingRule,
): ItemChange[] {
  const touched = Map.groupBy(
    missing.toSorted((a, b) => a.hlc - b.hlc),
    (delta) => delta.item,
  );
  const changes: ItemChange[] = [];
  for (const [item, deltas] of touched) {
    const versions = known.versionsOf(item);
    const change = changeOf(
      item,
      visibleBefore(seen, deltas, versions, known.deltasOf(item), siblings),
      showItem(versions, siblings),
      (cell) => seen.has(cell) && (siblings === 'earliest' || deltas.every(isPlace)),
    );
    if (change !== null) changes.push(change);
  }
  return changes;
}

/**
 * Returns the item as the earlier state showed it. Returns 'unknown' if the replica no longer remembers one of the versions that
 * may have been shown.
 */
function visibleBefore(
  seen: CausalContext,
  missing: readonly Delta[],
  versions: readonly LiveDelta[],
  known: readonly Delta[],
  siblings: SiblingRule,
): ShownItem | null | 'unknown' {
  const live = new Map<string, LiveDelta>();
  for (const version of versions) if (seen.has(version.dot)) live.set(dotText(version.dot), version);
  const seenToo = known.filter(({ dot }) => seen.has(dot));
  const wasSupersededBefore = (dot: Dot): boolean =>
    seenToo.some(({ supersedes }) => supersedes.some((other) => dotText(other) === dotText(dot)));
  for (const { supersedes } of missing) {
    for (const dot of supersedes) {
      if (!seen.has(dot) || wasSupersededBefore(dot)) continue;
      const body = seenToo.find((delta) => dotText(delta.dot) === dotText(dot));
      // The updates of a creation may have been dropped with it, while the item remains (F28).
      if (body === undefined || isCreation(body)) return 'unknown';
      if (body.version !== null) live.set(dotText(dot), body as LiveDelta);
    }
  }
  return showItem([...live.values()], siblings);
}

/** @param isUnchanged whether the earlier state had the cell and its updates; used if that state is unknown */
function changeOf(
  item: string,
  before: ShownItem | null | 'unknown',
  now: ShownItem | null,
  isUnchanged: (cell: Dot) => boolean,
): ItemChange | null {
  if (now === null) return before === null ? null : { kind: 'removed', item };
  const isSameVersion = before === 'unknown' ? isUnchanged(now.cell.dot) : before !== null && sameValue(before, now);
  if (!isSameVersion) return { kind: 'added', item, now: asItem(now) };
  if (before !== 'unknown' && before?.position === now.position) return null;
  return { kind: 'moved', item, now: asItem(now) };
}
