/** Measures what a cluster costs without load: three hosts, and a local cluster with many store nodes. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Bench } from './bench.js';
import { runDrill } from './drills.js';
import { type Finding, prose } from './report.js';
import { startHosts } from './hosts.js';
import { sumOfCpu } from './system-counters.js';
import { type Server, startTriptych } from './targets.js';

const DRILL_PER_SECOND = 20;

/** Returns the CPU usage of all the server's processes once they are idle, in percent of one core. */
async function idlePercent({ size: { quietSeconds } }: Bench, server: Server): Promise<number> {
  const pids = Object.values(server.pids()).flat();
  await delay(quietSeconds * 1_000);
  const [beforeUs, beganMs] = [sumOfCpu(pids), performance.now()];
  await delay(quietSeconds * 1_000);
  return (100 * (sumOfCpu(pids) - beforeUs)) / (1_000 * (performance.now() - beganMs));
}

export async function idleHosts(bench: Bench): Promise<Finding> {
  const server = await startHosts(bench, 'idle');
  let percent: number;
  try {
    percent = (await idlePercent(bench, server)) / server.urls.length;
  } finally {
    await server.stop();
  }
  const { quietSeconds } = bench.size;
  return {
    name: 'Idle hosts',
    summary: prose`An idle host with one worker uses ${percent}% of a core.`,
    how: `Three empty hosts run \`triptych serve\`. Their CPU time is measured for ${quietSeconds} s, after as long without requests.`,
    goals: [{ what: 'CPU of an idle host, per worker', value: percent, atMost: 0.5, unit: '% of a core' }],
    table: [['% of a core per host'], [percent]],
  };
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
    // The drill requires every node to coordinate a request, so `--skew=0` spreads the load evenly over the users.
    const options = [`--rate=${DRILL_PER_SECOND}`, '--skew=0', '--users=500', '--list-size=2'];
    const { failures, slowestMs } = await runDrill(bench, server, 'zone-kill', options);
    return {
      name: 'Many store nodes',
      summary: prose`A new cluster of ${nodes} store nodes and ${zones} gateways is ready after ${seconds} s, and idles on ${percent}% of
        a core. In the zone-kill drill at ${DRILL_PER_SECOND} requests per second, the guarantees hold, and the slowest device operation takes
        ${slowestMs} ms.`,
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
