/**
 * A row is a causal map: an add-wins, observed-remove map. Instead of tombstones, it keeps a causal context, which holds the dots
 * (operation ids) of all applied operations. Suppose that another replica has a version that this replica lacks. If the version's
 * dot is in the local context, the version was seen and removed here. Otherwise it is new.
 *
 * A dot that is superseded before its own operation arrives is `voided`. Its version never becomes live, and the operation does
 * not count as applied until it arrives (row model, F2).
 * Sources: Bieniusa et al., An optimized conflict-free replicated set (2012); Almeida et al., Delta state replicated data types
 * (2016); Brown et al., Big(ger) sets (2016), for storing the row in parts.
 */
import { withFields, type Item } from '@app/contracts';
import { CausalContext } from '../causality/causal-context.js';
import { isAmong, sameDot, type Dot } from '../causality/dot.js';
import { physicalMs } from '../causality/hybrid-logical-clock.js';
import { isCell, isPlace, isUpdate, type CellDelta, type Delta, type LiveDelta, type PlaceDelta } from './delta.js';
import { fieldsOn, isLater, withoutOrphans } from './field-updates.js';

export interface RowKnowledge {
  readonly context: CausalContext;
  readonly voided: CausalContext;
}

export const NOTHING_KNOWN: RowKnowledge = { context: CausalContext.EMPTY, voided: CausalContext.EMPTY };

export const hasSeen = (row: RowKnowledge, dot: Dot): boolean => row.context.has(dot) || row.voided.has(dot);

export interface DeltaEffect {
  readonly knowledge: RowKnowledge;
  /** The resulting live versions of the delta's item. */
  readonly versions: readonly LiveDelta[];
}

/**
 * Applies a delta to the live `versions` of its item. Returns null if the delta has already been applied. The operation is
 * idempotent, commutative and associative.
 */
export function applyDelta(row: RowKnowledge, versions: readonly LiveDelta[], delta: Delta): DeltaEffect | null {
  if (row.context.has(delta.dot)) return null;
  const unseen = delta.supersedes.filter((dot) => !row.context.has(dot));
  const voided = unseen.length === 0 ? row.voided : row.voided.union(CausalContext.of(unseen));
  const isSuperseded = isAmong(delta.supersedes);
  const kept = versions.filter((version) => !isSuperseded(version.dot));
  if (delta.version !== null && !voided.has(delta.dot)) kept.push(delta as LiveDelta);
  const knowledge = { context: row.context.with(delta.dot), voided: voided.without(delta.dot) };
  return { knowledge, versions: kept.some(isUpdate) ? withoutOrphans(kept, (dot) => hasSeen(knowledge, dot)) : kept };
}

/**
 * The part of a row that a receiver lacks. `base` is the knowledge that the receiver reported. `live` holds the dots of all the
 * sender's live versions, but `versions` holds only the versions that are not in `base`. If the receiver's knowledge no longer
 * covers `base`, the receiver must reject the snapshot (F6).
 */
export interface RowSnapshot extends RowKnowledge {
  readonly base: RowKnowledge;
  readonly live: CausalContext;
  readonly versions: readonly LiveDelta[];
}

/**
 * Returns whether `mine` has applied every dot that `other` has applied, and has applied or voided every dot that `other` has
 * voided. A voided dot does not count as applied, because the versions that its operation supersedes may still be live (F2).
 */
export const coversKnowledge = (mine: RowKnowledge, other: RowKnowledge): boolean =>
  mine.context.covers(other.context) && other.voided.minus(mine.context).minus(mine.voided).isEmpty;

export const sameKnowledge = (a: RowKnowledge, b: RowKnowledge): boolean =>
  a === b || (a.context.equals(b.context) && a.voided.equals(b.voided));

/**
 * Merges the knowledge from a snapshot of a whole row. Never pass the knowledge that comes with only part of a row, because such
 * a part says nothing about the other items (F6).
 */
export function mergeKnowledge(mine: RowKnowledge, theirs: RowKnowledge): RowKnowledge {
  const context = mine.context.union(theirs.context);
  return { context, voided: mine.voided.union(theirs.voided).minus(context) };
}

/** Merges an item's `held` versions with those `arriving` in a snapshot, omitting any that either side has seen and removed. */
export function mergeVersions(
  mine: RowKnowledge,
  held: readonly LiveDelta[],
  snapshot: RowSnapshot,
  arriving: readonly LiveDelta[],
): readonly LiveDelta[] {
  const kept = held.filter((version) => !hasSeen(snapshot, version.dot) || snapshot.live.has(version.dot));
  const news = arriving.filter((version) => !hasSeen(mine, version.dot));
  const merged = withoutOrphans([...kept, ...news], (dot) => hasSeen(mine, dot) || hasSeen(snapshot, dot));
  return merged.length === held.length && news.length === 0 ? held : merged;
}

/** Returns the knowledge that a damaged row can still claim, based on its intact versions (F8). */
export function knowledgeOfIntact(intact: readonly LiveDelta[]): RowKnowledge {
  const context = CausalContext.of(intact.map((version) => version.dot));
  const superseded = CausalContext.of(intact.flatMap((version) => version.supersedes));
  return { context, voided: superseded.minus(context) };
}

/** Selects which of an item's concurrent values is shown. See TableSchema. */
export type SiblingRule = 'earliest' | 'latest';

export interface ShownItem {
  readonly cell: CellDelta;
  readonly position: string;
  /** The cell's value and timestamp, with its updates applied. */
  readonly value: Uint8Array;
  readonly hlc: number;
}

/**
 * Returns the item as readers see it, or null if it has no live cell. The value comes from the winning cell and its updates. The
 * position comes from the latest move that is based on a live cell, or from the winning cell if there is no such move.
 */
export function showItem(versions: readonly LiveDelta[], siblings: SiblingRule): ShownItem | null {
  let cell: CellDelta | null = null;
  let firstCreation: CellDelta | null = null;
  for (const version of versions) {
    if (!isCell(version)) continue;
    if (version.version.creation !== undefined) {
      if (firstCreation === null || isLater(firstCreation, version)) firstCreation = version;
    } else if (cell === null || (siblings === 'latest') === isLater(version, cell)) cell = version;
  }
  // Defaults never win over a value that was written (F32).
  cell ??= firstCreation;
  if (cell === null) return null;
  let place: PlaceDelta | null = null;
  for (const version of versions) {
    if (!isPlace(version)) continue;
    const isBased = version.version.bases.some((base) => versions.some((other) => isCell(other) && sameDot(other.dot, base)));
    if (isBased && (place === null || isLater(version, place))) place = version;
  }
  const { position } = (place ?? cell).version;
  const fields = firstCreation !== null || (versions.length > 1 && versions.some(isUpdate)) ? fieldsOn(cell, versions) : null;
  if (fields === null || fields.length === 0) return { cell, position, value: cell.version.value, hlc: cell.hlc };
  const hlc = fields.reduce((latest, field) => Math.max(latest, field.hlc), cell.hlc);
  return { cell, position, value: withFields(cell.version.value, fields), hlc };
}

export const asItem = (shown: ShownItem): Item => ({
  item: shown.cell.item,
  position: shown.position,
  value: shown.value,
  writtenAtMs: physicalMs(shown.hlc),
});

/** Whether two states of an item show the same cell with the same updates. */
export const sameValue = (a: ShownItem, b: ShownItem): boolean =>
  sameDot(a.cell.dot, b.cell.dot) && a.hlc === b.hlc && Buffer.compare(a.value, b.value) === 0;
