/** Compares the CPU per request and the startup time with those of the last release that did not run on Nest. */
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { gatewayNotReadyReason } from '@app/cluster-admin';
import { lacks } from '../test/support/capability.js';
import { buildWholeRelease, whyNoRelease } from '../test/support/former-release.js';
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { interquartileRange, type Pair, pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, meaningless, type Measurement, median, prose } from './report.js';
import { measureLoad } from './side-by-side.js';
import { timedStart } from './start-time.js';
import { add, fillShort, halfAndHalf, list, startTriptych, throughOneGateway, type TriptychServer } from './targets.js';

const RELEASE = '8aafa1c';
/** This benchmark runs this many short rounds for each round of the other benchmarks. */
const TURNS = 8;
const READY_WITHIN_MS = 60_000;
const POLL_MS = 20;

interface Build {
  readonly name: string;
  readonly programs: string;
  /** The program that `npm start` runs, and its first arguments. */
  readonly start: readonly string[];
}

/** One row of the table. `changes` has the ratio or the difference of each round. */
interface Comparison {
  readonly what: string;
  readonly values: Pair<readonly number[]>;
  readonly changes: readonly number[];
}

export async function release(bench: Bench): Promise<Finding | null> {
  const { programs, directory, log, size } = bench;
  if (lacks('release', whyNoRelease(RELEASE))) return null;
  log(`building release ${RELEASE}`);
  const former = await buildWholeRelease(RELEASE, path.join(directory, 'release'));
  const builds: Pair<Build> = [
    { name: RELEASE, programs: former, start: [path.join(former, 'cluster/main.js')] },
    { name: 'this build', programs, start: [path.join(programs, 'cli/main.js'), 'start'] },
  ];
  const { loads, gatewayStarts } = await withClusters(bench, builds, async (servers) => ({
    loads: await mixedLoads(bench, servers),
    gatewayStarts: await pairedRounds(servers, 2 * size.starts, (server) => restartGateway(bench, server)),
  }));
  const clusterStarts = await pairedRounds(builds, size.starts, (build) => startCluster(bench, build));

  const cpu = cpuRatio('CPU us per request', loads, ({ cpuUsPerRequest }) => cpuUsPerRequest);
  const gateway = extraSeconds('start of a gateway, s', gatewayStarts);
  const cluster = extraSeconds('start of a cluster, s', clusterStarts);
  const comparisons = [
    cpu,
    cpuRatio('in the gateway', loads, ({ cpuUsByRole }) => cpuUsByRole['gateways']!),
    cpuRatio('in the store nodes', loads, ({ cpuUsByRole }) => cpuUsByRole['stores']!),
    gateway,
    cluster,
  ];
  return {
    name: 'Comparison with the release before Nest routing',
    summary: prose`With one gateway and ${size.ownZones} store nodes, a mixed request costs ${median(cpu.changes)} times as much
      CPU as in the last release that routed requests without Nest (${cpu.changes.length} rounds). A gateway takes
      ${median(gateway.changes)} s longer to start, and a cluster ${median(cluster.changes)} s longer.`,
    how: [
      `Release ${RELEASE} routed requests without Nest. Both builds use the same Node and the same packages.`,
      `The mixed workload runs through one gateway and ${size.ownZones} store nodes, with ${size.inFlight} requests in flight, ` +
        `in interleaved rounds of ${roundSeconds(bench)} s.`,
      'A gateway is timed from its restart in that cluster until it is ready. A cluster is timed as in `npm start`, ' +
        'but without npm and the build check.',
      'The change is the median over the rounds: a ratio for CPU, and a difference for times.',
      `Failed requests: ${failuresText(loads.flat().flatMap(({ failures }) => failures))}.`,
    ].join('\n'),
    goals: [
      { what: `CPU per mixed request, relative to release ${RELEASE}`, value: median(cpu.changes), atMost: 1.1, unit: '' },
      { what: `extra time to start a gateway, compared with ${RELEASE}`, value: median(gateway.changes), atMost: 1, unit: 's' },
      { what: `extra time to start a cluster, compared with ${RELEASE}`, value: median(cluster.changes), atMost: 1, unit: 's' },
    ],
    table: [
      ['measurement', 'rounds', RELEASE, 'this build', 'change', 'interquartile range'],
      ...comparisons.map(({ what, values, changes }) => [
        what,
        changes.length,
        ...values.map(median),
        median(changes).toFixed(2),
        interquartileRange(changes),
      ]),
    ],
  };
}

