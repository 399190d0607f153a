/**
 * Decides which dots a new delta supersedes.
 *
 * Superseding a delta that has not arrived yet cancels its version, but not its effect: on arrival, it still removes the older
 * versions that it supersedes. An add that found one of those versions, and therefore wrote nothing, would be lost. So a delta
 * that supersedes a dot also lists everything that the dot supersedes, unless a quorum has already seen it (row model, F7 and
 * F14). A move writes no cell and cannot do this, so it never supersedes a dot that may belong to a cell (F13).
 */
import { sameDot, type Dot } from '../causality/dot.js';
import { hasSeen, type RowKnowledge } from './causal-map.js';
import { isCell, isPlace, type Delta, type LiveDelta } from './delta.js';

/** A session's earlier writes to one item whose outcome is unknown. */
export interface PendingWrites {
  /** From the retry token and the session token, which also lists the dots that these writes supersede (seen-row.ts). */
  readonly dots: readonly Dot[];
  /** The delta in the retry token, or null if there is no retry token. */
  readonly delta: Delta | null;
}

export const NOTHING_PENDING: PendingWrites = { dots: [], delta: null };

export interface ItemKnowledge {
  /** The item's latest versions at the coordinator, including those that are not durable yet. */
  readonly held: readonly LiveDelta[];
  readonly pending: PendingWrites;
  /** The state returned by the read that preceded the write, or NOTHING_KNOWN if there was no read. */
  readonly read: RowKnowledge;
}

/** Returns the dots superseded by an add that writes the item's cell. */
export function supersededByCell({ held, pending, read }: ItemKnowledge): Dot[] {
  return dotsOf(held, [...pending.dots, ...(pending.delta?.supersedes ?? [])], read);
}

/**
 * Returns the dots superseded by a removal.
 * @param shown the live dots that the read found. The coordinator may have dropped some of them, but not yet durably (F4).
 */
export function supersededByRemove(item: ItemKnowledge, shown: readonly Dot[]): Dot[] {
  return withAll(supersededByCell(item), [...shown, ...item.pending.dots]);
}

/**
 * Returns the dots superseded by a move, or by an add that only repositions an item. A pending move that is not listed still
 * loses, because its timestamp is earlier.
 */
export function supersededByPlace({ held, pending: { delta }, read }: ItemKnowledge): Dot[] {
  return dotsOf(held.filter(isPlace), delta?.version?.facet === 'place' ? [delta.dot] : [], read);
}

/** Returns the cells that a new position applies to. Pending writes are included, so that a late add does not undo the move. */
export function basesOfPlace({ held, pending, read }: ItemKnowledge): Dot[] {
  return withAll(
    held.filter(isCell).map(({ dot }) => dot),
    unseen(pending.dots, read),
  );
}

function dotsOf(versions: readonly LiveDelta[], others: readonly Dot[], read: RowKnowledge): Dot[] {
  const indirect = [...others, ...versions.flatMap(({ supersedes }) => supersedes)];
  return withAll(
    versions.map(({ dot }) => dot),
    unseen(indirect, read),
  );
}

const unseen = (dots: readonly Dot[], read: RowKnowledge): Dot[] => dots.filter((dot) => !hasSeen(read, dot));

function withAll(dots: Dot[], more: readonly Dot[]): Dot[] {
  for (const dot of more) if (!dots.some((named) => sameDot(named, dot))) dots.push(dot);
  return dots;
}
