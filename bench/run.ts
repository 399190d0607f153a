/**
 * `npm run bench` measures the cost and latency of requests. Each part has its own file, and starts the servers that it needs.
 * bench/README.md describes the options.
 *
 * A part is skipped if a server that it needs, such as PostgreSQL, is not installed. It fails instead if TRIPTYCH_REQUIRE names the server.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { answerHelp } from '@app/terminal';
import { agedRows } from './aged-rows.js';
import type { Bench } from './bench.js';
import { type BenchOptions, benchOptions, SIZE_OPTIONS } from './bench-size.js';
import { cachedLists } from './cached-lists.js';
import { conditionalWrites } from './conditional-writes.js';
import { diskPerFavorite } from './disk-per-favorite.js';
import { duet } from './duet/duet.js';
import { followers } from './followers.js';
import { homePages } from './home-pages.js';
import { housekeeping, retentionSweep } from './housekeeping/housekeeping.js';
import { largeCatalog } from './large-catalog.js';
import { largeNode } from './large-node/large-node.js';
import { manyNodes } from './many-nodes.js';
import { owners } from './owners.js';
import { publish, SECTIONS } from './performance-page.js';
import { rebuildLatency, rebuildTime } from './rebuilds.js';
import { regions } from './regions.js';
import { type BenchReport, brokenClaims, type Finding, findingText, goalTable, summaryText } from './report.js';
import { scaling } from './scaling.js';
import { soak } from './soak/soak.js';
import { startTime } from './start-time.js';
import { whyNoCounters } from './system-counters.js';
import { workers } from './workers.js';
import { crossZone } from './zones/cross-zone.js';
import { failover } from './zones/failover.js';

type Part = (bench: Bench) => Promise<Finding | null>;

const PUBLISHED: Readonly<Record<keyof typeof SECTIONS, Part>> = {
  failover,
  'cross-zone': crossZone,
  duet,
  scaling,
  workers,
  home: homePages,
  'conditional-writes': conditionalWrites,
  housekeeping,
  'retention-sweep': retentionSweep,
  'large-node': largeNode,
  disk: diskPerFavorite,
  aged: agedRows,
  'many-nodes': manyNodes,
  regions,
  followers,
  owners,
  catalog: largeCatalog,
  'cached-lists': cachedLists,
  soak,
};
const PARTS: Readonly<Record<string, Part>> = {
  ...PUBLISHED,
  'rebuild-time': rebuildTime,
  'rebuild-latency': rebuildLatency,
  start: startTime,
};
const DEFAULT_PARTS = Object.keys(PUBLISHED).filter((name) => name !== 'soak');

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
  const parts = Object.keys(PARTS);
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
  const names = [...new Set(only ?? DEFAULT_PARTS)];
  const unfinished = new Set(names);
  process.once('exit', () => {
    if (write && unfinished.size > 0) log(`to finish, run: npm run bench -- --write --only ${[...unfinished].join(',')}`);
  });
  const machine = `Measured on ${availableParallelism()} cores (${cpus()[0]?.model.trim()}) with Node ${process.version}.`;
  for (const name of names) {
    const startMs = performance.now();
    // A failure does not prevent the other parts from running.
    try {
      const finding = await PARTS[name]!(bench);
      if (finding === null) {
        skipped.push(name);
        continue;
      }
      findings.push({ ...finding, tookSeconds: Math.round((performance.now() - startMs) / 1_000) });
      // Failed requests are published too.
      if (write && name in SECTIONS) publish(root, { text: summaryText(finding), machine });
      const [broken] = brokenClaims([finding]);
      if (broken === undefined) unfinished.delete(name);
      log(`${name} took ${findings.at(-1)!.tookSeconds} s${broken === undefined ? '' : `; failed requests in ${broken}`}`);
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
