/**
 * Measures throughput as hosts are added, beside as many Nest processes over one PostgreSQL primary. A small machine cannot give each
 * server a core, so each gets the same small CPU quota instead. The benchmarks page says what this method leaves out.
 */
import { Agent } from 'node:http';
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { lacks } from '../test/support/capability.js';
import { failuresText, type LoadResult, runClosedLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { postgresVersion, whyNoPostgres } from './comparison/postgres-group.js';
import { type FilledServer, startFilledHosts, startPostgres } from './comparison/systems.js';
import { LIST_LENGTH, Workload } from './comparison/workload.js';
import { lacksControlGroups, MACHINE_SHARE, withCpuQuota } from './control-group.js';
import { mean, untilQuiet } from './duet/lockstep.js';
import { type Pair, pairedRounds } from './paired-rounds.js';
import { type Finding, prose } from './report.js';
import { cpuByRole, eachOf, machineUse, type PidsByRole, sumOfCpu, withDescendants } from './system-counters.js';
import { stretchedTimeoutSeconds, stretchRequestTimeout } from './throttled-hosts.js';

/** One for each zone. */
const HOSTS_PER_STEP = 3;
/** Each system counts with its better result, because too few requests leave a server idle, and too many make backends contend. */
const IN_FLIGHT_PER_HOST = [2, 6] as const;
/** After a checkpoint, PostgreSQL would log whole pages during some of the steps. */
const NO_CHECKPOINTS = 'checkpoint_timeout = 1d';

interface System {
  readonly server: FilledServer;
  readonly workload: Workload;
}

interface Round {
  /** Successful requests only. */
  readonly perSecond: number;
  /** By role, the mean share of a core that a server used. */
  readonly cores: Readonly<Record<string, number>>;
  readonly machine: number;
  readonly slowestMs: number;
  readonly failures: readonly string[];
}

/** Summarizes one system's rounds with the same load. */
interface Trial extends Round {
  readonly inFlight: number;
}

interface Step {
  readonly count: number;
  readonly trials: Pair<Trial[]>;
  readonly restingCores: number;
}

export async function scaling(bench: Bench): Promise<Finding | null> {
  if (lacks('postgres', whyNoPostgres()) || lacksControlGroups()) return null;
  const { scaledHosts, scaledUsers } = bench.size;
  const quota = Math.min(1, (MACHINE_SHARE * availableParallelism()) / scaledHosts);
  const workloads = [new Workload(scaledUsers), new Workload(scaledUsers)] as const;
  const servers: FilledServer[] = [];
  const steps: Step[] = [];
  try {
    const hosts = await startFilledHosts(bench, 'scaling', workloads[0]);
    servers.push(hosts);
    await stretchRequestTimeout(hosts, quota);
    const peer = await startPostgres(bench, workloads[1], NO_CHECKPOINTS);
    servers.push(peer);
    const systems = [
      { server: hosts, workload: workloads[0] },
      { server: peer, workload: workloads[1] },
    ] as const;
    for (let count = HOSTS_PER_STEP; count <= scaledHosts; count += HOSTS_PER_STEP) {
      bench.log(`scaling: ${count} hosts`);
      if (count > HOSTS_PER_STEP) for (const server of [hosts, peer]) await server.grow();
      await warmUp(bench, systems);
      const pids = servers.flatMap((server) => Object.values(server.pids()).flat());
      const groups = pids.map((pid) => withDescendants([pid]));
      await withCpuQuota(groups, quota, async () => {
        steps.push({ count, trials: await trialsOf(bench, systems), restingCores: await restingCoresOf(bench, hosts) });
      });
      for (const row of detailsOf(steps.at(-1)!)) bench.log(row.join(' | '));
    }
  } finally {
    for (const server of servers.toReversed()) await server.stop();
  }
  return findingOf(bench, quota, steps);
}

/** Runs without the quota, under which compiling would take many minutes. The newest hosts get most of the requests. */
async function warmUp({ size: { warmSeconds } }: Bench, systems: Pair<System>): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  for (const system of systems) {
    const { urls } = system.server;
    await load(system, urls.slice(-HOSTS_PER_STEP), IN_FLIGHT_PER_HOST[1], (warmSeconds * 2) / 3, agent);
    await load(system, urls, IN_FLIGHT_PER_HOST[1], warmSeconds / 3, agent);
    system.server.keepInMemory?.(true);
  }
  agent.destroy();
  await untilQuiet(() => systems.map(({ server }) => sumOfCpu(withDescendants(Object.values(server.pids()).flat()))));
}

/** Every host has the same number of requests in flight, as behind a load balancer that picks the least busy host. */
function load(
  { workload }: System,
  urls: readonly string[],
  inFlight: number,
  seconds: number,
  agent: Agent,
): Promise<LoadResult[]> {
  const users = { first: 0, count: workload.userCount };
  return Promise.all(urls.map((url) => runClosedLoop({ inFlight, seconds, agent, next: workload.mixed([url], users, users) })));
}

async function trialsOf({ size: { rounds, seconds } }: Bench, systems: Pair<System>): Promise<Pair<Trial[]>> {
  const trials: Pair<Trial[]> = [[], []];
  for (const inFlight of IN_FLIGHT_PER_HOST) {
    const agent = new Agent({ keepAlive: true });
    const results = await pairedRounds(systems, rounds, (system) => roundOf(system, inFlight, seconds, agent));
    agent.destroy();
    for (const [side, all] of results.entries())
      trials[side]!.push({
        inFlight,
        perSecond: mean(all.map(({ perSecond }) => perSecond)),
        cores: eachOf(all[0]!.cores, (_, role) => mean(all.map(({ cores }) => cores[role]!))),
        machine: mean(all.map(({ machine }) => machine)),
        slowestMs: Math.max(...all.map(({ slowestMs }) => slowestMs)),
        failures: all.flatMap(({ failures }) => failures),
      });
  }
  return trials;
}

