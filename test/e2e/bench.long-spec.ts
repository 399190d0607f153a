/** Runs the small bench. Every load must run against every server, and the report must contain every figure. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLUSTER_FILE, readClusterFile } from '../../libs/cluster/cluster-admin/cluster-file.js';
import { eventually, isAlive } from '../../libs/local-cluster/src/testing/condition.js';
import type { BenchReport } from '../../bench/report.js';
import { whyNoCounters } from '../../bench/system-counters.js';

/** It takes half a minute on an idle machine. The rest is for busy ones. */
const RUN_MAX_MS = 300_000;
const program = path.resolve(import.meta.dirname, '../../dist/apps/bench/run.js');

/** The parts that run here. `release` and `large-node` have test files of their own. */
const PARTS = 'load,half-peak,catch-up,start,disk,users,batch,tls,noisy-user,backup,cassandra';

const withoutRedis = (skipped: readonly string[]): boolean => skipped.some((line) => line.startsWith('Redis'));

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

  it('measures every load against every server', () => {
    const { rows, skipped, memoryMiB } = report;
    expect(rows.map(({ name }) => name)).toEqual([
      'Fastify hello',
      ...['add, QUORUM', 'list of 20, QUORUM', 'list of 20, SESSION', 'list of 500, QUORUM', 'mixed'].map(
        (load) => `Triptych: ${load}`,
      ),
      ...['three store nodes', 'three store nodes, periodic'].map((name) => `Triptych, ${name}, one gateway: mixed`),
      'Messages and syncs only: mixed',
      ...(withoutRedis(skipped) ? [] : ['always', 'everysec'].map((sync) => `Fastify + Redis, WAIT 1, ${sync}: mixed`)),
    ]);
    for (const { name, rounds } of rows) {
      expect(rounds, name).toHaveLength(1);
      const [{ cpuUsPerRequest, requestsPerSecond, p50Ms, bytesOnWirePerRequest, failures }] = rounds as [
        (typeof rounds)[number],
      ];
      expect({ name, failures }).toEqual({ name, failures: [] });
      for (const figure of [cpuUsPerRequest, requestsPerSecond, p50Ms, bytesOnWirePerRequest])
        expect(figure, name).toBeGreaterThan(0);
    }
    expect(Object.values(memoryMiB['Triptych']!).every((size) => size > 10)).toBe(true);
  });

  it('has a figure for every goal, and marks those that are missed', () => {
    const { goals, findings, skipped } = report;
    expect(findings.map(({ name }) => name)).toEqual([
      'Latency at half of peak',
      'Catching up',
      'Startup',
      'Disk space',
      'Many users',
      'Batches',
      'TLS between processes',
      'A noisy user',
      'Backup and restore',
      'Comparison with Cassandra',
    ]);
    for (const { summary } of findings) expect(summary).not.toMatch(/NaN|undefined/);
    expect(goals).toHaveLength(23);
    for (const { what, value } of goals) {
      // The few refusals of a small run may take less than the hundredth of a second in which CPU time is counted.
      if (what.includes('rejected')) expect(value, what).toBeGreaterThanOrEqual(0);
      else if (!withoutRedis(skipped) || !what.includes('Redis')) expect(value, what).toBeGreaterThan(0);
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
