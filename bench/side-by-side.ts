/**
 * Runs the same workloads against Triptych and its alternatives in interleaved rounds. Ratios vary much less between runs than
 * absolute values.
 */
import { lacks } from '../test/support/capability.js';
import type { Bench } from './bench.js';
import { runLoad } from './load.js';
import { whyNoRedis } from './redis-group.js';
import type { BenchRow, Goal, Measurement, SideBySide } from './report.js';
import { anonymousBytes, cpuByRole, eachOf, loopbackBytes } from './system-counters.js';
import {
  add,
  fillLong,
  fillShort,
  halfAndHalf,
  list,
  LONG_LIST,
  longList,
  SHORT_LIST,
  startHello,
  startMessagesAlone,
  startRedisPeer,
  startTriptych,
  throughOneGateway,
  type Load,
  type Server,
  type TriptychOptions,
} from './targets.js';

const SHORT = `Triptych: list of ${SHORT_LIST}`;
const LONG = `Triptych: list of ${LONG_LIST}`;
/** This layout has as many processes as the Redis and the messages-only setups. */
const FEW = 'Triptych, three store nodes, one gateway';
const FEW_PERIODIC = 'Triptych, three store nodes, periodic, one gateway';
export const RATIOS: readonly Goal[] = [
  {
    what: 'CPU per mixed request with one gateway and three store nodes, relative to Fastify hello',
    of: `${FEW}: mixed`,
    to: 'Fastify hello',
    atMost: 9,
  },
  {
    what: 'CPU per mixed request in that layout, relative to messages and syncs only',
    of: `${FEW}: mixed`,
    to: 'Messages and syncs only: mixed',
    atMost: 2.2,
  },
  {
    what: 'CPU per mixed request in that layout, relative to Redis with `always`',
    of: `${FEW}: mixed`,
    to: 'Fastify + Redis, WAIT 1, always: mixed',
    atMost: 0.8,
  },
  {
    what: 'CPU per mixed request in that layout with periodic syncs, relative to Redis with `everysec`',
    of: `${FEW_PERIODIC}: mixed`,
    to: 'Fastify + Redis, WAIT 1, everysec: mixed',
    atMost: 1.1,
  },
  { what: 'CPU per SESSION list, relative to a QUORUM list', of: `${SHORT}, SESSION`, to: `${SHORT}, QUORUM`, atMost: 0.85 },
  {
    what: 'store node CPU per SESSION list, relative to a QUORUM list',
    of: `${SHORT}, SESSION`,
    to: `${SHORT}, QUORUM`,
    role: 'stores',
    atMost: 0.6,
  },
  {
    what: `CPU per list of ${LONG_LIST}, relative to a list of ${SHORT_LIST}`,
    of: `${LONG}, QUORUM`,
    to: `${SHORT}, QUORUM`,
    atMost: 6,
  },
];

/** Servers warm up in turns, because a cluster that is idle for five minutes discards its compiled code. */
const WARM_TURN_SECONDS = 5;

