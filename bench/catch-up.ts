/** Measures how a replica catches up after an outage: the time until no hint is left for it, and the latency of adds meanwhile. */
import type { HeldRow } from '@app/contracts';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';
import type { Bench } from './bench.js';
import { askStores, untilNone } from './cluster-state.js';
import { failuresText, runLoad } from './load.js';
import { type OpenLoopResult, runOpenLoop } from './open-loop.js';
import type { Finding } from './report.js';
import { add } from './targets.js';

const REPLICA = 'b1';
const CAUGHT_UP_WITHIN_MS = 120_000;
/** Length of the load before the failure and after the return, relative to the outage. */
const HEALTHY_SHARE = 1 / 4;
/** With more adds the machine is measured, not the cluster. */
const SHARE_OF_PEAK = 1 / 2;
const ROWS_COMPARED_MAX = 100;

export async function catchUp(bench: Bench): Promise<Finding> {
  const { awaySeconds, addsPerSecond: wanted, inFlight, seconds, users, warmSeconds } = bench.size;
  const { server } = await bench.triptych();
  const { cluster } = server;
  const next = add(server, users);
  await runLoad({ inFlight, seconds: warmSeconds, next });
  const peak = await runLoad({ inFlight, seconds, next });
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
  // The last adds were acknowledged by two of three replicas, and may still be on their way to the third.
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
  const bounded = perSecond < wanted ? `, half of the peak of ${peakPerSecond.toFixed(0)}` : '';
  return {
    name: 'Catching up',
    how: [
      `${REPLICA}, one of ${stores} store nodes, is killed and restarted after ${awaySeconds} s at ${perSecond} adds per second${bounded}.`,
      `It takes ${((returnedMs! - beganMs) / 1_000).toFixed(1)} s to start on the same cores; its return counts from when it listens.`,
      `${hints.toLocaleString('en')} hints waited for it. It has caught up when no hint is left and the compared rows are equal.`,
    ].join('\n'),
    goals: [
      {
        what: `time to catch up after ${awaySeconds} s of adds`,
        value: (caughtUpMs - returnedMs!) / 1_000,
        atMost: 10,
        unit: 's',
      },
      {
        what: 'p99 of adds once a replica is back, relative to before',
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

interface StoreState {
  readonly store: { readonly hints: { readonly targets: Readonly<Record<string, { readonly waitingCount: number }>> } };
}

async function hintsWaiting(cluster: ClusterHandle): Promise<number> {
  const states = await askStores<StoreState>(cluster, 'state');
  return states.reduce((sum, { store }) => sum + (store.hints.targets[REPLICA]?.waitingCount ?? 0), 0);
}

/** @returns the monotonic time when no hint was left, ms */
async function untilNoHints(cluster: ClusterHandle): Promise<number> {
  await untilNone('hints are left', CAUGHT_UP_WITHIN_MS, () => hintsWaiting(cluster));
  return performance.now();
}

/** The number of lists whose replicas differ. A replica without a copy has none of the row's films. */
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
