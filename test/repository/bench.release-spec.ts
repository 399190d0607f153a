/** Runs the small bench. Every load must run against every server, and the report must contain every figure. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLUSTER_FILE, readClusterFile } from '../../libs/cluster/cluster-admin/cluster-file.js';
import { eventually, isAlive } from '../../libs/local-cluster/src/testing/condition.js';
import { whyNoPostgres } from '../../bench/comparison/postgres-group.js';
import type { BenchReport } from '../../bench/report.js';
import { whyNoCounters } from '../../bench/system-counters.js';
import { lacks } from '../support/capability.js';

/** It takes two minutes on an idle machine. The rest is for busy ones. */
const RUN_MAX_MS = 900_000;
const program = path.resolve(import.meta.dirname, '../../dist/apps/bench/run.js');

/** The parts that run here. `large-node` has a test file of its own. */
const PARTS = 'duet,start,disk,catalog';
const lacksPeers = lacks('postgres', whyNoPostgres());

/** The process id of the supervisor whose cluster directory is somewhere below this directory. */
function supervisorBelow(directory: string): number | undefined {
  const file = readdirSync(directory, { recursive: true, encoding: 'utf8' }).find((name) => path.basename(name) === CLUSTER_FILE);
  return file === undefined ? undefined : readClusterFile(path.join(directory, path.dirname(file)))?.supervisor?.pid;
}

const missing = whyNoCounters();
if (missing !== null) console.log(`skipped: the bench: ${missing}`);

describe.skipIf(missing !== null)('the bench', () => {
  let directory: string;
  let said: string;
  let report: BenchReport;
  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-bench-spec-'));
    const json = path.join(directory, 'report.json');
    const args = ['--enable-source-maps', program, '--small', '--only', PARTS, '--json', json];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: RUN_MAX_MS });
    said = stdout;
    report = JSON.parse(readFileSync(json, 'utf8')) as BenchReport;
  }, RUN_MAX_MS + 10_000);
  afterAll(() => rmSync(directory, { recursive: true }));

  it.skipIf(lacksPeers)('compares every kind of request with PostgreSQL, and no request fails', () => {
    const { summaryTable, table } = report.findings[0]!;
    const [heads, ...rows] = summaryTable!;
    expect(heads).toEqual(['', 'CPU, µs', 'Relative to Nest + PostgreSQL']);
    expect(rows).toHaveLength(7);
    for (const [what, us, ratio] of rows as [string, number, string][]) {
      expect(us, what).toBeGreaterThan(0);
      expect(ratio, what).toMatch(/^[\d.]+ ± [\d.]+$/);
    }
    expect(table.at(-1)).toEqual(['Failed requests', '0', '0']);
  });

  it('has a figure for every goal, and marks those that are missed', () => {
    const { goals, findings } = report;
    expect(findings.map(({ name }) => name)).toEqual([
      ...(lacksPeers ? [] : ['Cost in lockstep']),
      'Startup',
      'Disk space',
      'A large catalog',
    ]);
    for (const { summary } of findings) expect(summary).not.toMatch(/NaN|undefined/);
    expect(goals).toHaveLength(9);
    for (const { what, value } of goals) expect(value, what).toBeGreaterThan(0);
    for (const { what, atMost, value } of goals.filter(({ unit }) => unit === '')) {
      const measured = value === null ? 'not measured' : `${value.toFixed(2)}${value <= atMost ? '' : ', **missed**'}`;
      expect(said).toContain(`| ${what} | at most ${atMost} | ${measured} |`);
    }
  });

  it('stops the cluster that it started when it receives SIGTERM', async () => {
    const bench = spawn(process.execPath, [program, '--small', '--only', 'start'], {
      env: { ...process.env, TMPDIR: directory },
      stdio: 'ignore',
    });
    const supervisor = await eventually('npm start has begun a cluster', () => supervisorBelow(directory), 60_000);
    bench.kill('SIGTERM');
    expect(await eventually('its supervisor is gone', () => !isAlive(supervisor), 30_000)).toBe(true);
  });
});
