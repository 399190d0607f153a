/** Refuses changes that would have no effect or do harm, before any process sees them. */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import { definitionOf, DEFINITIONS, EXPERIMENT_EXPECTED, MIGRATION_DEFINITIONS } from './definitions.js';
import type { Levels } from './value-kinds.js';

/** By name; null ends a change. */
export type SettingTexts = Readonly<Record<string, string | null>>;

const AT_ONCE_MAX = 50;

/**
 * The same changes in the form in which values are stored, so that `2000ms` and `2s` are one.
 * @param copies of each row that the cluster keeps   @param isMigration `migrate` asks, which knows when its settings may be changed
 * @throws REQUEST_INVALID with everything that is wrong, and what is allowed instead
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
        `there is no setting ${JSON.stringify(name.slice(0, 80))}: choose one of ${Object.keys(DEFINITIONS).join(', ')}, ${EXPERIMENT_EXPECTED}`,
      );
      return [name, null];
    }
    if (Object.hasOwn(MIGRATION_DEFINITIONS, name) && !isMigration)
      faults.push(`${name} is changed by \`migrate\` alone, when it is safe`);
    if (text === null) return [name, null];
    const { kind } = definition;
    const value = kind.read(text.trim());
    if (value === undefined) faults.push(`${name} is ${JSON.stringify(text.slice(0, 80))}: expected ${kind.expected}`);
    else if (copies < 2 && levelsIn(name, text).includes('TWO'))
      faults.push(`${name} is ${JSON.stringify(text)}: this cluster keeps only one copy of each list`);
    return [name, value === undefined ? null : kind.write(value)];
  });
  if (faults.length > 0) throw new TriptychError('REQUEST_INVALID', faults.join('; '));
  return Object.fromEntries(checked);
}

/** The consistency levels that a setting would make a default; empty if it is about something else. */
export function levelsIn(name: string, text: string | null): ConsistencyLevel[] {
  const value = text === null ? null : definitionOf(name)?.kind.read(text.trim());
  const { level, fallback } = Object(value) as Levels;
  return [level ?? [], fallback ?? []].flat();
}
