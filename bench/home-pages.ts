/** Requests home pages at a fixed rate: from three healthy hosts, and from two of them while the third is killed. */
import { type OpenLoopResult, runClosedLoop, runOpenLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { startFilledHosts } from './comparison/systems.js';
import { Workload } from './comparison/workload.js';
import { type Finding, prose } from './report.js';

const DEADLINE_MS = 300;
/** The end of a page that has no degraded part. */
const COMPLETE = '"degraded":[]}';

interface Phase extends OpenLoopResult {
  readonly name: string;
  readonly degraded: number;
}

export async function homePages(bench: Bench): Promise<Finding> {
  const { users: count, pagesPerSecond: perSecond, pageSeconds: seconds, warmSeconds } = bench.size;
  const workload = new Workload(count);
  const users = { first: 0, count };
  const hosts = await startFilledHosts(bench, 'home-pages', workload);

  /** @param meanwhile called after a tenth of the pages */
  const measure = async (name: string, urls: readonly string[], meanwhile?: () => void): Promise<Phase> => {
    let degraded = 0;
    const onBody = (body: Buffer): void => {
      if (body.subarray(-COMPLETE.length).toString() !== COMPLETE) degraded++;
    };
    const result = await runOpenLoop({
      perSecond,
      seconds,
      next(index) {
        if (index === Math.floor((perSecond * seconds) / 10)) meanwhile?.();
        return { ...workload.home(urls, users), onBody };
      },
    });
    return { ...result, name, degraded };
  };

  const phases: Phase[] = [];
  try {
    await runClosedLoop({ inFlight: 2, seconds: warmSeconds / 2, next: () => workload.home(hosts.urls, users) });
    phases.push(await measure('Healthy', hosts.urls));
    phases.push(
      await measure('A zone is killed', hosts.urls.slice(1), () => process.kill(hosts.pids()['hosts']![0]!, 'SIGKILL')),
    );
  } finally {
    await hosts.stop();
  }
  const ms = ({ latencies }: Phase, percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
  const table = [
    ['', 'Median, ms', 'p99.9, ms', 'Degraded pages'],
    ...phases.map((phase) => [phase.name, ms(phase, 50), ms(phase, 99.9), phase.degraded]),
  ];
  return {
    name: 'Home pages',
    summary: prose`Three hosts serve ${perSecond} pages of 150 cells per second, for ${seconds} s per case.`,
    summaryTable: table,
    how: prose`${perSecond} pages per second, for ${seconds} s per case. The second case sends them to the two hosts that survive, and includes the kill.`,
    goals: phases.map((phase) => ({
      what: `p99.9 of home pages: ${phase.name.toLowerCase()}`,
      value: ms(phase, 99.9),
      atMost: DEADLINE_MS,
      unit: 'ms',
    })),
    failures: phases.flatMap(({ failures }) => failures),
    table,
  };
}
