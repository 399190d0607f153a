/**
 * An update changes some fields of an item's value without writing the item's cell, so it cannot bring back a removed item. Each
 * field is a last-write-wins register that applies only to the cell that its update saw (row model, F26 to F28).
 *
 * An update replaces the earlier updates of its cell, and carries their other fields with their original timestamps. An item at rest
 * therefore has one update. One delta per field would need no carrying, but could show half of an update.
 */
import type { FieldChange } from '@app/contracts';
import { compareDots, sameDot, type Dot } from '../causality/dot.js';
import { isCell, isUpdate, type Delta, type Field, type LiveDelta, type UpdateDelta } from './delta.js';

type Stamp = Pick<Delta, 'hlc' | 'dot'>;
/** Returns whether the row has applied or voided a dot. */
type IsSeen = (dot: Dot) => boolean;

export const isLater = (a: Stamp, b: Stamp): boolean => a.hlc > b.hlc || (a.hlc === b.hlc && compareDots(a.dot, b.dot) > 0);

/** Returns the latest value of each field that applies to the cell, sorted by name. */
export function fieldsOn(cell: Dot, versions: readonly LiveDelta[]): Field[] {
  const latest = new Map<string, Field>();
  for (const field of fieldsIn(versions)) {
    const other = latest.get(field.name);
    if (isBasedOn(field, cell) && (other === undefined || isLater(field, other))) latest.set(field.name, field);
  }
  return [...latest.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Drops the updates whose cells are all gone (F28). A removal cannot name a concurrent update, whose data would otherwise stay on
 * disk, even after an erasure. The result depends only on the operations that the row has seen, so replicas still converge.
 */
export function withoutOrphans(versions: readonly LiveDelta[], isSeen: IsSeen): readonly LiveDelta[] {
  return versions.filter((each) => !isUpdate(each) || each.version.fields.some((field) => mayApply(field, versions, isSeen)));
}

/** Returns the cell that an update saw. */
export const cellOf = ({ version }: UpdateDelta): Dot => version.fields[0]!.bases[0]!;

/**
 * Returns the fields of an update that supersedes `earlier`.
 * @param bases the cell, and then the session's writes of unknown outcome, so that a late one does not undo the update (F14)
 */
export function fieldsAfter(
  earlier: readonly UpdateDelta[],
  changes: readonly FieldChange[],
  bases: readonly Dot[],
  stamp: Stamp,
): Field[] {
  const fields = new Map(fieldsOn(bases[0]!, earlier).map((field) => [field.name, field]));
  for (const { name, json } of changes) {
    const all = [...bases, ...(fields.get(name)?.bases ?? [])];
    fields.set(name, {
      name,
      json,
      ...stamp,
      bases: all.filter((dot, at) => all.findIndex((other) => sameDot(other, dot)) === at),
    });
  }
  return [...fields.values()];
}

const fieldsIn = (versions: readonly LiveDelta[]): Field[] => versions.filter(isUpdate).flatMap(({ version }) => version.fields);

const isBasedOn = ({ bases }: Field, cell: Dot): boolean => bases.some((base) => sameDot(base, cell));

const mayApply = (field: Field, versions: readonly LiveDelta[], isSeen: IsSeen): boolean =>
  !field.bases.every(isSeen) || versions.some((version) => isCell(version) && isBasedOn(field, version.dot));