function cpuRatio(what: string, loads: Pair<Measurement[]>, usOf: (round: Measurement) => number): Comparison {
  const values: Pair<number[]> = [loads[0].map(usOf), loads[1].map(usOf)];
  return { what, values, changes: ratiosByRound(values) };
}

function extraSeconds(what: string, values: Pair<number[]>): Comparison {
  return { what, values, changes: values[1].map((seconds, round) => seconds - values[0][round]!) };
}

/** Runs `use` with a cluster of each build, which has one store node per zone. */
async function withClusters<T>(
  { directory, log, size }: Bench,
  builds: Pair<Build>,
  use: (servers: Pair<TriptychServer>) => Promise<T>,
): Promise<T> {
  const servers: TriptychServer[] = [];
  try {
    for (const { name, programs } of builds) {
      log(`starting a cluster of ${name}`);
      servers.push(await startTriptych({ programs, directory, name, zones: size.ownZones, nodesPerZone: 1 }));
    }
    return await use([servers[0]!, servers[1]!]);
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

const roundSeconds = ({ size }: Bench): number => size.seconds / 4;

/** @throws Error if so many requests failed that the results would be meaningless */
async function mixedLoads(bench: Bench, servers: Pair<TriptychServer>): Promise<Pair<Measurement[]>> {
  const { users, inFlight, warmSeconds, rounds } = bench.size;
  const loadOf = async (cluster: TriptychServer) => {
    const server = throughOneGateway(cluster);
    return { server, next: halfAndHalf(add(server, users), list(server, users, await fillShort(server, users))) };
  };
  const loads = [await loadOf(servers[0]), await loadOf(servers[1])] as const;
  bench.log('warming up');
  // The warm-up is halved, because only four processes compile their code under this load, instead of nine.
  await pairedRounds(loads, TURNS, (load) => measureLoad(load, inFlight, warmSeconds / 2 / TURNS));
  const results = await pairedRounds(loads, rounds * TURNS, async (load, round) => {
    const measured = await measureLoad(load, inFlight, roundSeconds(bench));
    bench.log(`round ${round} of ${rounds * TURNS}: ${load.server.name}: ${measured.cpuUsPerRequest.toFixed(0)} us`);
    return measured;
  });
  const [problem] = meaningless(servers.map(({ name }, index) => ({ name, rounds: results[index]! })));
  if (problem !== undefined) throw new Error(problem);
  return results;
}

/** Returns the seconds from the start of the gateway's process until it is ready. */
async function restartGateway({ log }: Bench, { name, cluster }: TriptychServer): Promise<number> {
  const gateway = cluster.processes.find(({ role }) => role === 'gateway')!;
  await cluster.stop(gateway.name);
  const beganMs = performance.now();
  await cluster.start(gateway.name);
  const signal = AbortSignal.timeout(READY_WITHIN_MS);
  while ((await gatewayNotReadyReason(gateway, signal)) !== null) await delay(POLL_MS, undefined, { signal });
  const seconds = (performance.now() - beganMs) / 1_000;
  log(`${name}: the gateway is ready after ${seconds.toFixed(2)} s`);
  return seconds;
}

/** Returns the seconds until the cluster is ready. It bypasses `npm start`, which would replace the shared packages. */
async function startCluster({ root, directory, log, size }: Bench, { name, start }: Build): Promise<number> {
  const layout = ['--zones', String(size.ownZones), '--nodes-per-zone', String(size.nodesPerZone)];
  const data = mkdtempSync(path.join(directory, 'start-'));
  const seconds = await timedStart(root, ['--data', data, ...layout], { command: [process.execPath, ...start] });
  log(`${name}: the cluster is ready after ${seconds.toFixed(1)} s`);
  return seconds;
}
