/** Measures the latency of requests when the zones are apart, and the traffic between the zones, for which clouds charge. */
import { setTimeout as delay } from 'node:timers/promises';
import { lacks } from '../../test/support/capability.js';
import { whyNoDelays } from '../../test/support/hosts/host-network.js';
import {
  failuresText,
  type LoadOptions,
  type OpenLoopResult,
  runClosedLoop,
  runOpenLoop,
} from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { Workload } from '../comparison/workload.js';
import { type Finding, median, prose } from '../report.js';
import { machineUse } from '../system-counters.js';
import { lacksZones, PATRONI } from './patroni-system.js';
import { type System, withDeployment } from './region.js';
import { TRIPTYCH } from './triptych-system.js';
import type { Zone } from './zone.js';

const ROUND_TRIP_MS = 1;
const WARM_IN_FLIGHT = 16;
/** With more pages at once, some would be degraded and could open a circuit. */
const WARM_PAGES_IN_FLIGHT = 3;
/** The delayed cables cost CPU time, so a higher rate would measure the wait for a core instead of the network. */
const LATENCY_PER_SECOND = 40;
const TRAFFIC_ROUNDS = 3;

interface Round extends OpenLoopResult {
  /** Without the traffic that the system also has when it is idle. */
  readonly bytesPerRequest: number;
  /** How busy the machine's cores were, in percent. */
  readonly busyPercent: number;
}

interface Figures {
  readonly idleBytesPerSecond: number;
  readonly lightAdds: Round;
  readonly lightReads: Round;
  readonly pages: Round;
  readonly adds: readonly Round[];
  readonly reads: readonly Round[];
  /** Null for a system that has no such phase. */
  readonly afterCheckpoint: Round | null;
}

