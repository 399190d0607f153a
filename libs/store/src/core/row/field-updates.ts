/**
 * An update changes some fields of an item's value without writing the item's cell, so it cannot bring back a removed item. Each
 * field is a last-write-wins register that applies only to the cell that its update saw (row model, F26 to F28).
 *
 * An update replaces the earlier updates of its cell, and carries their other fields with their original timestamps. An item at rest
 * therefore has one update. One delta per field would need no carrying, but could show half of an update.
 */
import type { FieldChange } from '@app/contracts';
import { compareDots, isAmong, sameDot, type Dot } from '../causality/dot.js';
import {
  isCell,
  isCreation,
  isUpdate,
  type CellDelta,
  type CreationDelta,
  type Delta,
  type Field,
  type LiveDelta,
  type UpdateDelta,
} from './delta.js';

type Stamp = Pick<Delta, 'hlc' | 'dot'>;
/** Returns whether the row has applied or voided a dot. */
type IsSeen = (dot: Dot) => boolean;

export const isLater = (a: Stamp, b: Stamp): boolean => a.hlc > b.hlc || (a.hlc === b.hlc && compareDots(a.dot, b.dot) > 0);

/**
 * Returns the latest value of each field that applies to the cell, sorted by name. The fields of all live creations and of their
 * updates apply too, unless the cell holds a whole value that was written later (F32).
 */
export function fieldsOn(cell: CellDelta, versions: readonly LiveDelta[]): Field[] {
  const creations = versions.filter(isCreation);
  const isCreated = isAmong(creations.map(({ dot }) => dot));
  // A cell counts as older than a creation that follows it, whatever their clocks say (F34).
  const starts = [cell, ...creations.filter((creation) => follows(creation, cell.dot))];
  const isAfterCell = (field: Field): boolean => isCreation(cell) || starts.some((start) => !isLater(start, field));
  const applies = (field: Field): boolean => isBasedOn(field, cell.dot) || (field.bases.some(isCreated) && isAfterCell(field));
  const latest = new Map<string, Field>();
  for (const field of [...creations.flatMap(fieldsOfCreation), ...fieldsIn(versions)]) {
    const other = latest.get(field.name);
    if (applies(field) && (other === undefined || isLater(field, other))) latest.set(field.name, field);
  }
  return [...latest.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export const follows = ({ version }: CreationDelta, write: Dot): boolean =>
  version.creation.follows.some((dot) => sameDot(dot, write));

const fieldsOfCreation = ({ dot, hlc, version }: CreationDelta): Field[] => [
  ...(version.creation.carried ?? []),
  ...version.creation.fields.map((change) => ({ ...change, dot, hlc, bases: [dot] })),
];

/**
 * Drops the updates whose cells are all gone (F28). A removal cannot name a concurrent update, whose data would otherwise stay on
 * disk, even after an erasure. The result depends only on the operations that the row has seen, so replicas still converge.
 */
export function withoutOrphans(versions: readonly LiveDelta[], isSeen: IsSeen): readonly LiveDelta[] {
  return versions.filter((each) => !isUpdate(each) || each.version.fields.some((field) => mayApply(field, versions, isSeen)));
}

/** Returns the cell that an update saw. */
export const cellOf = ({ version }: UpdateDelta): Dot => version.fields[0]!.bases[0]!;

/** Returns every version that a field of the update applies to. */
export const basesOf = ({ version }: UpdateDelta): Dot[] => version.fields.flatMap(({ bases }) => bases);

export const isOnAny = (update: UpdateDelta, creations: readonly CreationDelta[]): boolean =>
  basesOf(update).some(isAmong(creations.map(({ dot }) => dot)));

/** Returns the writes that the row has not seen, and to which an update of one of the cells applies too. */
export function awaitedWith(cells: readonly Dot[], versions: readonly LiveDelta[], isSeen: IsSeen): Dot[] {
  const isShown = isAmong(cells);
  return fieldsIn(versions).flatMap(({ bases }) => (bases.some(isShown) ? bases.filter((base) => !isSeen(base)) : []));
}

/**
 * Returns the fields of an update that supersedes `earlier`. The changes apply to every cell that any earlier field applies to, and
 * a field is carried if it wins on any of these cells. Each cell therefore gets all of an update, or none of it (F30).
 * @param own the cell, and then the writes of unknown outcome, so that a late one does not undo the update (F14)
 */
export function fieldsAfter(
  earlier: readonly UpdateDelta[],
  changes: readonly FieldChange[],
  own: readonly Dot[],
  stamp: Stamp,
): Field[] {
  const fields = fieldsIn(earlier);
  const bases = [...new Map([...own, ...fields.flatMap((field) => field.bases)].map((dot) => [keyOf(dot), dot])).values()];
  const winners = new Map<string, Field>();
  for (const field of fields.toSorted((a, b) => (isLater(a, b) ? 1 : -1)))
    for (const base of field.bases) winners.set(`${keyOf(base)} ${field.name}`, field);
  const carried = new Set(winners.values());
  const changed = new Map(changes.map(({ name, json }) => [name, { name, json, ...stamp, bases }]));
  return [...[...carried].filter(({ name }) => !changed.has(name)), ...changed.values()];
}

const keyOf = ({ actor, counter }: Dot): string => `${actor} ${counter}`;

const fieldsIn = (versions: readonly LiveDelta[]): Field[] => versions.filter(isUpdate).flatMap(({ version }) => version.fields);

const isBasedOn = ({ bases }: Field, cell: Dot): boolean => bases.some((base) => sameDot(base, cell));

const mayApply = (field: Field, versions: readonly LiveDelta[], isSeen: IsSeen): boolean =>
  !field.bases.every(isSeen) || versions.some((version) => isCell(version) && isBasedOn(field, version.dot));