export async function sideBySide(bench: Bench): Promise<SideBySide> {
  const { programs, directory, log, size } = bench;
  const { users } = size;
  const { server: triptych, filled } = await bench.triptych();
  const skipped: string[] = [];
  const loads: Load[] = [];
  const others: Server[] = [];
  const load = (server: Server, what: string, next: Load['next']): void =>
    void loads.push({ name: what === '' ? server.name : `${server.name}: ${what}`, server, next });
  const started = async (what: string, starting: Promise<Server>): Promise<Server> => {
    log(`starting ${what}`);
    others.push(await starting);
    return others.at(-1)!;
  };
  try {
    const hello = await started('a bare Fastify server', startHello(programs));
    load(hello, '', () => ({ method: 'GET', url: `${hello.urls[0]}/` }));
    await fillLong(triptych, users);
    load(triptych, 'add, QUORUM', add(triptych, users));
    load(triptych, `list of ${SHORT_LIST}, QUORUM`, list(triptych, users, filled));
    load(triptych, `list of ${SHORT_LIST}, SESSION`, list(triptych, users, filled, 'SESSION'));
    load(triptych, `list of ${LONG_LIST}, QUORUM`, longList(triptych, users));
    load(triptych, 'mixed', halfAndHalf(add(triptych, users), list(triptych, users, filled)));
    const fewProcesses = (name: string, durability: TriptychOptions['durability']) => async () =>
      started(
        `another cluster: ${name}`,
        startTriptych({ programs, directory, name: `Triptych, ${name}`, nodesPerZone: 1, durability }).then(throughOneGateway),
      );
    const starts = [
      fewProcesses('three store nodes', 'commit'),
      fewProcesses('three store nodes, periodic', 'periodic'),
      async () => started('the messages-and-syncs-only processes', startMessagesAlone(programs, directory, 1, 1)),
    ];
    const whyNot = whyNoRedis();
    if (lacks('redis', whyNot)) skipped.push(`Redis: ${whyNot}`);
    else
      for (const appendFsync of ['always', 'everysec'] as const)
        starts.push(async () =>
          started(`Redis with two replicas, ${appendFsync}`, startRedisPeer(programs, directory, appendFsync)),
        );
    for (const start of starts) {
      const server = await start();
      load(server, 'mixed', halfAndHalf(add(server, users), list(server, users, await fillShort(server, users))));
    }
    const rows = await measure(loads, bench);
    const memoryMiB = [triptych, ...others].map((server) => [
      server.name,
      eachOf(server.pids(), (pids) => Math.round(Math.max(...pids.map(anonymousBytes)) / 2 ** 20)),
    ]);
    return { skipped, rows, memoryMiB: Object.fromEntries(memoryMiB) as SideBySide['memoryMiB'] };
  } finally {
    for (const server of others.reverse()) await server.stop();
  }
}

async function measure(
  loads: readonly Load[],
  { size: { seconds, rounds, warmSeconds, settleSeconds, inFlight }, log }: Bench,
): Promise<BenchRow[]> {
  const turns = Math.ceil(warmSeconds / WARM_TURN_SECONDS);
  for (let turn = 1; turn <= turns; turn++) {
    log(`warming up: ${turn} of ${turns}`);
    // Each server warms up for the same total time, regardless of its number of workloads.
    for (const load of loads)
      await measureLoad(load, inFlight, warmSeconds / turns / loads.filter(({ server }) => server === load.server).length);
  }
  const results = loads.map(({ name }) => ({ name, rounds: [] as Measurement[] })) satisfies BenchRow[];
  for (let round = 0; round < rounds; round++) {
    for (const [index, load] of loads.entries()) {
      await measureLoad(load, inFlight, settleSeconds);
      const measured = await measureLoad(load, inFlight, seconds);
      log(
        `round ${round + 1} of ${rounds}: ${load.name}: ${measured.cpuUsPerRequest.toFixed(0)} us, ${measured.requestsPerSecond.toFixed(0)} requests/s`,
      );
      results[index]!.rounds.push(measured);
    }
  }
  return results;
}

export async function measureLoad(
  { server, next }: Omit<Load, 'name'>,
  inFlight: number,
  forSeconds: number,
): Promise<Measurement> {
  const pids = server.pids();
  const [cpuBefore, bytesBefore] = [cpuByRole(pids), loopbackBytes()];
  const { requests, failures, seconds: took, latencies } = await runLoad({ inFlight, seconds: forSeconds, next });
  const cpuUsByRole = eachOf(cpuByRole(pids), (cpuUs, role) => (cpuUs - cpuBefore[role]!) / requests);
  const ms = (percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
  return {
    cpuUsPerRequest: Object.values(cpuUsByRole).reduce((sum, each) => sum + each, 0),
    cpuUsByRole,
    requestsPerSecond: requests / took,
    p50Ms: ms(50),
    p99Ms: ms(99),
    p999Ms: ms(99.9),
    bytesOnWirePerRequest: (loopbackBytes() - bytesBefore) / requests,
    requests,
    failures,
  };
}
