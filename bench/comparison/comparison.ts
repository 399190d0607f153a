/**
 * Compares three Triptych hosts with what a Nest team would otherwise run: three Nest processes backed by PostgreSQL or Redis. The systems
 * take turns, and each ratio is the median over the rounds, so drift in the machine's speed cancels out.
 */
import { lacks } from '../../test/support/capability.js';
import { failuresText, type LoadOptions } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { measureAtRate, measureLoad, requireFewFailures } from '../measure-load.js';
import { interquartileRange } from '../paired-rounds.js';
import { type Finding, type Measurement, median, prose } from '../report.js';
import { postgresVersion, whyNoPostgres } from './postgres-group.js';
import { whyNoRedis } from './redis-group.js';
import { type FilledServer, startFilledHosts, startPostgres, startRedis } from './systems.js';
import { Workload } from './workload.js';

/** Systems warm up in turns, because a process that is idle for five minutes discards its compiled code. */
const WARM_TURN_SECONDS = 10;
/** A p99 needs thousands of requests, so a round at the fixed rate is longer by this factor. */
const LONGER = 2;

interface System {
  readonly server: FilledServer;
  readonly few: LoadOptions['next'];
  readonly many: LoadOptions['next'];
  readonly rounds: Readonly<Record<'few' | 'many' | 'steady', Measurement>>[];
}

interface Figure {
  readonly what: string;
  readonly of: (round: System['rounds'][number]) => number;
  /** The goal for Triptych, relative to PostgreSQL. */
  readonly atMost?: number;
}

export async function comparison(bench: Bench): Promise<Finding | null> {
  if (lacks('postgres', whyNoPostgres())) return null;
  const { directory, against, log, size } = bench;
  const { users, comparedUsers } = size;
  const starts: ((workload: Workload) => Promise<FilledServer>)[] = [
    (workload) => startFilledHosts(bench, 'Triptych', workload),
    (workload) => startPostgres(bench, workload),
  ];
  if (!lacks('redis', whyNoRedis())) starts.push((workload) => startRedis(bench, workload));
  if (against !== null) starts.push((workload) => startFilledHosts({ programs: against, directory }, 'Other build', workload));
  const systems: System[] = [];
  try {
    for (const start of starts) {
      const workload = new Workload(2 * users + comparedUsers);
      const server = await start(workload);
      log(`${server.name} holds ${workload.userCount} lists`);
      // With few users, the lists that receive adds grow long, so reads go to a separate set of users.
      const [writers, readers] = [0, users].map((first) => ({ first, count: users }));
      const many = { first: 2 * users, count: comparedUsers };
      const { urls } = server;
      systems.push({ server, few: workload.mixed(urls, writers!, readers!), many: workload.mixed(urls, many, many), rounds: [] });
    }
    await measure(bench, systems);
  } finally {
    for (const { server } of systems.toReversed()) await server.stop();
  }
  return findingOf(bench, systems);
}

async function measure({ size, log }: Bench, systems: readonly System[]): Promise<void> {
  const { seconds, rounds, warmSeconds, settleSeconds, inFlight, comparedPerSecond } = size;
  const turns = Math.ceil(warmSeconds / WARM_TURN_SECONDS);
  for (let turn = 1; turn <= turns; turn++) {
    log(`warming up: ${turn} of ${turns}`);
    for (const { server, few, many } of systems) {
      server.keepInMemory?.(true);
      for (const next of [few, many]) await measureLoad({ server, next }, inFlight, warmSeconds / turns / 2);
    }
  }
  for (let round = 1; round <= rounds; round++) {
    for (const { server, few, many, rounds: results } of round % 2 === 1 ? systems : systems.toReversed()) {
      server.keepInMemory?.(true);
      // The fixed rate comes first, so that it does not pay for the background work that follows saturation.
      await measureAtRate({ server, next: many }, comparedPerSecond, settleSeconds);
      const result = {
        steady: await measureAtRate({ server, next: many }, comparedPerSecond, LONGER * seconds),
        many: await measureLoad({ server, next: many }, inFlight, seconds),
        few: await measureLoad({ server, next: few }, inFlight, seconds),
      };
      results.push(result);
      const costs = Object.entries(result).map(([name, { cpuUsPerRequest }]) => `${name} ${cpuUsPerRequest.toFixed(0)} us`);
      log(`round ${round} of ${rounds}: ${server.name}: ${costs.join(', ')}, p99 ${result.steady.p99Ms.toFixed(1)} ms`);
    }
  }
  for (const system of systems) requireFewFailures(system.server.name, allOf(system));
}

