/**
 * The session's record of a batch or a clear (row model, F14).
 *
 * To override a write with an unknown outcome, the session must know its dot. A session token has room for about 20 dots. It lists
 * a batch's adds first, because a late add can be superseded only by naming its dot. A late removal has no effect if the item has
 * been rewritten under a new dot. The removals that do not fit therefore share one marker, which makes every add of the session
 * write a cell. Only an acknowledged retry removes the marker, because no read can show that all the removals have arrived.
 *
 * The marker is a pending dot with an invalid item name, which older releases preserve and ignore.
 */
import { isCell, type Delta } from '../row/delta.js';
import { CausalContext } from './causal-context.js';
import { sameDot, type ActorId, type Dot } from './dot.js';
import { isFingerprint, seenAfterPrepare, withRecentAdds, type PendingDot, type SeenRow } from './seen-row.js';
import { ANY_ITEM } from './seen-updates.js';

/** Leaves room in the session token for the marker and a context of about eight actors. */
const PENDING_MAX_BYTES = 600;
/** Encoded size of a pending dot without the characters of its item's name. */
const DOT_BYTES = 11;

/** A read does not advance the clock, so a clear can have the same basis as the batch before it. */
const MARKER_ACTORS = { batch: '0'.repeat(16) as ActorId, clear: '1'.padStart(16, '0') as ActorId };
type Kind = keyof typeof MARKER_ACTORS;

/** @param basis the session after the read with which the batch or the clear began; it identifies the marker */
const markerOf = (basis: SeenRow, kind: Kind): PendingDot => ({
  item: ANY_ITEM,
  dot: { actor: MARKER_ACTORS[kind], counter: basis.hlc },
});

const isMarker = ({ item }: PendingDot): boolean => item === ANY_ITEM;

/** Whether the dot stands for the unlisted removals of a batch or a clear. */
export const isRemovalMarker = ({ actor }: Dot): boolean => actor === MARKER_ACTORS.batch || actor === MARKER_ACTORS.clear;

/** Whether a removal of unknown outcome that the session does not list may still delete any item of the row. */
export const hasUnlistedRemovals = ({ pending }: SeenRow): boolean => pending.some(isMarker);

/**
 * Returns the session's writes to single items that the row may lack: those of unknown outcome, and recent adds that have not
 * arrived from another region (G4).
 */
export const listedWrites = ({ context, pending, recent = [] }: SeenRow): PendingDot[] => [
  ...pending.filter((each) => !isMarker(each) && !isFingerprint(each)),
  ...recent.filter(({ dot }) => !context.has(dot)),
];

/** Records that the outcome of `deltas` is unknown. */
export function seenAfterLostBatch(seen: SeenRow, deltas: readonly Delta[], basis: SeenRow): SeenRow {
  let after = { ...seen, hlc: latestOf(seen, deltas) };
  const ordered = [...deltas.filter(isCell), ...deltas.filter((delta) => !isCell(delta))];
  for (const delta of ordered) {
    const next = seenAfterPrepare(after, delta);
    if (next.pending.reduce((sum, { item }) => sum + DOT_BYTES + item.length, 0) > PENDING_MAX_BYTES)
      return deltas.every(isCell) ? after : withMarker(after, basis, 'batch');
    after = next;
  }
  return after;
}

/** Records that any item may still be removed. */
export const seenAfterLostClear = (seen: SeenRow, basis: SeenRow): SeenRow => withMarker(seen, basis, 'clear');

function withMarker(seen: SeenRow, basis: SeenRow, kind: Kind): SeenRow {
  return { ...seen, pending: [...seenAfterAllAcknowledged(seen, basis, kind).pending, markerOf(basis, kind)] };
}

/** Updates the session after a COMMIT of several deltas, like `seenAfterWrite`. */
export function seenAfterWrites(seen: SeenRow, deltas: readonly Delta[], isOnQuorum: boolean): SeenRow {
  const written = CausalContext.of(deltas.map(({ dot }) => dot));
  const superseded = CausalContext.of(deltas.flatMap(({ supersedes }) => supersedes));
  return {
    ...withRecentAdds(seen, deltas),
    context: seen.context.union(written),
    isOnQuorum: seen.isOnQuorum && isOnQuorum,
    hlc: latestOf(seen, deltas),
    pending: seen.pending.filter(({ dot }) => !written.has(dot) && !superseded.has(dot)),
  };
}

/** Removes the marker of a batch or a clear that is now complete. */
export function seenAfterAllAcknowledged(seen: SeenRow, basis: SeenRow, kind: Kind): SeenRow {
  const marker = markerOf(basis, kind);
  return { ...seen, pending: seen.pending.filter(({ dot }) => !sameDot(dot, marker.dot)) };
}

const latestOf = (seen: SeenRow, deltas: readonly Delta[]): number => Math.max(seen.hlc, ...deltas.map(({ hlc }) => hlc));
