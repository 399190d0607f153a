/** Runs the named drills on a local cluster, and collects what their devices saw. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { DrillReport } from '../apps/drill/src/report/drill-report.js';
import { DRILL_NAMES, isCacheDrill, isRegionDrill } from '../apps/drill/src/script/named-drills.js';
import type { Bench } from './bench.js';
import { type Finding, prose } from './report.js';
import { startTriptych, type TriptychServer } from './targets.js';
import { timedCommand } from './timed-command.js';

/** `overload` is meant to fail requests. */
const DRILLS = DRILL_NAMES.filter((name) => !isRegionDrill(name) && !isCacheDrill(name) && name !== 'overload');

export interface DrillFigures {
  readonly slowestMs: number;
  /** One entry for each device operation that failed. */
  readonly failures: readonly string[];
}

/**
 * Runs one drill. A missed goal for latency is not an error, because a restarted zone competes with the other zones for CPU.
 * @throws Error if a guarantee was violated, or if the drill did not check the guarantees
 */
export async function runDrill(
  { programs }: Bench,
  server: TriptychServer,
  name: string,
  options: readonly string[],
): Promise<DrillFigures> {
  const reports = `${server.cluster.dataDirectory}-drills`;
  const file = path.join(reports, `${name}.json`);
  const failure = await timedCommand(programs, server, ['drill', name, ...options, `--report=${reports}`]).catch(
    (error: Error) => error,
  );
  const report = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as DrillReport) : null;
  if (report?.answers.promises !== 'kept') throw failure;
  // Prefer the worst-case bounds, because `figures` excludes the periods in which the drill's load generator stalled.
  const worst = (figure: string): number => report.bounds[figure]?.worst ?? report.figures[figure]!;
  return {
    slowestMs: worst('device.slowestMs'),
    failures: Array<string>(worst('device.failed')).fill(`an operation in ${name}`),
  };
}

export async function drills(bench: Bench): Promise<Finding> {
  const { programs, directory, size, log } = bench;
  const server = await startTriptych({
    programs,
    directory,
    name: 'drills',
    nodesPerZone: size.nodesPerZone,
    more: { TRIPTYCH_FAULTS: 'on' },
  });
  const results = new Map<string, DrillFigures>();
  try {
    for (const name of DRILLS.slice(0, size.drills)) {
      log(`drill ${name}`);
      results.set(name, await runDrill(bench, server, name, ['--brief', `--rate=${size.othersPerSecond}`]));
    }
  } finally {
    await server.stop();
  }
  const table = [
    ['Drill', 'Failed operations', 'Slowest operation, ms'],
    ...[...results].map(([name, { failures, slowestMs }]) => [`\`${name}\``, failures.length, slowestMs]),
  ];
  return {
    name: 'Behavior under faults',
    summary: prose`Each [drill](../drill/index.md) runs with \`--brief\` at ${size.othersPerSecond} operations per second. The guarantees hold in
      all of them.`,
    summaryTable: table,
    how: 'The drills run one after the other on the same local cluster.',
    goals: [],
    failures: [...results.values()].flatMap(({ failures }) => failures),
    table,
  };
}
