/**
 * Compares hosts with one worker and hosts with four. A small machine cannot give each worker a core, so each process gets the same
 * small CPU quota instead.
 */
import { availableParallelism } from 'node:os';
import { SeededRandom } from '@app/time';
import { failuresText, type LoadRequest } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { lacksControlGroups, MACHINE_SHARE, withCpuQuota } from './control-group.js';
import { pairedRounds } from './paired-rounds.js';
import { type Finding, median, prose } from './report.js';
import { startHosts } from './hosts.js';
import { type Measurement, measureLoad } from './measure-load.js';
import { threadCpuMicroseconds, withDescendants } from './system-counters.js';
import type { Server } from './targets.js';
import { stretchedTimeoutSeconds, stretchRequestTimeout } from './throttled-hosts.js';

const WORKERS = 4;
const HOSTS = 3;

export async function workers(bench: Bench): Promise<Finding | null> {
  if (lacksControlGroups()) return null;
  const { seconds, rounds, warmSeconds, inFlight, users } = bench.size;
  const quota = Math.min(1, (MACHINE_SHARE * availableParallelism()) / (HOSTS * WORKERS));
  // More would make the gateways shed load.
  const inFlightPerWorker = Math.ceil(inFlight * quota);
  const servers: Server[] = [];
  try {
    for (const count of [1, WORKERS]) {
      bench.log(`starting hosts with ${count} workers`);
      const hosts = await startHosts(bench, `workers-${count}`, count);
      servers.push(hosts);
      await stretchRequestTimeout(hosts, quota);
    }
    const hostsOf = (server: Server): number[][] => server.pids()['hosts']!.map((pid) => withDescendants([pid]));
    const loadOf = (server: Server, count: number) => ({
      server: { ...server, pids: () => ({ hosts: hostsOf(server).flat() }) },
      next: halfAndHalfOf(server, users),
      count,
    });
    const loads = [loadOf(servers[0]!, 1), loadOf(servers[1]!, WORKERS)] as const;
    // Each process must serve the same number of requests, so that V8 optimizes all of them equally.
    for (const load of loads) await measureLoad(load, inFlight * load.count, warmSeconds * load.count);

    const threadsNow = (): Map<number, number>[] =>
      hostsOf(servers[1]!).map((pids) => new Map(pids.flatMap(threadCpuMicroseconds)));
    const before = threadsNow();
    const processes = servers
      .flatMap(hostsOf)
      .flat()
      .map((pid) => [pid]);
    const [one, many] = await withCpuQuota(processes, quota, () =>
      pairedRounds(loads, rounds, async (load, round) => {
        const measured = await measureLoad(load, inFlightPerWorker * load.count, 2 * seconds);
        bench.log(`round ${round} of ${rounds}: ${load.server.name}: ${measured.requestsPerSecond.toFixed(0)} per second`);
        return measured;
      }),
    );
    const shares = threadsNow().map((threads, host) => {
      const used = [...threads].map(([thread, us]) => us - (before[host]!.get(thread) ?? 0));
      return Math.max(...used) / used.reduce((sum, us) => sum + us, 0);
    });
    const busiest = Math.max(...shares);
    const speedup = median(many.map(({ requestsPerSecond }, round) => requestsPerSecond / one[round]!.requestsPerSecond));
    const slowestMs = Math.max(...[...one, ...many].map((round) => round.slowestMs));
    return {
      name: 'Workers',
      summary: prose`With every process limited to ${100 * quota}% of a core, and a \`request-timeout\` of
        ${stretchedTimeoutSeconds(quota)} s, three hosts with ${WORKERS} workers serve ${speedup} times as many mixed requests as with one.
        The busiest thread does ${100 * busiest}% of its host's work. The slowest request takes ${slowestMs / 1_000} s.`,
      how: `Two clusters of three hosts run in ${rounds} interleaved rounds of ${2 * seconds} s, with ${inFlightPerWorker} requests in flight for each worker of a host.`,
      failures: [...one, ...many].flatMap(({ failures }) => failures),
      goals: [
        {
          what: `share of its host's work that the busiest thread does, with ${WORKERS} workers`,
          value: busiest,
          atMost: 0.35,
          unit: '',
        },
        { what: `throughput with one worker, relative to ${WORKERS}`, value: 1 / speedup, atMost: 0.333, unit: '' },
      ],
      table: [['workers', 'requests per second', 'CPU us per request', 'failed'], rowOf(1, one), rowOf(WORKERS, many)],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

const rowOf = (count: number, rounds: readonly Measurement[]): (string | number)[] => [
  String(count),
  median(rounds.map(({ requestsPerSecond }) => requestsPerSecond)),
  median(rounds.map(({ cpuUsPerRequest }) => cpuUsPerRequest)),
  failuresText(rounds.flatMap(({ failures }) => failures)),
];

/**
 * Returns a mixed workload in which each added film is new to its list. Reuse it for all rounds, because a new one would choose
 * the same users, whose rows are then cached.
 */
export function halfAndHalfOf({ urls }: Pick<Server, 'urls'>, count: number): (index: number) => LoadRequest {
  const random = new SeededRandom(count);
  const added = new Uint32Array(count);
  return (index) => {
    const user = random.below(count);
    const favorites = `${urls[index % urls.length]}/v1/users/user-${user}/favorites`;
    return index % 2 === 0
      ? { method: 'PUT', url: `${favorites}/film-${added[user]!++}` }
      : { method: 'GET', url: `${favorites}?limit=50` };
  };
}
