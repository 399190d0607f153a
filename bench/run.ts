/**
 * `npm run bench` measures what a request costs and how long users wait. Each part is a file of its own, and starts the servers that
 * it needs.
 *
 *     npm run bench -- [--only load,half-peak,catch-up,start,disk,users,tls,noisy-user,backup,cassandra]
 *                      [--small] [--seconds 4] [--rounds 5] [--in-flight 64] [--users 500]
 *                      [--away-seconds 60] [--many-users 1000000] ... [--json file] [--write]
 *
 * Linux only. Every size in bench-size.ts is an option. `--write` puts the figures into docs/PERFORMANCE.md, and with `--only` it replaces
 * the figures of these parts alone. It needs full size, and no failed part; a load fails when more than 1% of its requests do. A missed goal
 * is reported, but is no failure. Without redis-server the comparison with Redis is skipped with a message, and without Java 17 or Maven
 * that with Cassandra; they fail instead if TRIPTYCH_REQUIRE names redis or cassandra.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { answerHelp } from '@app/terminal';
import { backupCost } from './backup-cost.js';
import { Bench } from './bench.js';
import { type BenchOptions, benchOptions, SIZE_OPTIONS } from './bench-size.js';
import { cassandraPeer } from './cassandra-peer.js';
import { catchUp } from './catch-up.js';
import { diskPerFavorite } from './disk-per-favorite.js';
import { halfPeak } from './half-peak.js';
import { noisyUser } from './noisy-user.js';
import { withAllFigures, withSingleFigures } from './performance-page.js';
import {
  findingText,
  goalTable,
  meaningless,
  ratiosOf,
  tableOf,
  type BenchReport,
  type Finding,
  type SideBySide,
} from './report.js';
import { RATIOS, sideBySide } from './side-by-side.js';
import { startTime } from './start-time.js';
import { whyNoCounters } from './system-counters.js';
import { tls } from './tls.js';
import { users } from './users.js';

const LOAD = 'load';
/** The parts in order: first those that share a cluster, then those that need the machine for themselves. */
const SHARED: Readonly<Record<string, (bench: Bench) => Promise<Finding | null>>> = {
  'half-peak': halfPeak,
  'catch-up': catchUp,
};
const ALONE: typeof SHARED = {
  start: startTime,
  disk: diskPerFavorite,
  users,
  tls,
  'noisy-user': noisyUser,
  backup: backupCost,
  cassandra: cassandraPeer,
};

// This file is dist/apps/bench/run.js.
const programs = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const root = path.dirname(path.dirname(programs));
const log = (line: string): void => console.log(line);

/** The file system type that statfs reports for tmpfs. */
const TMPFS = 0x01021994;
/** Why syncs would cost nothing here; null when the directory is on a disk. */
const whyNoSyncs = (): string | null =>
  statfsSync(tmpdir()).type === TMPFS
    ? `${tmpdir()} is in memory, where syncs cost nothing; set TMPDIR to a directory on a disk`
    : null;

/** The options of the command line. Invalid ones print the usage and exit with 2. */
function optionsOrExit(): BenchOptions {
  const parts = [LOAD, ...Object.keys(SHARED), ...Object.keys(ALONE)];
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
  // A small run only checks that the bench works, so its figures do not matter.
  const obstacle = whyNoCounters() ?? (isSmall ? null : whyNoSyncs());
  if (obstacle !== null) {
    console.error(`the bench cannot run here: ${obstacle}`);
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
    /** Runs a part; if it fails, the others still run. */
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
    const text = textOf(report);
    const minutes = ((performance.now() - beganMs) / 60_000).toFixed(0);
    log(`\n${text}\n\ntook ${minutes} minutes`);
    if (json !== null) writeFileSync(json, jsonOf(report));
    failed.push(...meaningless(report.rows));
    if (failed.length > 0) {
      log(['failed:', ...failed].join('\n  '));
      process.exitCode = 1;
    }
    if (write && failed.length > 0) log('docs/ was not changed, because not every part succeeded');
    else if (write && only !== null) writeParts(report);
    else if (write) writeDocs(report, text, minutes);
  } finally {
    await bench.release();
  }
}

function textOf(report: BenchReport): string {
  const loads = report.rows.length > 0 ? [`### CPU per request\n${tableOf(report)}`] : [];
  return [`### Goals\n${goalTable(report.goals)}`, ...loads, ...report.findings.map(findingText)].join('\n\n');
}

function writeDocs(report: BenchReport, text: string, minutes: string): void {
  const { inFlight, rows, secondsPerRound, skipped } = report;
  const where = [
    `${conditionsOf(report)}, in ${minutes} minutes: ${machineOf(report)}.`,
    `Closed loops keep ${inFlight} requests in flight, in ${rows[0]!.rounds.length} rounds of ${secondsPerRound} s.`,
    ...(skipped.length > 0 ? [`Skipped: ${skipped.join('; ')}.`] : []),
  ].join('\n');
  rewritePage((page) => withAllFigures(page, `${where}\n\n${text}`));
}

function writeParts(report: BenchReport): void {
  const { goals, findings } = report;
  const conditions = `${conditionsOf(report)}: ${machineOf(report)}.`;
  rewritePage((page) => withSingleFigures(page, { goals: goalTable(goals), sections: findings.map(findingText), conditions }));
}

const conditionsOf = ({ command, date, commit }: BenchReport): string =>
  `Measured with \`${command}\` on ${date} at commit ${commit}`;
const machineOf = ({ cpus, node }: BenchReport): string => `${cpus} cores, Node ${node}`;

function rewritePage(change: (page: string) => string): void {
  const file = path.join(root, 'docs', 'PERFORMANCE.md');
  writeFileSync(file, change(readFileSync(file, 'utf8')));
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
