/**
 * `npm run bench` measures the cost and latency of requests. Each part has its own file, and starts the servers that it needs.
 * bench/README.md describes the options.
 *
 * A part is skipped if a server that it needs, such as PostgreSQL, is not installed. It fails instead if TRIPTYCH_REQUIRE names the server.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { answerHelp } from '@app/terminal';
import { backupCost } from './backup-cost.js';
import { batchCost } from './batch-cost.js';
import type { Bench } from './bench.js';
import { type BenchOptions, benchOptions, SIZE_OPTIONS } from './bench-size.js';
import { cacheClient } from './cache-client.js';
import { cachedLists } from './cached-lists.js';
import { catchUp } from './catch-up.js';
import { comparison } from './comparison/comparison.js';
import { diskPerFavorite } from './disk-per-favorite.js';
import { drills } from './drills.js';
import { duet } from './duet/duet.js';
import { followers } from './followers.js';
import { homePages } from './home-pages.js';
import { housekeeping } from './housekeeping/housekeeping.js';
import { idleHosts, manyNodes } from './idle.js';
import { largeCatalog } from './large-catalog.js';
import { largeNode } from './large-node/large-node.js';
import { noisyUser } from './noisy-user.js';
import { withAllResults, withSomeResults } from './performance-page.js';
import { rebuildLatency, rebuildTime } from './rebuilds.js';
import { regions } from './regions.js';
import { type BenchReport, brokenClaims, type Finding, findingText, goalTable, summaryText } from './report.js';
import { requestCosts } from './request-costs.js';
import { soak } from './soak/soak.js';
import { startTime } from './start-time.js';
import { whyNoCounters } from './system-counters.js';
import { users } from './users.js';
import { workers } from './workers.js';
import { crossZone } from './zones/cross-zone.js';
import { failover } from './zones/failover.js';

type Parts = Readonly<Record<string, (bench: Bench) => Promise<Finding | null>>>;

const PARTS: Parts = {
  failover,
  'cross-zone': crossZone,
  postgres: comparison,
  load: requestCosts,
  home: homePages,
  housekeeping,
  'catch-up': catchUp,
  drills,
  start: startTime,
  idle: idleHosts,
  'many-nodes': manyNodes,
  disk: diskPerFavorite,
  users,
  batch: batchCost,
  followers,
  catalog: largeCatalog,
  'noisy-user': noisyUser,
  backup: backupCost,
  regions,
  'large-node': largeNode,
  cache: cacheClient,
  'cached-lists': cachedLists,
};
/** These parts run only if `--only` names them. */
const ON_REQUEST: Parts = { duet, 'rebuild-time': rebuildTime, 'rebuild-latency': rebuildLatency, soak, workers };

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
  const parts = Object.keys({ ...PARTS, ...ON_REQUEST });
  const usage = `Usage: npm run bench -- [--only ${parts.join(',')}] [--write] [--json FILE] [--against CLONE] [--small]\n  ${SIZE_OPTIONS.join(' N  ')} N`;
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
  const { size, isSmall, only, write, json, against, givenOptions } = optionsOrExit();
  // A small run only checks that the benchmark works, so it may use tmpfs.
  const reason = whyNoCounters() ?? (isSmall ? null : whyNoSyncs());
  if (reason !== null) {
    console.error(`the benchmark cannot run here: ${reason}`);
    process.exitCode = 1;
    return;
  }
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-bench-'));
  const bench: Bench = { size, root, programs, against: against && path.resolve(against, 'dist/apps'), directory, log };
  const beganMs = performance.now();
  // Every child process has an exit listener that stops it.
  process.setMaxListeners(0);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const findings: BenchReport['findings'][number][] = [];
  const [skipped, failed]: [string[], string[]] = [[], []];
  const parts =
    only === null ? Object.entries(PARTS) : Object.entries({ ...PARTS, ...ON_REQUEST }).filter(([name]) => only.includes(name));
  for (const [name, part] of parts) {
    const startMs = performance.now();
    // A failure does not prevent the other parts from running.
    try {
      const finding = await part(bench);
      if (finding === null) skipped.push(name);
      else findings.push({ ...finding, tookSeconds: Math.round((performance.now() - startMs) / 1_000) });
    } catch (error) {
      failed.push(`${name}: ${(error as Error).message}`);
      log(`failed: ${failed.at(-1)}`);
    }
  }
  const report: BenchReport = {
    date: new Date().toISOString().slice(0, 10),
    commit: commit(),
    command: `npm run bench${givenOptions === '' ? '' : ` -- ${givenOptions}`}`,
    node: process.version,
    cpus: availableParallelism(),
    skipped: [...skipped, ...failed],
    goals: findings.flatMap(({ goals }) => goals),
    findings,
  };
  const minutes = ((performance.now() - beganMs) / 60_000).toFixed(0);
  log(['', `### Goals\n${goalTable(report.goals)}`, ...findings.map(findingText), `took ${minutes} minutes`].join('\n\n'));
  if (json !== null) writeFileSync(json, jsonOf(report));
  if (failed.length > 0) {
    log(['failed:', ...failed].join('\n  '));
    process.exitCode = 1;
  }
  const broken = brokenClaims(findings);
  if (broken.length > 0) log(['failed requests:', ...broken].join('\n  '));
  // A small run may share its machine with other tests. claims.load-spec.ts checks its failures on an idle one.
  if (broken.length > 0 && !isSmall) process.exitCode = 1;
  if (write && failed.length > 0) log('the results were not written, because a part failed');
  else if (write) writeDocs(report, only === null);
}

function writeDocs(report: BenchReport, isComplete: boolean): void {
  const file = path.join(root, 'docs', 'reference', 'benchmarks.md');
  const results = {
    machine: `Measured on ${report.cpus} cores with Node ${report.node}.`,
    sections: report.findings.map(summaryText),
  };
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
