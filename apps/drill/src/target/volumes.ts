/** Measures background work, such as hedges, hints and repairs, from the counters of the processes. */
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { tryAdmin } from './cluster-processes.js';

export type Volumes = Readonly<ReturnType<typeof volumesIn>>;
type Counts = ReadonlyMap<string, Volumes>;

interface AdminState {
  readonly services?: readonly { readonly fallbacks: number }[] | undefined;
  readonly store?: Partial<Record<'attempts' | 'hints' | 'antiEntropy', Readonly<Record<string, number>>>>;
}

/** Returns the counters by process name and pid, because a restarted process counts from zero. Only a local cluster reports pids. */
export async function volumesOf(cluster: ClusterConnection, known: readonly ProcessRecord[]): Promise<Counts> {
  const now = cluster.dataDirectory === null ? known : (await cluster.status()).processes;
  const processes = now.filter(({ role, adminPort }) => role !== 'round-robin' && adminPort !== null);
  const states = await Promise.all(processes.map((process) => stateOf(cluster, process)));
  return new Map(
    processes.flatMap(({ name, pid }, at) => (states[at] ? [[`${name}/${pid}`, volumesIn(states[at])] as const] : [])),
  );
}

async function stateOf(cluster: ClusterConnection, process: ProcessRecord): Promise<AdminState | null> {
  const state = await tryAdmin<AdminState>(cluster, process, 'state');
  if (state === null || process.role !== 'gateway') return state;
  return { ...state, services: (await tryAdmin<AdminState>(cluster, process, 'services'))?.services };
}

const volumesIn = ({ store, services = [] }: AdminState) => ({
  storeRequests: store?.attempts?.requests ?? 0,
  attempts: store?.attempts?.attempts ?? 0,
  failovers: store?.attempts?.failovers ?? 0,
  hedges: store?.attempts?.hedges ?? 0,
  hintsStored: store?.hints?.stored ?? 0,
  hintsReplayed: store?.hints?.replayed ?? 0,
  hintsDropped: store?.hints?.dropped ?? 0,
  rowsRepaired: store?.antiEntropy?.rowsRepaired ?? 0,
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
