/** Measures the latency of requests during each kind of background work, beside the calm latency of the same cluster. */
import type { Bench } from '../bench.js';
import { startFilledHosts } from '../comparison/systems.js';
import { LIST_LENGTH, Workload } from '../comparison/workload.js';
import { failuresText } from '../load.js';
import { p99 } from '../open-loop.js';
import { type Finding, prose } from '../report.js';
import { CALM, COLD_READS_PER_SECOND, KINDS_OF_WORK } from './kinds-of-work.js';
import { type Period, SteadyLoad } from './steady-load.js';

export async function housekeeping(bench: Bench): Promise<Finding> {
  const { against, size } = bench;
  const periods = await measure(bench, bench.programs, 'housekeeping');
  const others = against === null ? [] : await measure(bench, against, 'housekeeping-other');
  const [calm, ...disturbed] = periods as [Period, ...Period[]];
  const summary = prose`Three hosts hold ${size.comparedUsers} lists of ${LIST_LENGTH}, and serve ${size.housekeepingPerSecond} mixed
    requests per second. Each kind of work is measured while it runs, for at most ${size.housekeepingSeconds} s. The scrubber cannot
    be triggered, so it has no row. During hints and anti-entropy, the requests go to the two hosts that stayed up. The rebuilding
    host has just started, and gets its third of the requests. For cold rows, a host with an empty page cache may read its disk ${COLD_READS_PER_SECOND} times a
    second; other clients use that up, and the measured requests go to cached lists.`;
  const heads = ['', 'Requests', 'p50, ms', 'p99, ms', 'Slowest, ms', 'Failed'];
  return {
    name: 'Background work',
    summary,
    how: summary,
    failures: periods.flatMap(({ failures }) => failures),
    goals: disturbed.map((period) => ({
      what: `${period.name}: p99 relative to calm`,
      value: period.requests === 0 ? null : p99(period) / p99(calm),
      atMost: 2,
      unit: '',
    })),
    summaryTable: [heads, ...periods.map(rowOf)],
    table: [heads, ...periods.map(rowOf), ...others.map((period) => rowOf({ ...period, name: `${period.name}, other build` }))],
  };
}

async function measure(bench: Bench, programs: string, name: string): Promise<readonly Period[]> {
  const workload = new Workload(bench.size.comparedUsers);
  const hosts = await startFilledHosts({ programs, directory: bench.directory }, name, workload);
  const load = new SteadyLoad(bench, hosts, workload, (period) =>
    bench.log(`${rowOf(period).join(' | ')} ${period.failures.length > 0 ? failuresText(period.failures) : ''}`),
  );
  try {
    for (const work of KINDS_OF_WORK) {
      await hosts.loadIntoMemory?.();
      await work({ bench, hosts, workload, load });
    }
    return load.periods.toSorted((a, b) => Number(b.name === CALM) - Number(a.name === CALM));
  } finally {
    await hosts.stop();
  }
}

function rowOf({ name, requests, latencies, failures }: Period): (string | number)[] {
  const ms = [50, 99, 100].map((percentile) =>
    requests === 0 ? 'not measured' : latencies.getValueAtPercentile(percentile) / 1_000,
  );
  return [name, requests, ...ms, failures.length];
}
