/** Rejects invalid or harmful changes before any process sees them. */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import { definitionOf, DEFINITIONS, PATTERNS_EXPECTED, MIGRATION_DEFINITIONS } from './definitions.js';
import type { Levels } from './value-kinds.js';

/** Values by setting name. Null unsets a setting. */
export type SettingTexts = Readonly<Record<string, string | null>>;

const AT_ONCE_MAX = 50;

/**
 * Validates the changes and returns them in canonical form, so that `2000ms` and `2s` are stored identically.
 * @param copies the cluster's replication factor
 * @param isMigration true if the caller is `triptych migrate`, which alone may change the migration settings
 * @throws TriptychError REQUEST_INVALID, listing every problem and the allowed values
 */
export function checkSettings(set: SettingTexts, copies: number, isMigration = false): SettingTexts {
  const names = Object.keys(set);
  if (names.length === 0 || names.length > AT_ONCE_MAX)
    throw new TriptychError('REQUEST_INVALID', `expected 1 to ${AT_ONCE_MAX} settings`);
  const faults: string[] = [];
  const checked = Object.entries(set).map(([name, text]): [string, string | null] => {
    const definition = definitionOf(name);
    if (definition === undefined) {
      faults.push(
        `unknown setting ${JSON.stringify(name.slice(0, 80))}: ` +
          `choose one of ${Object.keys(DEFINITIONS).join(', ')}, ${PATTERNS_EXPECTED}`,
      );
      return [name, null];
    }
    if (Object.hasOwn(MIGRATION_DEFINITIONS, name) && !isMigration)
      faults.push(`${name} can only be changed by \`triptych migrate\``);
    if (text === null) return [name, null];
    const { kind } = definition;
    const value = kind.read(text.trim());
    if (value === undefined) faults.push(`${name} is ${JSON.stringify(text.slice(0, 80))}: expected ${kind.expected}`);
    else if (copies < 2 && levelsIn(name, text).includes('TWO'))
      faults.push(`${name} is ${JSON.stringify(text)}: this level needs two replicas, but the replication factor is 1`);
    return [name, value === undefined ? null : kind.write(value)];
  });
  if (faults.length > 0) throw new TriptychError('REQUEST_INVALID', faults.join('; '));
  return Object.fromEntries(checked);
}

/** Returns the consistency levels that a setting would make the default, if any. */
export function levelsIn(name: string, text: string | null): ConsistencyLevel[] {
  const value = text === null ? null : definitionOf(name)?.kind.read(text.trim());
  const { level, fallback } = Object(value) as Levels;
  return [level ?? [], fallback ?? []].flat();
}
