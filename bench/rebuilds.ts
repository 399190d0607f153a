/** Repeats only the rebuilds of `large-node` and of `housekeeping`, so that their ratios have errors and two builds can be compared. */
import { p99 } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { mean, ratioOf } from './duet/lockstep.js';
import { fillCluster } from './filled-stores.js';
import { measure } from './housekeeping/housekeeping.js';
import { CALM, REBUILD, REBUILD_ROUND, RESTART } from './housekeeping/kinds-of-work.js';
import { untilSettled } from './large-node/measure.js';
import { type Rebuild, timedCheckpointLoad, timedRebuild, timedReturn } from './large-node/restarts.js';
import { type Finding, prose } from './report.js';
import { SHORT_LIST, startTriptych } from './targets.js';

/** The values of each round, by their heading. The ratio is that of the second series to the first. */
type Series = Record<string, number[]>;

export const rebuildTime = (bench: Bench): Promise<Finding> =>
  compareBuilds(bench, 'Rebuild time', 'relative to loading a checkpoint', 4, async (programs, name) => {
    const { largeNodeFavorites, starts } = bench.size;
    const server = await startTriptych({ programs, directory: bench.directory, name, nodesPerZone: 1 });
    const [loads, rebuilds]: [number[], Rebuild[]] = [[], []];
    try {
      await fillCluster(bench, server, Math.ceil(largeNodeFavorites / SHORT_LIST), SHORT_LIST, 'any');
      while (loads.length < starts) {
        await untilSettled(server);
        loads.push(await timedCheckpointLoad(bench.programs, server.cluster));
        await timedReturn(server.cluster);
      }
      while (rebuilds.length < starts) {
        await untilSettled(server);
        rebuilds.push(await timedRebuild(server.cluster));
      }
    } finally {
      await server.stop();
    }
    return {
      'Checkpoint load, s': loads,
      'Rebuild without the fixed wait, s': rebuilds.map(({ working }) => working),
      'From the start to the vote, s': rebuilds.map(({ votes }) => votes),
      'CPU of the node, s': rebuilds.map(({ receiverCpu }) => receiverCpu),
      'CPU of its peers, s': rebuilds.map(({ sourceCpu }) => sourceCpu),
    };
  });

export async function rebuildLatency(bench: Bench): Promise<Finding> {
  const failures: string[] = [];
  const finding = await compareBuilds(bench, 'Rebuild latency', 'p99 relative to calm', 2, async (programs, name) => {
    const periods = await measure(bench, programs, name, Array.from({ length: bench.size.starts }, () => REBUILD_ROUND).flat());
    failures.push(...periods.flatMap((period) => period.failures));
    const p99sOf = (kind: string): number[] => periods.filter((period) => period.name === kind).map(p99);
    const seconds = periods.flatMap((period) =>
      period.name === REBUILD ? period.requests / bench.size.housekeepingPerSecond : [],
    );
    return {
      ...Object.fromEntries([CALM, REBUILD, RESTART].map((kind) => [`${kind}: p99, ms`, p99sOf(kind)])),
      'Rebuild, up to the time limit, s': seconds,
    };
  });
  return { ...finding, failures };
}

async function compareBuilds(
  { programs, against, size }: Bench,
  name: string,
  goal: string,
  atMost: number,
  run: (programs: string, folder: string) => Promise<Series>,
): Promise<Finding> {
  const folder = name.toLowerCase().replace(' ', '-');
  const builds = [await run(programs, folder), ...(against === null ? [] : [await run(against, `${folder}-other`)])];
  const ratios = builds.map((series) => Object.values(series)).map(([base, own]) => ratioOf({ rounds: own! }, { rounds: base! }));
  const summary = prose`Means of ${size.starts} runs. Ratios have two standard errors.`;
  return {
    name,
    summary,
    how: summary,
    goals: [{ what: `${name}: ${goal}`, value: ratios[0]!.ratio, atMost, unit: '' }],
    table: [
      ['', 'This build', 'Other build'].slice(0, 1 + builds.length),
      ...Object.keys(builds[0]!).map((head) => [head, ...builds.map((series) => mean(series[head]!))]),
      ['Ratio', ...ratios.map(({ ratio, error }) => ratio.toFixed(2) + (size.starts > 1 ? ` ± ${error.toFixed(2)}` : ''))],
    ],
  };
}
