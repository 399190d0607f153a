import path from 'node:path';
import { commandTo } from '@app/terminal';
import { DEFAULT_MIX, type Mix } from './load/load-plan.js';
import type { DrillName } from './script/named-drills.js';
import { shellQuoted } from './shell-quoted.js';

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
  typeof DEFAULT_OPTIONS & { drills: readonly DrillName[]; target?: readonly string[]; maxErrorRate?: number | 'off' } & Partial<
      Record<'all' | 'peak' | 'brief', boolean> &
        Record<'script' | 'slo' | 'routes' | 'data' | 'context' | 'ca' | 'clean' | 'push', string> &
        Record<'rate' | 'duration' | 'patience', number>
    >
>;

export const textOfMix = (mix: Mix): string =>
  Object.entries(mix)
    .map((entry) => entry.join('='))
    .join(',');

/** Returns a command that repeats the run on another machine. It has no local paths, and omits defaults other than the seed. */
export function commandToRepeat({ drills, script, slo, routes, target, mix, seed, ...options }: DrillOptions): string {
  const { data: _data, report: _report, push: _push, ...portable } = options;
  const files = {
    script: script && path.basename(script),
    slo: slo && path.basename(slo),
    routes: routes && path.basename(routes),
  };
  const defaults: Record<string, unknown> = { ...DEFAULT_OPTIONS, mix: textOfMix(DEFAULT_MIX), seed: undefined };
  const flags = Object.entries({ ...files, ...portable, target: target?.join(','), mix: textOfMix(mix), seed })
    .filter(([name, value]) => value !== defaults[name])
    .map(([name, value]) => {
      const flag = `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
      return value === true ? flag : `${flag} ${shellQuoted(String(value))}`;
    });
  return commandTo('drill', ...drills, ...flags);
}
