/**
 * The row as a causal map: an add-wins, observed-remove map without tombstones. Its causal context does their work: if another replica
 * has a version that I lack, and its dot is in my context, I have seen it and dropped it; if not, it is new to me. Dots that an applied
 * operation superseded before they arrived are `voided`: they never take effect, but do not count as applied (row model, F2).
 * Sources: Bieniusa et al., An optimized conflict-free replicated set (2012); Almeida et al., Delta state replicated data types (2016);
 * Brown et al., Big(ger) sets (2016), for storing the row in parts.
 */
import type { Item } from '@app/contracts';
import { CausalContext } from '../causality/causal-context.js';
import { compareDots, sameDot, type Dot } from '../causality/dot.js';
import { physicalMs } from '../causality/hybrid-logical-clock.js';
import { isCell, isPlace, type CellDelta, type Delta, type LiveDelta } from './delta.js';

export interface RowKnowledge {
  readonly context: CausalContext;
  readonly voided: CausalContext;
}

export const NOTHING_KNOWN: RowKnowledge = { context: CausalContext.EMPTY, voided: CausalContext.EMPTY };

export const hasSeen = (row: RowKnowledge, dot: Dot): boolean => row.context.has(dot) || row.voided.has(dot);

export interface DeltaEffect {
  readonly knowledge: RowKnowledge;
  /** Of the delta's item. */
  readonly versions: readonly LiveDelta[];
}

/** Idempotent, commutative and associative. @param versions live versions of the item   @returns null if the delta was applied before */
export function applyDelta(row: RowKnowledge, versions: readonly LiveDelta[], delta: Delta): DeltaEffect | null {
  if (row.context.has(delta.dot)) return null;
  let voided = row.voided;
  for (const dot of delta.supersedes) if (!row.context.has(dot)) voided = voided.with(dot);
  const kept = versions.filter((version) => !delta.supersedes.some((dot) => sameDot(dot, version.dot)));
  if (delta.version !== null && !voided.has(delta.dot)) kept.push(delta as LiveDelta);
  return { knowledge: { context: row.context.with(delta.dot), voided: voided.without(delta.dot) }, versions: kept };
}

/**
 * The part of a row that a receiver lacks. `live` names all live versions of the sender; `versions` contains those that are not in
 * `base`, the knowledge that the receiver reported. A receiver that no longer covers `base` must refuse the snapshot (F6).
 */
export interface RowSnapshot extends RowKnowledge {
  readonly base: RowKnowledge;
  readonly live: CausalContext;
  readonly versions: readonly LiveDelta[];
}

/** Whether `mine` has applied all that `other` has. Merely voided dots do not count: what they superseded may still be live here (F2). */
export const coversKnowledge = (mine: RowKnowledge, other: RowKnowledge): boolean =>
  mine.context.covers(other.context) && other.voided.minus(mine.context).minus(mine.voided).isEmpty;

export const sameKnowledge = (a: RowKnowledge, b: RowKnowledge): boolean =>
  a === b || (a.context.equals(b.context) && a.voided.equals(b.voided));

/** Knowledge after merging a whole-row snapshot. Part of the cells must not extend the context: it proves nothing about the others (F6). */
export function mergeKnowledge(mine: RowKnowledge, theirs: RowKnowledge): RowKnowledge {
  const context = mine.context.union(theirs.context);
  return { context, voided: mine.voided.union(theirs.voided).minus(context) };
}

/** Leaves out the versions of an item that the other side has seen and dropped. @param arriving the snapshot's versions of the item */
export function mergeVersions(
  mine: RowKnowledge,
  held: readonly LiveDelta[],
  snapshot: RowSnapshot,
  arriving: readonly LiveDelta[],
): readonly LiveDelta[] {
  const kept = held.filter((version) => !hasSeen(snapshot, version.dot) || snapshot.live.has(version.dot));
  const news = arriving.filter((version) => !hasSeen(mine, version.dot));
  return kept.length === held.length && news.length === 0 ? held : [...kept, ...news];
}

/** What a row may still claim to know after some of its records were found damaged (F8). */
export function knowledgeOfIntact(intact: readonly LiveDelta[]): RowKnowledge {
  const context = CausalContext.of(intact.map((version) => version.dot));
  const superseded = CausalContext.of(intact.flatMap((version) => version.supersedes));
  return { context, voided: superseded.minus(context) };
}

/** Which of several concurrent values of an item is shown; see TableSchema. */
export type SiblingRule = 'earliest' | 'latest';

export interface ShownItem {
  readonly cell: CellDelta;
  readonly position: string;
}

/** What readers see of an item: a cell, and the position of the latest move that is based on a live cell, or else the cell's own. */
export function showItem(versions: readonly LiveDelta[], siblings: SiblingRule): ShownItem | null {
  let cell: CellDelta | null = null;
  for (const version of versions) {
    if (!isCell(version)) continue;
    if (cell === null || (siblings === 'latest') === isLater(version, cell)) cell = version;
  }
  if (cell === null) return null;
  let place: LiveDelta | null = null;
  for (const version of versions) {
    if (!isPlace(version)) continue;
    const isBased = version.version.bases.some((base) => versions.some((other) => isCell(other) && sameDot(other.dot, base)));
    if (isBased && (place === null || isLater(version, place))) place = version;
  }
  return { cell, position: (place ?? cell).version.position };
}

export const asItem = (shown: ShownItem): Item => ({
  item: shown.cell.item,
  position: shown.position,
  value: shown.cell.version.value,
  writtenAtMs: physicalMs(shown.cell.hlc),
});

const isLater = (a: Delta, b: Delta): boolean => a.hlc > b.hlc || (a.hlc === b.hlc && compareDots(a.dot, b.dot) > 0);