export async function crossZone(bench: Bench): Promise<Finding | null> {
  if (lacksZones() || lacks('namespaces', whyNoDelays())) return null;
  const { crossZoneUsers, comparedPerSecond, rounds, seconds } = bench.size;
  const columns = [await measure(bench, TRIPTYCH), await measure(bench, PATRONI)] as const;
  const row = (what: string, of: (figures: Figures) => string | number): (string | number)[] => [what, ...columns.map(of)];
  const ms = ({ latencies }: Round, percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
  const bytes = (some: readonly Round[]): number => median(some.map(({ bytesPerRequest }) => bytesPerRequest));
  const table = [
    ['', TRIPTYCH.name, PATRONI.name],
    row('Median latency of an add, ms', ({ lightAdds }) => ms(lightAdds, 50)),
    row('p99 of adds, ms', ({ lightAdds }) => ms(lightAdds, 99)),
    row('Median latency of a read, ms', ({ lightReads }) => ms(lightReads, 50)),
    row('p99 of reads, ms', ({ lightReads }) => ms(lightReads, 99)),
    row('Median latency of a home page, ms', ({ pages }) => ms(pages, 50)),
    row('Bytes between zones per add', ({ adds }) => bytes(adds)),
    row(
      'Bytes between zones per add, just after a checkpoint',
      ({ afterCheckpoint }) => afterCheckpoint?.bytesPerRequest ?? 'not affected',
    ),
    row('Bytes between zones per read', ({ reads }) => bytes(reads)),
    row('Bytes between zones per second without requests', ({ idleBytesPerSecond }) => idleBytesPerSecond),
  ];
  return {
    name: 'Between zones',
    summary: prose`The same two systems hold ${crossZoneUsers} lists of 20 films. The round trip is ${ROUND_TRIP_MS} ms between zones, and
      ${ROUND_TRIP_MS / 2} ms from a device to a zone, plus the time that the processes which delay the packets need. Latency is measured at
      ${LATENCY_PER_SECOND} requests per second, for ${seconds * rounds} s of adds and half as long of reads and of pages. Traffic is measured at
      ${comparedPerSecond} per second, and includes IP headers but not the traffic without requests.`,
    summaryTable: table,
    how: 'Each zone is a network namespace, whose cable is a process that delays every frame. The systems run one after the other.',
    goals: [
      {
        what: "median latency of a home page, relative to PostgreSQL's",
        value: ms(columns[0].pages, 50) / ms(columns[1].pages, 50),
        atMost: 1,
        unit: '',
      },
    ],
    failures: failuresOf(columns[0]),
    table: [...table, row('Failed requests', (figures) => failuresText(failuresOf(figures)))],
  };
}

function failuresOf({ lightAdds, lightReads, pages, adds, reads, afterCheckpoint }: Figures): string[] {
  const phases = {
    'light adds': [lightAdds],
    'light reads': [lightReads],
    pages: [pages],
    adds: [...adds, afterCheckpoint],
    reads,
  };
  return Object.entries(phases).flatMap(([phase, rounds]) =>
    rounds.flatMap(
      (round) => round?.failures.map((failure) => `${failure} in ${phase}, with the machine ${round.busyPercent}% busy`) ?? [],
    ),
  );
}

function measure(bench: Bench, system: System): Promise<Figures> {
  const { crossZoneUsers: count, comparedPerSecond, seconds, rounds, warmSeconds, settleSeconds } = bench.size;
  return withDeployment(bench, system, ROUND_TRIP_MS, async ({ zones, newAgent }, deployment) => {
    const workload = new Workload(count);
    const [urls, users] = [zones.map(({ url }) => url), { first: 0, count }];
    await deployment.untilHealthy();
    await deployment.fill(workload);
    await runClosedLoop({
      inFlight: WARM_IN_FLIGHT,
      seconds: warmSeconds / 4,
      next: workload.mixed(urls, users, users),
      agent: newAgent(),
    });
    await deployment.untilHealthy();
    await delay(settleSeconds * 1_000);
    const bytesSoFar = await countBytesBetween(zones);
    const withTraffic = async <T>(work: () => Promise<T>): Promise<{ result: T; bytes: number; tookSeconds: number }> => {
      const [before, beganMs] = [await bytesSoFar(), performance.now()];
      const result = await work();
      return { result, bytes: (await bytesSoFar()) - before, tookSeconds: (performance.now() - beganMs) / 1_000 };
    };
    const idle = await withTraffic(() => delay(seconds * 1_000));
    const idleBytesPerSecond = idle.bytes / idle.tookSeconds;
    // Rounds share their connections, so that no request waits for a handshake.
    const agent = newAgent();
    const round = async (next: LoadOptions['next'], perSecond = comparedPerSecond, forSeconds = seconds): Promise<Round> => {
      const machineSince = machineUse();
      const { result, bytes, tookSeconds } = await withTraffic(() =>
        runOpenLoop({ perSecond, seconds: forSeconds, next, agent }),
      );
      return {
        ...result,
        busyPercent: Math.round(100 * machineSince()),
        bytesPerRequest: (bytes - idleBytesPerSecond * tookSeconds) / result.requests,
      };
    };
    const [add, read] = [() => workload.add(urls, users), () => workload.list(urls, users)];
    const [adds, reads]: [Round[], Round[]] = [[], []];
    await round(add);
    while (adds.length < TRAFFIC_ROUNDS) {
      adds.push(await round(add));
      reads.push(await round(read));
      for (const [what, { bytesPerRequest, busyPercent, failures }] of Object.entries({ add: adds.at(-1)!, read: reads.at(-1)! }))
        bench.log(
          prose`${system.name}: ${bytesPerRequest} bytes per ${what}, machine ${busyPercent}% busy, ${failuresText(failures)} failed`,
        );
    }
    const lightAdds = await round(add, LATENCY_PER_SECOND, seconds * rounds);
    const lightReads = await round(read, LATENCY_PER_SECOND, (seconds * rounds) / 2);
    const afterCheckpoint = (await deployment.checkpoint?.().then(() => round(add))) ?? null;
    const page = () => workload.home(urls, users);
    await runClosedLoop({ inFlight: WARM_PAGES_IN_FLIGHT, seconds: warmSeconds / 2, next: page, agent });
    const pages = await round(page, LATENCY_PER_SECOND, (seconds * rounds) / 2);
    return { idleBytesPerSecond, lightAdds, lightReads, pages, adds, reads, afterCheckpoint };
  });
}

/** Starts to count the bytes that the zones send to each other, and returns the function that reads the total. */
async function countBytesBetween(zones: readonly Zone[]): Promise<() => Promise<number>> {
  for (const zone of zones) {
    const others = zones.filter((other) => other !== zone).map(({ address }) => address);
    await zone.host.shell(`
      nft add table ip traffic
      nft add chain ip traffic sent '{ type filter hook output priority 0; }'
      nft add rule ip traffic sent ip daddr '{ ${others.join(', ')} }' counter`);
  }
  return async () => {
    const listings = await Promise.all(zones.map((zone) => zone.run('nft', 'list', 'table', 'ip', 'traffic')));
    return listings.reduce((sum, listing) => sum + Number(/ bytes (\d+)/.exec(listing)![1]), 0);
  };
}
