/** Measures how long a replica takes to receive all its hints after an outage, and the latency of adds in the meantime. */
import type { HeldRow } from '@app/contracts';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';
import { failuresText, type OpenLoopResult, runClosedLoop, runOpenLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { askStores, type StoreState, untilNone } from './cluster-state.js';
import { type Finding, prose } from './report.js';
import { add, startTriptych, type TriptychServer } from './targets.js';

const REPLICA = 'b1';
const CAUGHT_UP_WITHIN_MS = 120_000;
/** The duration of the load before and after the outage, as a fraction of the outage. */
const HEALTHY_SHARE = 1 / 4;
/** A higher rate would saturate the machine and hide the effect of the outage. */
const SHARE_OF_PEAK = 1 / 2;
const ROWS_COMPARED_MAX = 100;

export async function catchUp(bench: Bench): Promise<Finding> {
  const { programs, directory, size } = bench;
  const server = await startTriptych({ programs, directory, name: 'catching up', nodesPerZone: size.nodesPerZone });
  try {
    return await measure(bench, server);
  } finally {
    await server.stop();
  }
}

async function measure(bench: Bench, server: TriptychServer): Promise<Finding> {
  const { awaySeconds, addsPerSecond: wanted, inFlight, seconds, users, warmSeconds } = bench.size;
  const { cluster } = server;
  const next = add(server, users);
  await runClosedLoop({ inFlight, seconds: warmSeconds, next });
  const peak = await runClosedLoop({ inFlight, seconds, next });
  const peakPerSecond = (peak.requests - peak.failures.length) / peak.seconds;
  const perSecond = Math.min(wanted, Math.floor(peakPerSecond * SHARE_OF_PEAK));
  const load = (what: string, forSeconds: number, goesOn = (): boolean => true): Promise<OpenLoopResult> => {
    bench.log(`catching up: ${perSecond} adds per second, ${what}`);
    return runOpenLoop({ perSecond, seconds: forSeconds, next, goesOn });
  };

  const healthy = await load('before the failure', awaySeconds * HEALTHY_SHARE);
  await cluster.kill(REPLICA);
  const away = await load(`${REPLICA} down`, awaySeconds);
  const hints = await hintsWaiting(cluster);
  const beganMs = performance.now();
  let returnedMs: number | null = null;
  const [starting] = await Promise.all([
    load(`${REPLICA} starting`, CAUGHT_UP_WITHIN_MS / 1_000, () => returnedMs === null),
    cluster.start(REPLICA).finally(() => (returnedMs = performance.now())),
  ]);
  const [back, caughtUpMs] = await Promise.all([load(`${REPLICA} back`, awaySeconds * HEALTHY_SHARE), untilNoHints(cluster)]);
  // The last adds were acknowledged by two replicas, and may not have reached the third yet.
  await untilNone('rows still differ', CAUGHT_UP_WITHIN_MS, () => rowsDiffering(cluster, users));

  const ms = ({ latencies }: OpenLoopResult, percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
  const line = (what: string, result: OpenLoopResult): (string | number)[] => [
    what,
    result.requests,
    failuresText(result.failures),
    ms(result, 50),
    ms(result, 99),
    ms(result, 99.9),
  ];
  const stores = cluster.plan.processes.filter(({ role }) => role === 'store').length;
  const bounded = perSecond < wanted ? ` (half the peak of ${peakPerSecond.toFixed(0)})` : '';
  return {
    name: 'Catching up',
    summary: prose`A store node is killed for ${awaySeconds} s under ${perSecond} adds per second. It takes
      ${(returnedMs! - beganMs) / 1_000} s to start, and another ${(caughtUpMs - returnedMs!) / 1_000} s to receive
      its ${hints} hints. The p99 of adds is ${ms(away, 99)} ms while it is down, and ${ms(back, 99)} ms after it
      returns.`,
    failures: [healthy, away, starting, back].flatMap(({ failures }) => failures),
    how: [
      `Node ${REPLICA}, one of ${stores} store nodes, is killed and then restarted after ${awaySeconds} s, under ${perSecond} adds per second${bounded}.`,
      `It takes ${((returnedMs! - beganMs) / 1_000).toFixed(1)} s to start, and ${hints.toLocaleString('en')} hints are waiting for it.`,
      'The catch-up time runs from when the node listens until no hints are left. The benchmark then checks that sampled rows match on all replicas.',
    ].join('\n'),
    goals: [
      {
        what: `time to catch up after ${awaySeconds} s of adds`,
        value: (caughtUpMs - returnedMs!) / 1_000,
        atMost: 10,
        unit: 's',
      },
      {
        what: 'p99 of adds after a replica returns, relative to before the outage',
        value: ms(back, 99) / ms(healthy, 99),
        atMost: 1.5,
        unit: '',
      },
    ],
    table: [
      ['phase', 'adds', 'failed', 'p50 ms', 'p99 ms', 'p99.9 ms'],
      line('before', healthy),
      line('down', away),
      line('starting', starting),
      line('back', back),
    ],
  };
}

async function hintsWaiting(cluster: ClusterHandle): Promise<number> {
  const states = await askStores<StoreState>(cluster, 'state');
  return states.reduce((sum, { store }) => sum + (store.hints.targets[REPLICA]?.waitingCount ?? 0), 0);
}

/** Returns the monotonic time in ms at which no hints were left. */
async function untilNoHints(cluster: ClusterHandle): Promise<number> {
  await untilNone('hints are left', CAUGHT_UP_WITHIN_MS, () => hintsWaiting(cluster));
  return performance.now();
}

/** Counts the lists whose replicas differ. A missing copy counts as a difference. */
async function rowsDiffering(cluster: ClusterHandle, users: number): Promise<number> {
  let differing = 0;
  for (let user = 0; user < Math.min(users, ROWS_COMPARED_MAX); user++) {
    const held = await askStores<Pick<HeldRow, 'digest' | 'itemCount'>>(cluster, `rows/favorites/adds-${user}`);
    const copies = held.filter(({ itemCount }) => itemCount > 0);
    if (copies.length !== cluster.plan.replicationFactor || copies.some(({ digest }) => digest !== copies[0]!.digest))
      differing++;
  }
  return differing;
}
