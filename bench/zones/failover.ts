/** Measures what devices see when a zone fails, with Triptych and with PostgreSQL under Patroni. */
import { setTimeout as delay } from 'node:timers/promises';
import { runClosedLoop } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { postgresVersion } from '../comparison/postgres-group.js';
import { Workload } from '../comparison/workload.js';
import { type Finding, prose } from '../report.js';
import { lacksZones, PATRONI, patroniVersion } from './patroni-system.js';
import { PATIENCE_MS, PlainDevices, THINK_MS } from './plain-devices.js';
import { type Region, type System, withDeployment } from './region.js';
import { TRIPTYCH } from './triptych-system.js';
import type { Zone } from './zone.js';

const DEVICES = 30;
const BEFORE_FAULT_MS = 1_000;
const ACKNOWLEDGED_WITHIN_MS = 120_000;

/** Each injects a fault, and returns the function that ends it. */
const FAULTS: Readonly<Record<string, (zone: Zone, region: Region) => Promise<() => unknown>>> = {
  killed: (zone) => zone.kill().then(() => () => zone.start()),
  frozen: async (zone) => {
    zone.signal('SIGSTOP');
    return () => zone.signal('SIGCONT');
  },
  partitioned: async (zone, { network, zones }) => {
    const others = zones.filter((other) => other !== zone).map(({ host }) => host);
    await network.cut([zone.host], others);
    return () => network.heal();
  },
};

interface Run {
  readonly system: System;
  /** The system, and the role of the failed zone. */
  readonly column: string;
  readonly fault: string;
  readonly adds: number;
  readonly slowestMs: number;
  readonly failures: readonly string[];
  readonly lost: number;
}

export async function failover(bench: Bench): Promise<Finding | null> {
  if (lacksZones()) return null;
  const runs = [...(await runsOf(bench, TRIPTYCH)), ...(await runsOf(bench, PATRONI))];
  return findingOf(bench, runs);
}

function runsOf(bench: Bench, system: System): Promise<Run[]> {
  const { faultRuns, faultSeconds, warmSeconds, inFlight, users } = bench.size;
  return withDeployment(bench, system, 0, async (region, deployment) => {
    const { zones, newAgent } = region;
    const urls = zones.map(({ url }) => url);
    const workload = new Workload(users);
    const films = workload.films.map(({ id }) => id);
    await deployment.untilHealthy();
    await deployment.fill(workload);
    await runClosedLoop({
      inFlight,
      seconds: warmSeconds / 12,
      next: () => workload.add(urls, { first: 0, count: users }),
      agent: newAgent(),
    });
    let roles = await deployment.untilHealthy();
    const runs: Run[] = [];
    for (let run = 1; run <= faultRuns; run++) {
      for (const role of Object.keys(roles)) {
        for (const [fault, inject] of Object.entries(FAULTS)) {
          const zone = roles[role]!;
          const devices = new PlainDevices({ count: DEVICES, urls, films, newAgent, prefix: `run${runs.length}` });
          let endFault: () => unknown;
          try {
            await delay(BEFORE_FAULT_MS);
            endFault = await inject(zone, region);
            await delay(faultSeconds * 1_000);
          } finally {
            await devices.stop(ACKNOWLEDGED_WITHIN_MS);
          }
          await endFault();
          roles = await deployment.untilHealthy();
          const { adds } = devices;
          const result = {
            system,
            column: `${system.name}, ${role}`,
            fault,
            adds: adds.length,
            slowestMs: Math.max(...adds.map(({ tookMs }) => tookMs)),
            failures: adds.flatMap(({ failure }) => failure ?? []),
            lost: (await devices.lostAdds(zone.url)).length,
          };
          runs.push(result);
          bench.log(
            prose`${result.column} ${fault} (${zone.name}), run ${run}: the slowest of ${adds.length} adds took ${result.slowestMs} ms,
              ${result.failures.length} failed, ${result.lost} lost`,
          );
        }
      }
    }
    return runs;
  });
}

function findingOf({ size: { faultRuns, faultSeconds } }: Bench, runs: readonly Run[]): Finding {
  const columns = Map.groupBy(runs, ({ column }) => column);
  const row = (what: string, cell: (runs: Run[]) => string): string[] => [what, ...[...columns.values()].map(cell)];
  const total = (some: readonly Run[], of: (run: Run) => number): number => some.reduce((sum, run) => sum + of(run), 0);
  const slowestRange = (some: readonly Run[]): string => {
    const times = some.map(({ slowestMs }) => Math.round(slowestMs));
    return prose`${Math.min(...times)} to ${Math.max(...times)}`;
  };
  const own = runs.filter(({ system }) => system === TRIPTYCH);
  const lost = total(own, (run) => run.lost);
  if (lost > 0) throw new Error(`Triptych lost ${lost} acknowledged adds`);
  return {
    name: 'Losing a zone',
    summary: prose`${DEVICES} devices without tokens each add a film, pause for ${THINK_MS} ms, and repeat. After an error, or ${PATIENCE_MS} ms
      without a response, a device tries the next zone. An add counts as failed if it fails in all three zones, but the device retries it until
      it is acknowledged. A fault lasts ${faultSeconds} s, and then until every add is acknowledged. Devices can still reach a partitioned
      zone. Once the zone has recovered, every list is read back. The ranges cover ${faultRuns} runs. PostgreSQL ${postgresVersion()} runs under
      Patroni ${patroniVersion()}, [tuned for failover](#the-peer-for-zone-failures), and its failed standby is the one that reports itself as synchronous.`,
    summaryTable: [
      ['', ...columns.keys()],
      ...Object.keys(FAULTS).map((fault) =>
        row(`Slowest add, zone ${fault}, ms`, (some) => slowestRange(some.filter((run) => run.fault === fault))),
      ),
      row(
        'Failed adds',
        (some) => prose`${total(some, ({ failures }) => failures.length)} of ${total(some, ({ adds }) => adds)}`,
      ),
      row('Lost adds', (some) => prose`${total(some, (run) => run.lost)}`),
    ],
    how: 'Each zone is a network namespace. The systems run one after the other, and each recovers fully between two runs.',
    goals: [],
    failures: own.flatMap(({ failures }) => failures),
    table: [
      ['failed zone', 'fault', 'adds', 'slowest, ms', 'failed', 'lost'],
      ...runs.map((run) => [run.column, run.fault, run.adds, run.slowestMs, run.failures.length, run.lost]),
    ],
  };
}