const allOf = ({ rounds }: System): Measurement[] => rounds.flatMap((round) => Object.values(round));

function findingOf({ size }: Bench, systems: readonly System[]): Finding {
  const { users, comparedUsers, comparedPerSecond: rate, rounds, seconds, inFlight } = size;
  const figures: Figure[] = [
    { what: prose`CPU per request, saturated, ${users} users, µs`, of: ({ few }) => few.cpuUsPerRequest, atMost: 1 },
    { what: prose`CPU per request, saturated, ${comparedUsers} users, µs`, of: ({ many }) => many.cpuUsPerRequest, atMost: 1 },
    { what: prose`Requests per second, saturated, ${comparedUsers} users`, of: ({ many }) => many.requestsPerSecond },
    { what: prose`CPU per request at ${rate} per second, µs`, of: ({ steady }) => steady.cpuUsPerRequest, atMost: 1.25 },
    { what: prose`Median latency at ${rate} per second, ms`, of: ({ steady }) => steady.p50Ms },
    { what: prose`p99 at ${rate} per second, ms`, of: ({ steady }) => steady.p99Ms, atMost: 1 },
  ];
  const postgres = systems[1]!;
  const ratiosOf = ({ of }: Figure, system: System = systems[0]!): number[] =>
    system.rounds.map((round, at) => of(round) / of(postgres.rounds[at]!));
  const names = systems.map(({ server }) => server.name);
  return {
    name: 'Comparison with PostgreSQL',
    summary: prose`Three \`triptych serve\` hosts run against three Nest processes over a PostgreSQL ${postgresVersion()} primary with two
      standbys${names.includes('Nest + Redis') ? ', or over three Redis servers' : ''}. The fixed rate is spread over ${comparedUsers} users. The ratios are medians of ${rounds} rounds.`,
    summaryTable: [
      ['', ...names, 'Triptych relative to PostgreSQL'],
      // The page takes the cost with few users from `load`, which measures it together with its two halves.
      ...figures
        .slice(1)
        .map((figure) => [
          figure.what,
          ...systems.map((system) => median(system.rounds.map(figure.of))),
          median(ratiosOf(figure)),
        ]),
    ],
    how: [
      `The mixed workload runs in ${rounds} interleaved rounds: ${LONGER * seconds} s at ${rate} requests per second, and ${seconds} s with`,
      `${inFlight} requests in flight for each number of users. A cell shows the median, the median ratio to PostgreSQL, and its interquartile range.`,
    ].join('\n'),
    goals: figures.flatMap((figure) =>
      figure.atMost === undefined
        ? []
        : {
            what: `${figure.what}, relative to PostgreSQL`,
            value: median(ratiosOf(figure)),
            atMost: figure.atMost,
            unit: '' as const,
          },
    ),
    table: [
      ['', ...names],
      ...figures.map((figure) => [
        figure.what,
        ...systems.map((system) => {
          const ratios = ratiosOf(figure, system);
          return prose`${median(system.rounds.map(figure.of))}; ${median(ratios).toFixed(2)} (${interquartileRange(ratios)})`;
        }),
      ]),
      ['Failed requests', ...systems.map((system) => failuresText(allOf(system).flatMap(({ failures }) => failures)))],
    ],
  };
}
