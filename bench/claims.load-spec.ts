/** Checks every part that claims to have no failed request: in a small run of the current build, and in the published full-size run. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import { SECTIONS, sectionsOf } from './performance-page.js';
import { type BenchReport, brokenClaimsOnPage, type Finding } from './report.js';
import { whyNoCounters } from './system-counters.js';

const program = path.resolve(import.meta.dirname, '../dist/apps/bench/run.js');

/** Runs a part, and checks that it counts its failed requests. */
async function smallRun(part: string, { skip }: TestContext, ...options: string[]): Promise<Finding> {
  skip(whyNoCounters() !== null || (part === 'soak' && process.getuid?.() !== 0), 'it needs Linux, and the soak needs root');
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-claims-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const json = path.join(directory, 'report.json');
  await promisify(execFile)(process.execPath, [program, '--small', '--only', part, '--json', json, ...options]);
  const { findings, skipped } = JSON.parse(readFileSync(json, 'utf8')) as BenchReport;
  skip(skipped.includes(part), 'a prerequisite is missing');
  expect(findings[0]).toHaveProperty('failures');
  return findings[0]!;
}

it.for(['home', 'housekeeping', 'retention-sweep', 'duet', 'many-nodes', 'followers', 'owners', 'regions', 'large-node', 'soak'])(
  'no request fails in the part %s',
  async (part, context) => expect((await smallRun(part, context)).failures).toEqual([]),
);

it('no add fails when a zone is lost, whereas PostgreSQL waits for the lease of its primary', async (context) => {
  const { failures, table } = await smallRun('failover', context);
  const runs = table.slice(1);
  expect(failures).toEqual([]);
  expect(runs).toHaveLength(9);
  for (const [zone, fault, adds, slowestMs, failed] of runs as [string, string, number, number, number][]) {
    expect(adds, `${zone} ${fault}`).toBeGreaterThan(30);
    // A fault that had no effect would flatter the results.
    if (fault === 'frozen') expect(slowestMs, `${zone} ${fault}`).toBeGreaterThan(450);
    if (zone.includes('primary')) expect(failed, `${zone} ${fault}`).toBeGreaterThan(0);
  }
});

it('no request fails between distant zones, and every add crosses them', async (context) => {
  // In shorter rounds, one burst of background traffic can outweigh the adds.
  const { failures, table: rows } = await smallRun('cross-zone', context, '--seconds=2');
  expect(failures).toEqual([]);
  const lowest = (what: string): number => Math.min(...(rows.find(([name]) => name === what)!.slice(1) as number[]));
  expect(lowest('Median latency of an add, ms')).toBeGreaterThan(1.5);
  expect(lowest('Bytes between zones per add')).toBeGreaterThan(100);
});

it('no request fails as hosts are added, and the primary with all its backends stays within one quota', async (context) => {
  const { failures, summaryTable } = await smallRun(
    'scaling',
    context,
    '--seconds=4',
    '--warm-seconds=15',
    '--scaled-users=5000',
  );
  const row = (what: string): number[] => summaryTable!.find(([name]) => name === what)!.slice(1) as number[];
  expect(failures).toEqual([]);
  expect(row('Triptych hosts, or Nest processes')).toEqual([3, 6]);
  for (const percent of [...row('Quota used by a Triptych host, %'), ...row('Quota used by the primary, %')]) {
    expect(percent).toBeGreaterThan(30);
    // The CPU time of each backend is counted in hundredths of a second.
    expect(percent).toBeLessThan(120);
  }
});

it('the published results are complete, and have no failed request', () => {
  const page = readFileSync(new URL('../docs/reference/benchmarks.md', import.meta.url), 'utf8');
  expect([...sectionsOf(page).keys()]).toEqual(Object.values(SECTIONS));
  expect(brokenClaimsOnPage(page), 'fix the cause, and run `npm run bench -- --write --only PART`').toEqual([]);
});
