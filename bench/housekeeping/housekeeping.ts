/** Measures the latency of requests during each kind of background work, beside the calm latency of the same cluster. */
import { setTimeout as delay } from 'node:timers/promises';
import { lacks } from '../../test/support/capability.js';
import { failuresText, p99, runClosedLoop } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { whyNoPostgres } from '../comparison/postgres-group.js';
import { startFilledHosts, startPostgres } from '../comparison/systems.js';
import { LIST_LENGTH, Workload } from '../comparison/workload.js';
import { lacksControlGroups } from '../control-group.js';
import { type Finding, type GoalFigure, prose } from '../report.js';
import { CALM, CHECKPOINT, CHECKPOINT_LENGTHS, COLD_READS_PER_SECOND, KINDS_OF_WORK } from './kinds-of-work.js';
import { measureSweep } from './retention-sweep.js';
import { type Period, SteadyLoad } from './steady-load.js';

const HEADS = ['', 'Requests', 'p50, ms', 'p99, ms', 'Slowest, ms', 'Failed'];

export async function housekeeping(bench: Bench): Promise<Finding> {
  const { against, size } = bench;
  const periods = await measure(bench, bench.programs, 'housekeeping');
  const others = against === null ? [] : await measure(bench, against, 'housekeeping-other');
  const peer = lacks('postgres', whyNoPostgres()) ? [] : await measurePostgres(bench);
  const checkpoint = periods.find(({ name }) => name === CHECKPOINT)!;
  const rows = [...periods, ...peer].map(rowOf);
  const [calm, ...disturbed] = periods as [Period, ...Period[]];
  const summary = prose`Three hosts hold ${size.comparedUsers} lists of ${LIST_LENGTH}, and serve ${size.housekeepingPerSecond} mixed
    requests per second. Each kind of work is measured for at most ${size.housekeepingSeconds} s, and a checkpoint or a backup for
    ${CHECKPOINT_LENGTHS * size.housekeepingSeconds} s. The scrubber runs throughout. During hints and anti-entropy, the requests go to the two hosts that stayed up. The rebuilding
    host has just started, and gets its third of the requests. For cold rows, a host with an empty page cache may read its disk ${COLD_READS_PER_SECOND} times a
    second; other clients use that up, and the measured requests go to cached lists.`;
  return {
    name: 'Background work',
    summary,
    how: summary,
    failures: periods.flatMap(({ failures }) => failures),
    goals: [
      ...disturbed.map((period) => goalOf(period, calm, 'calm', 2)),
      ...peer.map((period) => goalOf(checkpoint, period, 'PostgreSQL', 1)),
    ],
    summaryTable: [HEADS, ...rows],
    table: [HEADS, ...rows, ...others.map((period) => rowOf({ ...period, name: `${period.name}, other build` }))],
  };
}

export async function retentionSweep(bench: Bench): Promise<Finding | null> {
  if (lacksControlGroups()) return null;
  const { calm, sweep, memoryShare, summary } = await measureSweep(bench);
  const table = [HEADS, rowOf(calm), rowOf(sweep)];
  return {
    name: 'Retention sweep',
    summary,
    how: summary,
    failures: [...calm.failures, ...sweep.failures],
    goals: [
      goalOf(sweep, calm, 'calm', 2),
      { what: `${sweep.name}: memory limit, relative to the table`, value: memoryShare, atMost: 1, unit: '' },
    ],
    summaryTable: table,
    table,
  };
}

export async function measure(bench: Bench, programs: string, name: string, kinds = KINDS_OF_WORK): Promise<readonly Period[]> {
  const workload = new Workload(bench.size.comparedUsers);
  const hosts = await startFilledHosts({ programs, directory: bench.directory }, name, workload);
  const load = new SteadyLoad(bench, hosts, workload, (period) =>
    bench.log(`${rowOf(period).join(' | ')} ${period.failures.length > 0 ? failuresText(period.failures) : ''}`),
  );
  try {
    for (const work of kinds) {
      hosts.keepInMemory?.(true);
      await work({ bench, hosts, workload, load });
    }
    return load.periods.toSorted((a, b) => Number(b.name === CALM) - Number(a.name === CALM));
  } finally {
    await hosts.stop();
  }
}

async function measurePostgres(bench: Bench): Promise<readonly Period[]> {
  const { comparedUsers, warmSeconds, housekeepingSeconds } = bench.size;
  const workload = new Workload(comparedUsers);
  const server = await startPostgres(bench, workload);
  try {
    const users = { first: 0, count: comparedUsers };
    await runClosedLoop({ inFlight: 8, seconds: warmSeconds / 2, next: workload.mixed(server.urls, users, users) });
    const load = new SteadyLoad(bench, server, workload, () => {});
    await load.measure('PostgreSQL, calm', delay(1_000 * housekeepingSeconds));
    return load.periods;
  } finally {
    await server.stop();
  }
}

function goalOf(period: Period, base: Period, baseName: string, atMost: number): GoalFigure {
  const value = period.requests === 0 ? null : p99(period) / p99(base);
  return { what: `${period.name}: p99 relative to ${baseName}`, value, atMost, unit: '' };
}

function rowOf({ name, requests, latencies, failures }: Period): (string | number)[] {
  const ms = [50, 99, 100].map((percentile) =>
    requests === 0 ? 'not measured' : latencies.getValueAtPercentile(percentile) / 1_000,
  );
  return [name, requests, ...ms, failures.length];
}