async function roundOf(system: System, inFlight: number, seconds: number, agent: Agent): Promise<Round> {
  const servers = system.server.pids();
  const pids: PidsByRole = Object.fromEntries(Object.entries(servers).map(([role, own]) => [role, withDescendants(own)]));
  const [before, machineSince, beganMs] = [cpuByRole(pids), machineUse(), performance.now()];
  const results = await load(system, system.server.urls, inFlight, seconds, agent);
  const tookSeconds = (performance.now() - beganMs) / 1_000;
  const failures = results.flatMap((result) => result.failures);
  return {
    perSecond: (results.reduce((sum, { requests }) => sum + requests, 0) - failures.length) / tookSeconds,
    cores: eachOf(cpuByRole(pids), (us, role) => (us - before[role]!) / 1e6 / tookSeconds / servers[role]!.length),
    machine: machineSince(),
    slowestMs: Math.max(...results.map(({ latencies }) => latencies.maxValue)) / 1_000,
    failures,
  };
}

/** Returns the mean share of a core that a host uses without requests, before it becomes idle. Unlike the quota, this cost is not scaled down. */
async function restingCoresOf({ size: { settleSeconds, seconds } }: Bench, hosts: FilledServer): Promise<number> {
  const pids = withDescendants(Object.values(hosts.pids()).flat());
  await delay(1_000 * settleSeconds);
  const [beforeUs, beganMs] = [sumOfCpu(pids), performance.now()];
  await delay(1_000 * seconds);
  return (sumOfCpu(pids) - beforeUs) / 1_000 / (performance.now() - beganMs) / hosts.urls.length;
}

function findingOf({ size: { scaledUsers, rounds, seconds } }: Bench, quota: number, steps: readonly Step[]): Finding {
  const best = steps.map(({ trials }) => trials.map((own) => own.toSorted((a, b) => b.perSecond - a.perSecond)[0]!));
  const row = (what: string, of: (ours: Trial, theirs: Trial) => number): (string | number)[] => [
    what,
    ...best.map(([ours, theirs]) => of(ours!, theirs!)),
  ];
  const used = ({ cores }: Trial, role: string): number => Math.round((100 * cores[role]!) / quota);
  const [busiest] = Object.entries(best.at(-1)![1]!.cores).toSorted(([, a], [, b]) => b - a)[0]!;
  const machine = Math.max(...best.flat().map((trial) => trial.machine));
  const summary = prose`Every server is [limited](#the-limits-for-adding-hosts) to ${100 * quota}% of a core, and
    \`request-timeout\` is ${stretchedTimeoutSeconds(quota)} s. Both systems start with ${scaledUsers} lists of ${LIST_LENGTH}, and take
    turns at the mixed workload for ${rounds} rounds of ${seconds} s. Each has
    ${IN_FLIGHT_PER_HOST.join(' or ')} requests in flight per host, whichever serves more. At the largest size, the bottleneck of Nest over
    PostgreSQL ${postgresVersion()} is its ${busiest}. The machine is at most ${Math.round(100 * machine)}% busy.`;
  return {
    name: 'Adding hosts',
    summary,
    summaryTable: [
      ['Triptych hosts, or Nest processes', ...steps.map(({ count }) => count)],
      row('Triptych, requests per second', (ours) => ours.perSecond),
      row('Nest + PostgreSQL, requests per second', (_, theirs) => theirs.perSecond),
      row('Triptych relative to PostgreSQL', (ours, theirs) => ours.perSecond / theirs.perSecond),
      ['Slowest request to Triptych, ms', ...steps.map(({ trials: [ours] }) => Math.max(...ours.map((one) => one.slowestMs)))],
      row('Quota used by a Triptych host, %', (ours) => used(ours, 'hosts')),
      ['The same between requests, %', ...steps.map(({ restingCores }) => Math.round((100 * restingCores) / quota))],
      row('Quota used by a Nest process, %', (_, theirs) => used(theirs, 'applications')),
      row('Quota used by the primary, %', (_, theirs) => used(theirs, 'primary')),
      row('Quota used by a standby, %', (_, theirs) => used(theirs, 'standbys')),
    ],
    how: summary,
    goals: [{ what: 'share of the machine in use, which must not be the bottleneck', value: machine, atMost: 0.9, unit: '' }],
    failures: steps.flatMap(({ count, trials: [ours] }) =>
      ours.flatMap(({ failures }) => failures).map((failure) => `${failure} with ${count} hosts`),
    ),
    table: [
      ['hosts', 'in flight per host', 'requests per second', '% of a core per server', 'slowest, ms', 'failed'],
      ...steps.flatMap(detailsOf),
    ],
  };
}

const detailsOf = ({ count, trials }: Step): (string | number)[][] =>
  trials.flat().map(({ inFlight, perSecond, cores, slowestMs, failures }) => [
    count,
    inFlight,
    Math.round(perSecond),
    Object.entries(cores)
      .map(([role, share]) => prose`${role} ${100 * share}`)
      .join(', '),
    Math.round(slowestMs),
    failuresText(failures),
  ]);
