import type { Operation, Violation } from '@app/history';
import type { SeedProfile } from './seed-profile.js';

export interface SimulationResult {
  readonly seed: number;
  readonly profile: SeedProfile;
  readonly violations: readonly Violation[];
  readonly operations: number;
  readonly faults: number;
  readonly virtualMs: number;
  /** How often each fault and mechanism ran. */
  readonly coverage: Readonly<Record<string, number>>;
  /** Hash of every message, its time, and every operation's result. Identical runs have the same hash. */
  readonly traceHash: string;
  readonly history: readonly Operation[];
}

/** Adds one run's counters to a total. Counters whose name ends in "at most" are maxima, and all others are sums. */
export function addCoverage(into: Record<string, number>, coverage: SimulationResult['coverage']): void {
  for (const [what, times] of Object.entries(coverage))
    into[what] = what.endsWith('at most') ? Math.max(into[what] ?? 0, times) : (into[what] ?? 0) + times;
}

/** Combines the result of a seed's original cluster with that of the cluster restored from its backup. */
export function withRestored(first: SimulationResult, restored: SimulationResult): SimulationResult {
  const coverage = { ...first.coverage };
  addCoverage(coverage, restored.coverage);
  return {
    ...restored,
    violations: restored.violations.map((violation) => ({ ...violation, what: `restored from a backup: ${violation.what}` })),
    operations: first.operations + restored.operations,
    faults: first.faults + restored.faults,
    coverage,
    traceHash: `${first.traceHash}-${restored.traceHash}`,
  };
}
