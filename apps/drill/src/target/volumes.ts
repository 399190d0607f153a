/** Measures background work, such as hedges, hints and repairs, from the counters of the processes. */
import { ADMIN_API, type GatewayState, type ServicesReport, type StoreReport } from '@app/admin-api';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { tryAdmin } from './cluster-processes.js';

export type Volumes = Readonly<ReturnType<typeof volumesIn>>;
type Counts = ReadonlyMap<string, Volumes>;

/** A store node reports only `node`, and a gateway only the other fields. */
interface Counters {
  readonly node?: StoreReport['store'];
  readonly attempts?: GatewayState['store']['attempts'];
  readonly services?: ServicesReport['services'];
}

/** Returns the counters by process name and pid, because a restarted process counts from zero. Only a local cluster reports pids. */
export async function volumesOf(cluster: ClusterConnection, known: readonly ProcessRecord[]): Promise<Counts> {
  const now = await cluster.withCurrentPids(known);
  const processes = now.filter(({ role, adminPort }) => role !== 'round-robin' && adminPort !== null);
  const states = await Promise.all(processes.map((process) => countersOf(cluster, process)));
  return new Map(
    processes.flatMap(({ name, pid }, at) => (states[at] ? [[`${name}/${pid}`, volumesIn(states[at])] as const] : [])),
  );
}

async function countersOf(cluster: ClusterConnection, process: ProcessRecord): Promise<Counters | null> {
  if (process.role !== 'gateway') {
    const state = await tryAdmin(cluster, process, ADMIN_API.storeState);
    return state && { node: state.store };
  }
  const state = await tryAdmin(cluster, process, ADMIN_API.gatewayState);
  return state && { attempts: state.store?.attempts, services: (await tryAdmin(cluster, process, ADMIN_API.services))?.services };
}

const volumesIn = ({ node, attempts, services = [] }: Counters) => ({
  storeRequests: attempts?.requests ?? 0,
  attempts: attempts?.attempts ?? 0,
  failovers: attempts?.failovers ?? 0,
  hedges: attempts?.hedges ?? 0,
  hintsStored: node?.hints.stored ?? 0,
  hintsReplayed: node?.hints.replayed ?? 0,
  hintsDropped: node?.hints.dropped ?? 0,
  rowsRepaired: node?.antiEntropy.rowsRepaired ?? 0,
  fallbacks: services.reduce((sum, { fallbacks }) => sum + fallbacks, 0),
});

/** Returns the work done between two readings. The counts of a killed process are lost. */
export function difference(before: Counts, after: Counts): Volumes {
  const sum = volumesIn({});
  const names = Object.keys(sum) as (keyof Volumes)[];
  for (const [key, counts] of after) {
    const earlier = before.get(key);
    const isRestarted = earlier === undefined || names.some((name) => counts[name] < earlier[name]);
    for (const name of names) sum[name] += counts[name] - (isRestarted ? 0 : earlier[name]);
  }
  return sum;
}
