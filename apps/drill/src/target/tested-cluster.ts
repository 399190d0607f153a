/** The cluster under test: a temporary or running local cluster, a production deployment, or only some URLs. */
import { type ClusterConnection, connectCluster, openCluster, type ProcessRecord } from '@app/cluster-admin';
import { unlessAborted } from '@app/runtime';
import { CommandError, commandTo, counted } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import { type DrillPorts, inPhase } from '../drill-ports.js';
import type { Access } from '../load/node-http.js';
import type { DrillTargets } from '../script/named-drills.js';
import { readAccess } from './access.js';
import { isNode } from './cluster-processes.js';
import { type Entrance, entranceAt, entranceOf } from './entrance.js';
import { withPrefixes } from './global-prefix.js';
import { readyProcesses, requireHealthy } from './healthy-cluster.js';
import { connectRegions, type DrilledRegion } from './regions.js';
import { servingProcesses } from './serving-processes.js';
import { startTemporaryCluster } from './temporary-cluster.js';
import { type Outage, outagesOf } from './zone-recovery.js';

/** Index of the zone that named drills target. The first zone would be a special case, since it comes first in every list. */
const FAULTY_ZONE = 1;

/** What the faults of a run require of the cluster. */
export interface Needs {
  /** Whether to drill all regions of a local cluster, instead of only the one in its data directory. */
  readonly spansRegions?: boolean;
  readonly usesCache?: boolean;
}

export interface TestedCluster extends Entrance, Pick<Needs, 'usesCache'> {
  /** A `deployment` is reached with a credential. For `urls`, only the REST API is available. */
  readonly kind: 'temporary' | 'local' | 'deployment' | 'urls';
  /** Null if only URLs are known. */
  readonly cluster: ClusterConnection | null;
  readonly processes: readonly ProcessRecord[];
  /** The targets of the named drills. Null unless the cluster is local, because built-in faults need its supervisor. */
  readonly targets: DrillTargets | null;
  /** Present if the drill spans regions. The names of processes and zones then begin with their region. */
  readonly regions?: readonly DrilledRegion[];
  readonly about: string;
  readonly isCassandra: boolean;
  readonly access: Access;
  /** Checks once what has not recovered from a fault, in one zone or in all. */
  readonly outages: (zone?: string) => Promise<readonly Outage[]>;
  readonly end: () => Promise<void>;
}

/** Whether the cluster may have real users. */
export const isProduction = ({ kind }: Pick<TestedCluster, 'kind'>): boolean => kind === 'deployment' || kind === 'urls';

/**
 * Selects the cluster without contacting or starting it. Only flags are considered: an environment variable or the current
 * context must never turn a drill of a temporary cluster into a drill of production.
 */
export async function selectCluster(
  { data, context, target }: DrillOptions,
  { environment }: Pick<DrillPorts, 'environment'>,
): Promise<Pick<TestedCluster, 'kind' | 'cluster'>> {
  if (data === undefined && context === undefined) return { kind: target === undefined ? 'temporary' : 'urls', cluster: null };
  const cluster = await openCluster({ data, context }, environment);
  return { kind: cluster.dataDirectory === null ? 'deployment' : 'local', cluster };
}

/** @throws CommandError if the cluster is not running, is unhealthy, does not meet the needs or does not start */
export async function connect(options: DrillOptions, ports: DrillPorts, needs: Needs = {}): Promise<TestedCluster> {
  const access = readAccess(options, ports.environment);
  const { kind, cluster } = await selectCluster(options, ports);
  const found = isProduction({ kind })
    ? await unlessAborted(production(cluster, options, access, ports), ports.signal)
    : await local(
        cluster?.dataDirectory ?? null,
        { ...(needs.spansRegions && { regions: 2 }), ...options },
        access,
        ports,
        needs,
      );
  return { ...found, kind, outages: (zone) => outagesOf(found, zone) };
}

type Found = Omit<TestedCluster, 'kind' | 'outages'>;
const leaveRunning = async (): Promise<void> => {};
/** Whether the run will evaluate the cluster, which must then be healthy at the start. */
export const isJudged = ({ peak, clean }: DrillOptions): boolean => !peak && clean === undefined;

async function production(
  cluster: ClusterConnection | null,
  options: DrillOptions,
  access: Access,
  { output }: DrillPorts,
): Promise<Found> {
  const ready = cluster === null ? [] : await readyProcesses(cluster, isJudged(options), output);
  const processes = options.target ? ready : await servingProcesses(ready, options.list, access, output);
  const origins = options.target ? await entranceAt(options.target, access, processes) : entranceOf(processes);
  const entrance = await withPrefixes(origins, access, options.list);
  const urls = [...new Set(entrance.gateways.flat())];
  const stores = processes.filter(isNode).length;
  const about = [
    counted(entrance.zones.length, 'zone'),
    ...(stores > 0 ? [counted(stores, 'store node')] : []),
    `${counted(urls.length, entrance.isBalanced ? 'load balancer' : 'gateway')} at ${urls.join(', ')}`,
  ].join(', ');
  output.print(`drilling ${about}`);
  const isCassandra = cluster !== null && stores === 0;
  return { ...entrance, cluster, processes, targets: null, isCassandra, about, access, end: leaveRunning };
}

/** @param data the directory of a running cluster, or null to start a temporary one */
async function local(
  data: string | null,
  options: DrillOptions,
  access: Access,
  ports: DrillPorts,
  { spansRegions, usesCache = false }: Needs,
): Promise<Found> {
  const { environment, output, signal } = ports;
  const { directory, end } =
    data === null
      ? await inPhase(
          output,
          'starting a temporary cluster',
          unlessAborted(startTemporaryCluster(options, ports, usesCache), signal),
        )
      : { directory: data, end: leaveRunning };
  const own = connectCluster(directory, environment);
  const { cluster, regions } = spansRegions ? await connectRegions(own) : { cluster: own, regions: undefined };
  const { processes, supervisor, engine } = await cluster.status();
  if (data !== null && isJudged(options)) await requireHealthy(cluster, processes);
  const gateways = processes.filter(({ role }) => role === 'gateway');
  const gateway = gateways[Math.min(FAULTY_ZONE, gateways.length - 1)]!;
  const cache = processes.find(({ role, zone }) => role === 'cache' && zone === gateway.zone);
  if (usesCache && cache === undefined) throw new CommandError(`this drill needs a cache: use ${commandTo('start', '--cache')}`);
  const nodes = processes.filter(isNode);
  const node = nodes.find(({ zone }) => zone === gateway.zone) ?? gateway;
  const size = `${regions ? `${regions.length} regions, ` : ''}${counted(gateways.length, 'zone')}, ${counted(nodes.length, nodes[0]?.role === 'store' ? 'store node' : 'Cassandra node')}`;
  const token =
    access.token ??
    (supervisor?.auth && (await connectCluster(directory, {}).supervisor().tokenFor({ user: 'drill', role: 'service' })));
  return {
    ...(options.target
      ? await withPrefixes(await entranceAt(options.target, access, processes), access, options.list)
      : entranceOf(processes)),
    cluster,
    processes,
    ...(regions && { regions }),
    targets: { zone: gateway.zone!, gateway: gateway.name, node: node.name, cache: cache?.name ?? 'cache' },
    usesCache,
    isCassandra: engine === 'cassandra',
    about: data === null ? `${size}, started by the drill` : `${size} in ${directory}`,
    access: { ...access, token },
    end,
  };
}
