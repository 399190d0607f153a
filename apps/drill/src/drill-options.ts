import { DEFAULT_MIX, type Mix } from './load/load-plan.js';
import type { DrillName } from './script/named-drills.js';

export const DEFAULT_OPTIONS = {
  zones: 3,
  nodesPerZone: 2,
  engine: 'triptych' as 'triptych' | 'cassandra',
  arrivals: 'poisson' as 'poisson' | 'uniform',
  users: 200,
  listSize: 20,
  skew: 0.8,
  mix: DEFAULT_MIX,
  seed: 1,
  generators: 1,
  report: '.triptych-drill',
};

/** Each field is the flag of the same name; see `triptych drill --help`. */
export type DrillOptions = Readonly<
  typeof DEFAULT_OPTIONS & { drills: readonly DrillName[]; maxErrorRate?: number | 'off' } & Partial<
      Record<'all' | 'peak' | 'brief', boolean> &
        Record<'slo' | 'routes' | 'list' | 'value' | 'data' | 'context' | 'ca' | 'clean' | 'push' | 'junit' | 'summary', string> &
        Record<'gateway', string> &
        Record<'target' | 'script' | 'alarm', readonly string[]> &
        Record<'regions' | 'rate' | 'duration' | 'patience', number>
    >
>;

export const textOfMix = (mix: Mix): string =>
  Object.entries(mix)
    .map((entry) => entry.join('='))
    .join(',');
