/**
 * Upgrades the values of a list as they are read, and as old devices send them.
 *
 * An upgrade is declared for each field. One function for the whole value could not translate an update, which has only some fields.
 * A renamed field stays stored under its former name. Old and new replicas then write the same field, so neither hides the other's
 * updates, and no backfill is needed.
 *
 * While the schema has both names, a value has both, and code that edits a copy of it changes only one. The value therefore also
 * carries what was read (`AS_READ`), which shows the edited name. The stored item could not show it, because it may have changed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { assert, type FieldChange, TriptychError } from '@app/contracts';

/** For each field, its former name, or a function that computes the field for a value that lacks it. */
export type Upgrade<Input = Fields> = { readonly [Name in keyof Input]?: string | ((value: any) => Input[Name]) };

type Fields = Readonly<Record<string, unknown>>;
export type Upgraded = { readonly value?: z.ZodType; readonly upgrade?: Upgrade | undefined };

/** The field in which a value with both names has their content as it was read, by the former name. It is never stored. */
export const AS_READ = '_asRead';

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null && !Array.isArray(value);
const hasField = ({ value }: Upgraded, name: string): boolean => Object.hasOwn((value as z.ZodObject).shape, name);
const renamesOf = ({ upgrade = {} }: Upgraded): [name: string, former: string][] =>
  Object.entries(upgrade).filter((entry): entry is [string, string] => typeof entry[1] === 'string');

/** Returns the former names that the schema still has. */
export const aliasesOf = (list: Upgraded): string[] =>
  renamesOf(list).flatMap(([, former]) => (hasField(list, former) ? former : []));

/** @throws InvariantViolation */
export function requireValidUpgrade(name: string, list: Upgraded): void {
  const { value, upgrade = {} } = list;
  const isByField = typeof upgrade === 'object' && value?.def.type === 'object';
  assert(
    isByField,
    `upgrade of the list ${name} must be an object with an entry for each field, and the value must be a z.object`,
  );
  for (const [field, step] of Object.entries(upgrade)) {
    assert(hasField(list, field), `upgrade names ${field}, which is not in the schema of the list ${name}`);
    assert(/string|function/.test(typeof step), `upgrade.${field} of the list ${name} must be a former name or a function`);
  }
  const formers = renamesOf(list).map(([, former]) => former);
  for (const [at, former] of formers.entries()) {
    const isOwn = formers.indexOf(former) === at && !Object.hasOwn(upgrade, former);
    const field = hasField(list, former) ? (value as z.ZodObject).shape[former] : undefined;
    assert(
      isOwn && (field === undefined || JSON.stringify(field.safeParse(undefined)) === '{"success":true}'),
      `${former} is a former name in the list ${name}, so only one field can have it, and in the schema it must be optional, without a default`,
    );
  }
}

/** Returns a stored value as the schema expects it. A former name stays if the schema has it, for the devices that read it. */
export function upgradedValue(list: Upgraded, stored: unknown): unknown {
  if (!isFields(stored)) return stored;
  const value = { ...stored };
  for (const [name, former] of renamesOf(list)) {
    if (Object.hasOwn(stored, former)) value[name] = stored[former];
    if (!hasField(list, former)) delete value[former];
    else if (Object.hasOwn(value, name)) value[former] = value[name];
  }
  return completed(list, value);
}

/** Adds `AS_READ` to the output of the schema, if that has a field under both names. */
export function withAsRead(list: Upgraded, output: unknown): unknown {
  if (!isFields(output)) return output;
  const read = aliasesOf(list).flatMap((former) =>
    output[former] === undefined ? [] : [[former, structuredClone(output[former])]],
  );
  return read.length === 0 ? output : { ...output, [AS_READ]: Object.fromEntries(read) };
}

/**
 * Returns the fields of an update under their current names.
 * @throws TriptychError REQUEST_INVALID
 */
export function upgradedFields(list: Upgraded, sent: unknown): unknown {
  if (list.upgrade === undefined || !isFields(sent)) return sent;
  const { [AS_READ]: read, ...fields }: Record<string, unknown> = sent;
  for (const [name, former] of renamesOf(list)) {
    delete fields[former];
    const isEdited = (field: string): boolean =>
      sent[field] !== undefined && !isDeepStrictEqual(sent[field], Object(read)[former]);
    if (sent[former] === undefined || (sent[name] !== undefined && !isEdited(former))) continue;
    if (isEdited(name) && !isDeepStrictEqual(sent[name], sent[former]))
      throw new TriptychError(
        'REQUEST_INVALID',
        `${former} is the former name of ${name}, and their values differ: send only one`,
      );
    fields[name] = sent[former];
  }
  return fields;
}

/**
 * Returns the value of a write as the schema expects it.
 * @throws TriptychError REQUEST_INVALID
 */
export function upgradedInput(list: Upgraded, sent: unknown): unknown {
  const value = upgradedFields(list, sent);
  if (list.upgrade === undefined || !isFields(value)) return value;
  try {
    return completed(list, value);
  } catch (cause) {
    // The functions get the value before it is validated.
    throw new TriptychError(
      'REQUEST_INVALID',
      'the value lacks a field that cannot be computed from its other fields',
      {},
      { cause },
    );
  }
}

function completed({ upgrade = {} }: Upgraded, value: Fields): Fields {
  const whole = { ...value };
  for (const [name, compute] of Object.entries(upgrade))
    if (typeof compute === 'function' && whole[name] === undefined) whole[name] = compute(whole);
  return whole;
}

/** Returns the output of the schema with the names under which its fields are stored. */
export function storedForm(list: Upgraded, output: unknown): unknown {
  if (list.upgrade === undefined || !isFields(output)) return output;
  const formers = new Map(renamesOf(list));
  const isAlias = (name: string): boolean => name === AS_READ || formers.values().some((former) => former === name);
  const fields = Object.entries(output).filter(([name]) => !isAlias(name));
  return Object.fromEntries(fields.map(([name, field]) => [formers.get(name) ?? name, field]));
}

/** Returns changes with the stored names. A deletion covers both names, because an earlier release may have stored both. */
export function storedChanges(list: Upgraded, changes: readonly FieldChange[]): FieldChange[] {
  const formers = new Map(renamesOf(list));
  return changes.flatMap((change) => {
    const name = formers.get(change.name);
    return name === undefined ? change : [{ ...change, name }, ...(change.json === null ? [change] : [])];
  });
}
