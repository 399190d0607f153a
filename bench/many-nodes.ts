/** Starts a local cluster with many store nodes, measures what it costs without load, and kills one of its zones. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { DrillReport } from '../apps/drill/src/report/drill-report.js';
import type { Bench } from './bench.js';
import { type Finding, prose } from './report.js';
import { sumOfCpu } from './system-counters.js';
import { type Server, startTriptych, type TriptychServer } from './targets.js';
import { timedCommand } from './timed-command.js';

const DRILL_PER_SECOND = 20;

/** Returns the CPU usage of all the server's processes once they are idle, in percent of one core. */
async function idlePercent({ size: { quietSeconds } }: Bench, server: Server): Promise<number> {
  const pids = Object.values(server.pids()).flat();
  await delay(quietSeconds * 1_000);
  const [beforeUs, beganMs] = [sumOfCpu(pids), performance.now()];
  await delay(quietSeconds * 1_000);
  return (100 * (sumOfCpu(pids) - beforeUs)) / (1_000 * (performance.now() - beganMs));
}

export async function manyNodes(bench: Bench): Promise<Finding> {
  const { programs, directory, size, log } = bench;
  const [zones, nodesPerZone] = [size.manyZones, size.manyNodesPerZone];
  const nodes = zones * nodesPerZone;
  log(`starting a cluster of ${nodes} store nodes`);
  const beganMs = performance.now();
  const server = await startTriptych({
    programs,
    directory,
    name: 'many nodes',
    zones,
    nodesPerZone,
    tls: 'required',
    more: { TRIPTYCH_FAULTS: 'on' },
  });
  try {
    const seconds = (performance.now() - beganMs) / 1_000;
    const cpuSeconds = sumOfCpu(Object.values(server.pids()).flat()) / 1e6;
    log(`ready after ${seconds.toFixed(0)} s and ${cpuSeconds.toFixed(0)} s of CPU time`);
    const percent = await idlePercent(bench, server);
    log(`idle on ${percent.toFixed(1)}% of a core`);
    const { failures, slowestMs } = await killZone(bench, server);
    return {
      name: 'Many store nodes',
      summary: prose`A new cluster of ${nodes} store nodes and ${zones} gateways is ready after ${seconds} s, and idles on ${percent}% of
        a core. In the zone-kill drill at ${DRILL_PER_SECOND} requests per second, the guarantees hold, and the slowest device operation takes
        ${slowestMs} ms. The machine limits the size of this cluster, because all its processes share the cores.`,
      failures,
      how: `The local cluster has ${zones} zones and uses TLS. Its idle CPU is measured for ${size.quietSeconds} s, after as long without requests.`,
      goals: [
        { what: `time until ${nodes} store nodes are ready`, value: seconds, atMost: 120, unit: 's' },
        { what: `CPU of ${nodes} idle store nodes and their gateways`, value: percent, atMost: 40, unit: '% of a core' },
        {
          what: `slowest device operation when a zone of ${nodes} store nodes is killed`,
          value: slowestMs,
          atMost: 300,
          unit: 'ms',
        },
      ],
      table: [
        ['ready after, s', 'CPU until then, s', 'idle, % of a core'],
        [seconds, cpuSeconds, percent],
      ],
    };
  } finally {
    await server.stop();
  }
}

/**
 * Runs the zone-kill drill. A missed goal for latency is not an error, because the restarted zone competes with the others for CPU.
 * @throws Error if a guarantee was violated, or if the drill did not check the guarantees
 */
async function killZone({ programs, log }: Bench, server: TriptychServer): Promise<{ slowestMs: number; failures: string[] }> {
  const reports = `${server.cluster.dataDirectory}-drills`;
  const file = path.join(reports, 'zone-kill.json');
  // The drill requires every node to coordinate a request, so `--skew=0` spreads the load evenly over the users.
  const options = [`--rate=${DRILL_PER_SECOND}`, '--skew=0', '--users=500', '--list-size=2', `--report=${reports}`];
  const failure = await timedCommand(programs, server, ['drill', 'zone-kill', ...options]).catch((error: Error) => error);
  const report = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as DrillReport) : null;
  if (report?.answers.promises !== 'kept') throw failure;
  if (failure instanceof Error) log(failure.message);
  // Prefer the worst-case bounds, because `figures` excludes the periods in which the drill's load generator stalled.
  const worst = (figure: string): number => report.bounds[figure]?.worst ?? report.figures[figure]!;
  return { slowestMs: worst('device.slowestMs'), failures: Array<string>(worst('device.failed')).fill('a device operation') };
}
