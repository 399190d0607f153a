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
import { whyNoRedis } from '../../bench/comparison/redis-group.js';
import type { BenchReport } from '../../bench/report.js';
import { whyNoCounters } from '../../bench/system-counters.js';
import { lacks } from '../support/capability.js';

/** It takes two minutes on an idle machine. The rest is for busy ones. */
const RUN_MAX_MS = 900_000;
const program = path.resolve(import.meta.dirname, '../../dist/apps/bench/run.js');

/** The parts that run here. `large-node` has a test file of its own. */
const PARTS = 'postgres,load,catch-up,start,disk,users,batch,noisy-user,backup';
const lacksPeers = lacks('postgres', whyNoPostgres()) || lacks('redis', whyNoRedis());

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

  it.skipIf(lacksPeers)('compares the three systems, and no request fails', () => {
    const { summaryTable, table } = report.findings[0]!;
    const [heads, ...rows] = summaryTable!;
    expect(heads).toEqual(['', 'Triptych', 'Nest + PostgreSQL', 'Nest + Redis', 'Triptych relative to PostgreSQL']);
    expect(rows).toHaveLength(5);
    for (const [what, triptych, postgres, redis, ratio] of rows as [string, number, number, number, number][]) {
      expect(Math.min(triptych, postgres, redis), what).toBeGreaterThan(0);
      // A small run has one round.
      expect(ratio, what).toBeCloseTo(triptych / postgres);
    }
    expect(table.at(-1)).toEqual(['Failed requests', '0', '0', '0']);
  });

  it('has a figure for every goal, and marks those that are missed', () => {
    const { goals, findings, skipped } = report;
    const isCompared = !skipped.includes('postgres');
    expect(findings.map(({ name }) => name)).toEqual([
      ...(isCompared ? ['Comparison with PostgreSQL'] : []),
      'Kinds of request',
      'Catching up',
      'Startup',
      'Disk space',
      'Many users',
      'Batches',
      'A noisy user',
      'Backups',
    ]);
    for (const { summary } of findings) expect(summary).not.toMatch(/NaN|undefined/);
    expect(goals).toHaveLength(isCompared ? 17 : 13);
    for (const { what, value } of goals) {
      // The few refusals of a small run may take less than the hundredth of a second in which CPU time is counted.
      if (what.includes('rejected')) expect(value, what).toBeGreaterThanOrEqual(0);
      else expect(value, what).toBeGreaterThan(0);
    }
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
