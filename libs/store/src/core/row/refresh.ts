/** The dates of items in lists with limits, and the updates that refresh them (libs/services/retention/README.md). */
import { type FieldChange, fieldsOfValue } from '@app/contracts';
import { distinctDots, isAmong, type Dot } from '../causality/dot.js';
import { physicalMs, readingAt } from '../causality/hybrid-logical-clock.js';
import { hasSeen, type RowKnowledge, type ShownItem } from './causal-map.js';
import { isCreation, isPlace, type Delta, type LiveDelta } from './delta.js';
import { fieldsOn } from './field-updates.js';
import { followedBy } from './superseded-dots.js';

/** A write that never arrives would otherwise be passed on by every later refresh. */
const INHERITED_MAX = 32;
/** More would not fit in a delta. A value begins with the fields that its schema names, and only those have defaults. */
const SET_FIELDS_MAX = 100;

/** A move does not count, because it is dated by the clock of one node. Neither does a removal. */
const lastWriteOf = (deltas: readonly Delta[]): number =>
  deltas.reduce((last, delta) => (delta.version === null || isPlace(delta) ? last : Math.max(last, delta.hlc)), 0);

/** Returns when an item was last written, in ms since 1970. A set shows the earliest of its concurrent versions (F38). */
export const lastWrittenAtMs = (versions: readonly Delta[]): number => physicalMs(lastWriteOf(versions));

/** Returns the timestamp of a refresh, which does not depend on this node's clock (F39). */
export function refreshReading(atMs: number, versions: readonly Delta[], pending: Delta | null, lastPending = 0): number {
  const earlier = Math.max(lastPending, lastWriteOf(pending === null ? versions : [...versions, pending]));
  return Math.max(readingAt(atMs), Math.min(earlier + 1, Number.MAX_SAFE_INTEGER));
}

interface Found {
  readonly row: RowKnowledge;
  readonly versions: readonly LiveDelta[];
  readonly shown: ShownItem;
}

/**
 * Returns a creation that holds the whole item, so that it survives the eviction of all versions that the read found (F37).
 * @param pending the writes of unknown outcome that the update comes after (F34)
 */
export function refreshingUpdate(
  { row, versions, shown }: Found,
  changes: readonly FieldChange[],
  pending: readonly Dot[],
  stamp: Pick<Delta, 'dot' | 'hlc'>,
): LiveDelta {
  const { cell, position, value } = shown;
  // A concurrent move is based on the shown cell. An earlier move may be based only on other cells.
  const places = versions.filter(isPlace).map(({ version }) => version.bases);
  const isNeeded = isAmong([cell.dot, ...places.filter((bases) => !isAmong(bases)(cell.dot)).flat()]);
  const replaced = versions.filter(isCreation).filter(({ dot }) => !isNeeded(dot));
  const inherited = replaced.flatMap(followedBy).filter((dot) => !hasSeen(row, dot));
  const follows = distinctDots([...inherited.slice(-INHERITED_MAX), ...pending, cell.dot]);
  const updated = fieldsOn(cell, versions);
  // The defaults of a concurrent creation may be shown instead of this one's, so a value that was set must be carried as fields.
  const set = (isCreation(cell) ? [] : fieldsOfValue(cell.version.value).slice(0, SET_FIELDS_MAX))
    .filter((field) => !updated.some(({ name }) => name === field.name))
    .map((field) => ({ ...field, dot: cell.dot, hlc: cell.hlc }));
  const carried = [...set, ...updated]
    .filter((field) => !changes.some(({ name }) => name === field.name))
    .map((field) => ({ ...field, bases: [stamp.dot, cell.dot] }));
  const creation = { fields: changes, follows, ...(carried.length > 0 && { carried }) };
  return {
    item: cell.item,
    ...stamp,
    supersedes: replaced.map(({ dot }) => dot),
    version: { facet: 'cell', position, creation, value },
  };
}
