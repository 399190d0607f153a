/** Describes the settings for operators: each value, its source, and who changed it. */
import { definitionOf, DEFINITIONS, type OwnSettings, ownTextOf } from './definitions.js';
import { inForce, type SettingsChange } from './settings-history.js';

export interface DescribedSetting {
  readonly name: string;
  /** The value as text, or null if the setting inherits from another, as `read-level.ratings` does. */
  readonly value: string | null;
  /** `environment` means an environment variable of the process. */
  readonly from: 'default' | 'environment' | 'changed';
  readonly about: string;
  readonly expected: string;
  /** Present only if the setting was changed at run time. */
  readonly changed?: { readonly version: number; readonly at: string; readonly by: string; readonly reason?: string };
}

/**
 * @param ordered all changes, in order
 * @param variables the environment variables that are set for this process
 * @param untilMs ignore changes after this time
 */
export function describeSettings(
  ordered: readonly SettingsChange[],
  own: OwnSettings,
  variables: ReadonlySet<string>,
  untilMs = Infinity,
): DescribedSetting[] {
  const changed = inForce(ordered, untilMs);
  const names = new Set([...Object.keys(DEFINITIONS), ...[...changed.keys()].sort()]);
  return [...names].flatMap((name): DescribedSetting[] => {
    const definition = definitionOf(name);
    const found = changed.get(name);
    // Skip settings that were introduced by a later release.
    if (definition === undefined) return [];
    const { kind, about, variable } = definition;
    const described = { name, about, expected: kind.expected };
    if (found === undefined || kind.read(found.text) === undefined) {
      return [
        {
          ...described,
          value: ownTextOf(name, own),
          from: variable !== undefined && variables.has(variable) ? 'environment' : 'default',
        },
      ];
    }
    const { version, atMs, by, reason } = found.change;
    return [
      {
        ...described,
        value: found.text,
        from: 'changed',
        changed: { version, at: new Date(atMs).toISOString(), by, ...(reason !== undefined && { reason }) },
      },
    ];
  });
}

export interface DescribedChange {
  readonly version: number;
  readonly at: string;
  readonly by: string;
  readonly reason?: string;
  /** Null means unset: each process uses its local value. */
  readonly settings: readonly { readonly name: string; readonly from: string | null; readonly to: string | null }[];
}

/** Describes all changes, oldest first. */
export function describeHistory(ordered: readonly SettingsChange[]): DescribedChange[] {
  const before = new Map<string, string | null>();
  return ordered.map(({ version, atMs, by, reason, set }) => {
    const settings = Object.entries(set).map(([name, to]) => ({ name, from: before.get(name) ?? null, to }));
    for (const { name, to } of settings) before.set(name, to);
    return { version, at: new Date(atMs).toISOString(), by, ...(reason !== undefined && { reason }), settings };
  });
}
