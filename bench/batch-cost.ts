/** Measures the CPU of one batch of adds as a multiple of the CPU of one single add, on gateways and store nodes together. */
import { setTimeout as delay } from 'node:timers/promises';
import { failuresText, type LoadRequest, runClosedLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, median, prose } from './report.js';
import { cpuByRole, eachOf } from './system-counters.js';
import { startTriptych, type TriptychServer } from './targets.js';

const FILMS = 100;
/** Time for the slowest replica to finish its share of the work. */
const SETTLE_MS = 200;
/** Above this fraction of failed requests, the result would partly measure rejections. */
const FAILED_MAX = 0.01;

interface Workload {
  readonly inFlight: number;
  readonly next: () => LoadRequest;
}

/** CPU in microseconds per request, by role. */
type Cost = Readonly<Record<string, number>>;

export async function batchCost({ programs, directory, log, size }: Bench): Promise<Finding> {
  const { seconds, rounds, warmSeconds, inFlight, ownZones: zones, nodesPerZone } = size;
  const server = await startTriptych({ programs, directory, name: 'Batches', zones, nodesPerZone });
  let singles: Cost[];
  let batches: Cost[];
  const batchesInFlight = Math.ceil(inFlight / 4);
  try {
    const workloads = [singleAdds(server, inFlight), batchesOfAdds(server, batchesInFlight)] as const;
    for (const workload of workloads) await runClosedLoop({ ...workload, seconds: warmSeconds / 2 });
    [singles, batches] = await pairedRounds(workloads, rounds, (workload) => costOf(server, workload, seconds));
  } finally {
    await server.stop();
  }
  const ratios = ratiosByRound([singles.map(total), batches.map(total)]);
  log(`a batch of ${FILMS} adds costs ${ratios.map((ratio) => ratio.toFixed(1)).join(', ')} single adds`);
  const row = (name: string, costs: readonly Cost[]) => [
    name,
    ...['gateways', 'stores'].map((role) => median(costs.map((cost) => cost[role]!))),
    median(costs.map(total)),
  ];
  return {
    name: 'Batches',
    summary: prose`A batch of ${FILMS} adds costs ${median(ratios)} times as much CPU as a single add, with ${batchesInFlight}
      batches or ${inFlight} single adds in flight.`,
    how: [
      `A cluster of ${zones} zones with ${nodesPerZone} store nodes each fills new lists with ${FILMS} films at QUORUM, in ${rounds} alternating rounds.`,
      `It receives either single adds (${inFlight} in flight, which share their syncs and socket writes) or one batch per list (${batchesInFlight} in flight).`,
    ].join('\n'),
    goals: [{ what: `CPU of a batch of ${FILMS} adds, relative to a single add`, value: median(ratios), atMost: 10, unit: '' }],
    table: [
      ['request', 'CPU of the gateways, us', 'CPU of the store nodes, us', 'total, us'],
      row('single add', singles),
      row(`batch of ${FILMS} adds`, batches),
    ],
  };
}

const filmOf = (index: number): string => `some-film-${1_900 + index}`;
const total = (cost: Cost): number => Object.values(cost).reduce((sum, us) => sum + us, 0);

/** Fills `inFlight` lists at a time, so that concurrent adds go to different lists. */
function singleAdds({ urls }: TriptychServer, inFlight: number): Workload {
  let count = 0;
  const next = (): LoadRequest => {
    const index = count++;
    const turn = Math.floor(index / inFlight);
    const user = `single-${Math.floor(turn / FILMS)}-${index % inFlight}`;
    return { method: 'PUT', url: `${urls[index % urls.length]}/v1/users/${user}/favorites/${filmOf(turn % FILMS)}` };
  };
  return { inFlight, next };
}

function batchesOfAdds({ urls }: TriptychServer, inFlight: number): Workload {
  const body = JSON.stringify({ add: Array.from({ length: FILMS }, (_, index) => filmOf(index)) });
  const headers = { 'content-type': 'application/json' };
  let count = 0;
  const next = (): LoadRequest => {
    const index = count++;
    return { method: 'POST', url: `${urls[index % urls.length]}/v1/users/batch-${index}/favorites`, headers, body };
  };
  return { inFlight, next };
}

async function costOf(server: TriptychServer, workload: Workload, seconds: number): Promise<Cost> {
  const before = cpuByRole(server.pids());
  const { requests, failures } = await runClosedLoop({ ...workload, seconds });
  await delay(SETTLE_MS);
  if (failures.length > FAILED_MAX * requests)
    throw new Error(`too many of ${requests} requests failed: ${failuresText(failures)}`);
  return eachOf(cpuByRole(server.pids()), (us, role) => (us - before[role]!) / (requests - failures.length));
}
