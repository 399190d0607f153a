/**
 * Decides which dots a new delta supersedes.
 *
 * Superseding a delta that has not arrived yet cancels its version, but not its effect on older versions: when it arrives, it still
 * drops them. An add that found one of those versions, and therefore wrote nothing, would be lost. So a delta that names a dot also
 * names everything that this dot supersedes, unless a quorum already knows about it (row model, F7 and F14). A move cannot do that,
 * because it writes no cell, so it never names a dot that may belong to a cell (F13).
 */
import { sameDot, type Dot } from '../causality/dot.js';
import { hasSeen, type RowKnowledge } from './causal-map.js';
import { isCell, isPlace, type Delta, type LiveDelta } from './delta.js';

/** A session's earlier writes to one item whose outcome is unknown. */
export interface PendingWrites {
  /** From the session token, which also lists what these writes supersede (seen-row.ts), and from the retry token. */
  readonly dots: readonly Dot[];
  /** From the retry token; null without one. */
  readonly delta: Delta | null;
}

export const NOTHING_PENDING: PendingWrites = { dots: [], delta: null };

export interface ItemKnowledge {
  /** The item's latest versions at the coordinator, including those that are not durable yet. */
  readonly held: readonly LiveDelta[];
  readonly pending: PendingWrites;
  /** The state that the write's read agreed on; NOTHING_KNOWN for a write without a read. */
  readonly read: RowKnowledge;
}

/** For an add that writes the item's cell. */
export function supersededByCell({ held, pending, read }: ItemKnowledge): Dot[] {
  return dotsOf(held, [...pending.dots, ...(pending.delta?.supersedes ?? [])], read);
}

/** @param shown the live dots that the read found. The coordinator may have dropped some of them, but not durably yet (F4). */
export function supersededByRemove(item: ItemKnowledge, shown: readonly Dot[]): Dot[] {
  return withAll(supersededByCell(item), [...shown, ...item.pending.dots]);
}

/** For a move, and for an add that only repositions an item. A pending move that is not named here loses by its earlier date. */
export function supersededByPlace({ held, pending: { delta }, read }: ItemKnowledge): Dot[] {
  return dotsOf(held.filter(isPlace), delta?.version?.facet === 'place' ? [delta.dot] : [], read);
}

/** The cells that a new position applies to. Pending writes are included, so that a late add does not undo the move. */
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
