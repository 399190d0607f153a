/**
 * Decides which dots a new delta supersedes.
 *
 * Suppose that delta C supersedes delta B, and B supersedes an older version A. If C arrives before B, it cancels B's version,
 * but B still removes A when it arrives. In the meantime, an add may find A, and write nothing because the item already exists.
 * That add would be lost when B arrives.
 *
 * So a delta that supersedes a dot also lists everything that the dot supersedes (C lists A too), except what a quorum has
 * already seen (row model, F7 and F14). A move cannot do this, because it writes no cell (delta.ts). It therefore never
 * supersedes a dot that may belong to a cell (F13).
 */
import { distinctDots, dotText, type Dot } from '../causality/dot.js';
import { isRemovalMarker } from '../causality/seen-batch.js';
import type { SeenRow } from '../causality/seen-row.js';
import { isDecree } from '../conditions/decree.js';
import { hasSeen, type RowKnowledge } from './causal-map.js';
import { isCell, isCreation, isPlace, isUpdate, type Delta, type LiveDelta } from './delta.js';
import { basesOf, cellOf, isOnAny } from './field-updates.js';

/** A session's earlier writes to one item, for which the session does not know whether they were applied. */
export interface PendingWrites {
  /**
   * The dots of these writes, from the retry token and the session token. The session token also contributes the dots that the
   * writes supersede (seen-row.ts).
   */
  readonly dots: readonly Dot[];
  /** The delta in the retry token, or null if there is no retry token. */
  readonly delta: Delta | null;
}

export const NOTHING_PENDING: PendingWrites = { dots: [], delta: null };

/**
 * Adds the session's recent adds of the item that `row` has not seen (G4). They were acknowledged in another region, and may
 * arrive at any time, like a write of unknown outcome.
 */
export function withAbsentAdds(pending: PendingWrites, { recent }: SeenRow, item: string, row: RowKnowledge): PendingWrites {
  if (recent === undefined) return pending;
  const dots = recent.filter((add) => add.item === item).map(({ dot }) => dot);
  return { ...pending, dots: withAll([...pending.dots], unseen(dots, row)) };
}

export interface ItemKnowledge {
  /** The item's latest versions at the coordinator, including those that are not durable yet, and those that the read found. */
  readonly held: readonly LiveDelta[];
  readonly pending: PendingWrites;
  /** The state returned by the read that preceded the write, or NOTHING_KNOWN if there was no read. */
  readonly read: RowKnowledge;
}

/** Returns the dots superseded by an add that writes the item's cell. */
export function supersededByCell({ held, pending, read }: ItemKnowledge): Dot[] {
  const creations = held.filter(isCreation);
  // An update is superseded only together with its cell, which would otherwise be shown without the update (F28).
  const replaced = held.filter((version) => !isUpdate(version) || hasSeen(read, cellOf(version)) || isOnAny(version, creations));
  // Updates and upserts leave their session's pending writes in place, so those writes end with them (F35).
  const followed = (pending.delta === null ? creations : [...creations, pending.delta]).flatMap(followedBy);
  const awaited = replaced.filter(isUpdate).flatMap(basesOf);
  const dots = dotsOf(replaced, [...pending.dots, ...(pending.delta?.supersedes ?? [])].concat(followed, awaited), read);
  return withAll(dots, replaced.filter(isUpdate).map(cellOf));
}

/** Returns the writes that a creation follows. Other deltas follow none. */
export const followedBy = (delta: Delta): Dot[] =>
  isCreation(delta) ? delta.version.creation.follows.filter((dot) => !isRemovalMarker(dot)) : [];

/**
 * Pairs each write in a version with the cells that a clear supersedes together with that write, even if they have not arrived
 * (F28, F35). A carried field counts under its original write, because the clear may have seen only that one.
 */
export function endingWith(delta: Delta): { dot: Dot; cell: Dot }[] {
  if (!isUpdate(delta)) return followedBy(delta).map((cell) => ({ dot: delta.dot, cell }));
  const writes = [{ dot: delta.dot, bases: basesOf(delta) }, ...delta.version.fields];
  const pairs = writes.flatMap(({ dot, bases }) => bases.map((cell) => ({ dot, cell })));
  return [...new Map(pairs.map((pair) => [`${dotText(pair.dot)} ${dotText(pair.cell)}`, pair])).values()];
}

/** Returns the dots superseded by a removal. */
export function supersededByRemove(item: ItemKnowledge): Dot[] {
  return withAll(supersededByCell(item), item.pending.dots);
}

/**
 * Returns the dots superseded by a move, or by an add that only repositions an item. The result may omit a pending move. The new
 * position still wins over that move, because it has the later timestamp.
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
  if (versions.length === 0 && others.length === 0) return [];
  const indirect = [...others, ...versions.flatMap(({ supersedes }) => supersedes)];
  return withAll(
    versions.map(({ dot }) => dot),
    unseen(indirect, read),
  );
}

/** Only the delta that was chosen for a decree may name it (F51). */
const unseen = (dots: readonly Dot[], read: RowKnowledge): Dot[] => dots.filter((dot) => !hasSeen(read, dot) && !isDecree(dot));

const withAll = (dots: Dot[], more: readonly Dot[]): Dot[] => (more.length === 0 ? dots : distinctDots([...dots, ...more]));
