/**
 * `npm run bench` measures the cost and latency of requests. Each part has its own file, and starts the servers that it needs.
 * docs/reference/benchmarks.md describes the options.
 *
 * A missing Redis or Cassandra skips that comparison, unless TRIPTYCH_REQUIRE names `redis` or `cassandra`, in which case it
 * fails.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { answerHelp } from '@app/terminal';
import { backupCost } from './backup-cost.js';
import { batchCost } from './batch-cost.js';
import { Bench } from './bench.js';
import { type BenchOptions, benchOptions, SIZE_OPTIONS } from './bench-size.js';
import { cacheClient } from './cache-client.js';
import { cachedLists } from './cached-lists.js';
import { cassandraPeer } from './cassandra-peer.js';
import { catchUp } from './catch-up.js';
import { diskPerFavorite } from './disk-per-favorite.js';
import { halfPeak } from './half-peak.js';
import { idleHosts, manyNodes } from './idle.js';
import { largeCatalog } from './large-catalog.js';
import { largeNode } from './large-node/large-node.js';
import { noisyUser } from './noisy-user.js';
import { withAllResults, withSomeResults } from './performance-page.js';
import { regions } from './regions.js';
import { release } from './release.js';
import {
  findingText,
  goalTable,
  meaningless,
  ratiosOf,
  summariesOf,
  tableOf,
  type BenchReport,
  type Finding,
  type SideBySide,
} from './report.js';
import { serve } from './serve.js';
import { RATIOS, sideBySide } from './side-by-side.js';
import { soak } from './soak/soak.js';
import { startTime } from './start-time.js';
import { whyNoCounters } from './system-counters.js';
import { tls } from './tls.js';
import { users } from './users.js';
import { workers } from './workers.js';

const LOAD = 'load';
/** The parts run in order: first those that share a cluster, then those that need the machine to themselves. */
const SHARED: Readonly<Record<string, (bench: Bench) => Promise<Finding | null>>> = {
  'half-peak': halfPeak,
  'catch-up': catchUp,
};
const ALONE: typeof SHARED = {
  start: startTime,
  idle: idleHosts,
  'many-nodes': manyNodes,
  disk: diskPerFavorite,
  users,
  batch: batchCost,
  catalog: largeCatalog,
  tls,
  serve,
  release,
  'noisy-user': noisyUser,
  backup: backupCost,
  regions,
  'large-node': largeNode,
  cache: cacheClient,
  'cached-lists': cachedLists,
  cassandra: cassandraPeer,
};
/** These parts run only if `--only` names them. */
const ON_REQUEST: typeof SHARED = { soak, workers };

// This file is dist/apps/bench/run.js.
const programs = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const root = path.dirname(path.dirname(programs));
const log = (line: string): void => console.log(line);

/** The file system type that statfs reports for tmpfs. */
const TMPFS = 0x01021994;
/** Returns an error message if the temporary directory is in memory, where syncs cost nothing. */
const whyNoSyncs = (): string | null =>
  statfsSync(tmpdir()).type === TMPFS
    ? `${tmpdir()} is in memory, where syncs cost nothing; set TMPDIR to a directory on a disk`
    : null;

/** Parses the command line. Prints the usage and exits with code 2 if it is invalid. */
function optionsOrExit(): BenchOptions {
  const parts = [LOAD, ...Object.keys(SHARED), ...Object.keys(ALONE), ...Object.keys(ON_REQUEST)];
  const usage = `Usage: npm run bench -- [--only ${parts.join(',')}] [--write] [--json FILE] [--small]\n  ${SIZE_OPTIONS.join(' N  ')} N`;
  answerHelp(usage);
  try {
    const options = benchOptions(process.argv.slice(2));
    const unknown = options.only?.find((name) => !parts.includes(name));
    if (unknown !== undefined) throw new Error(`unknown part: ${unknown}`);
    return options;
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`);
    process.exit(2);
  }
}

async function main(): Promise<void> {
  const { size, isSmall, only, write, json, givenOptions } = optionsOrExit();
  // A small run only checks that the benchmark works, so it may use tmpfs.
  const obstacle = whyNoCounters() ?? (isSmall ? null : whyNoSyncs());
  if (obstacle !== null) {
    console.error(`the benchmark cannot run here: ${obstacle}`);
    process.exitCode = 1;
    return;
  }
  const isWanted = (name: string): boolean => only === null || only.includes(name);
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-bench-'));
  const bench = new Bench(size, root, programs, directory, log);
  const beganMs = performance.now();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  try {
    let loads: SideBySide = { rows: [], skipped: [], memoryMiB: {} };
    const findings: BenchReport['findings'][number][] = [];
    const failed: string[] = [];
    /** Runs a part. A failure does not prevent the other parts from running. */
    const attempt = async (name: string, part: () => Promise<void>): Promise<void> => {
      if (!isWanted(name)) return;
      try {
        await part();
      } catch (error) {
        failed.push(`${name}: ${(error as Error).message}`);
        log(`failed: ${failed.at(-1)}`);
      }
    };
    const run = async (parts: typeof SHARED): Promise<void> => {
      for (const [name, part] of Object.entries(parts)) {
        await attempt(name, async () => {
          const startMs = performance.now();
          const finding = await part(bench);
          if (finding !== null) findings.push({ ...finding, tookSeconds: Math.round((performance.now() - startMs) / 1_000) });
        });
      }
    };
    await attempt(LOAD, async () => void (loads = await sideBySide(bench)));
    await run(SHARED);
    await bench.release();
    await run(ALONE);
    if (only !== null) await run(ON_REQUEST);
    const report: BenchReport = {
      date: new Date().toISOString().slice(0, 10),
      commit: commit(),
      command: `npm run bench${givenOptions === '' ? '' : ` -- ${givenOptions}`}`,
      node: process.version,
      cpus: availableParallelism(),
      inFlight: size.inFlight,
      secondsPerRound: size.seconds,
      ...loads,
      skipped: [...loads.skipped, ...failed],
      goals: [...(isWanted(LOAD) ? ratiosOf(loads.rows, RATIOS) : []), ...findings.flatMap(({ goals }) => goals)],
      findings,
    };
    const minutes = ((performance.now() - beganMs) / 60_000).toFixed(0);
    log(`\n${textOf(report)}\n\ntook ${minutes} minutes`);
    if (json !== null) writeFileSync(json, jsonOf(report));
    failed.push(...meaningless(report.rows));
    if (failed.length > 0) {
      log(['failed:', ...failed].join('\n  '));
      process.exitCode = 1;
    }
    if (write && failed.length > 0) log('the results were not written, because a part failed');
    else if (write) writeDocs(report, only === null);
  } finally {
    await bench.release();
  }
}

function textOf(report: BenchReport): string {
  const loads = report.rows.length > 0 ? [`### CPU per request\n${tableOf(report)}`] : [];
  return [`### Goals\n${goalTable(report.goals)}`, ...loads, ...report.findings.map(findingText)].join('\n\n');
}

function writeDocs(report: BenchReport, isComplete: boolean): void {
  const file = path.join(root, 'docs', 'reference', 'benchmarks.md');
  const results = { machine: `Measured on ${report.cpus} cores with Node ${report.node}.`, sections: summariesOf(report) };
  const page = readFileSync(file, 'utf8');
  writeFileSync(file, isComplete ? withAllResults(page, results, report.skipped) : withSomeResults(page, results));
}

const jsonOf = (report: BenchReport): string => `${JSON.stringify(report, null, 2)}\n`;

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], {
      cwd: root,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return 'unknown';
  }
}

await main();
