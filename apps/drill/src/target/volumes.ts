/** Work behind the requests, from the counters of the processes themselves. */
import type { ClusterProcess, ClusterTarget } from './cluster-target.js';

export type Volumes = Readonly<ReturnType<typeof volumesIn>>;
type Counts = ReadonlyMap<string, Volumes>;

interface AdminState {
  readonly store?: {
    readonly attempts?: {
      readonly requests: number;
      readonly attempts: number;
      readonly failovers: number;
      readonly hedges: number;
    };
    readonly hints?: { readonly stored: number; readonly replayed: number; readonly dropped: number };
    readonly antiEntropy?: { readonly rowsRepaired: number };
  };
}

/** Keyed by name and pid, because a restarted process counts from zero. */
export async function volumesOf(cluster: ClusterTarget): Promise<Counts> {
  const { processes } = await cluster.status();
  const counted = await Promise.all(
    processes
      .filter(({ role, adminPort }) => role !== 'round-robin' && adminPort !== null)
      .map(async (process): Promise<[string, Volumes] | null> => {
        const state = (await cluster.admin('GET', process, 'state').catch(() => null)) as AdminState | null;
        return state === null ? null : [keyOf(process), volumesIn(state)];
      }),
  );
  return new Map(counted.flatMap((one) => (one === null ? [] : [one])));
}

const keyOf = ({ name, pid }: ClusterProcess): string => `${name}/${pid}`;

const volumesIn = ({ store }: AdminState) => ({
  storeRequests: store?.attempts?.requests ?? 0,
  attempts: store?.attempts?.attempts ?? 0,
  failovers: store?.attempts?.failovers ?? 0,
  hedges: store?.attempts?.hedges ?? 0,
  hintsStored: store?.hints?.stored ?? 0,
  hintsReplayed: store?.hints?.replayed ?? 0,
  hintsDropped: store?.hints?.dropped ?? 0,
  rowsRepaired: store?.antiEntropy?.rowsRepaired ?? 0,
});

/** The work between two readings. What a killed process had counted is lost. */
export function difference(before: Counts, after: Counts): Volumes {
  const sum = volumesIn({});
  for (const [key, counts] of after)
    for (const name of Object.keys(sum) as (keyof Volumes)[]) sum[name] += counts[name] - (before.get(key)?.[name] ?? 0);
  return sum;
}
