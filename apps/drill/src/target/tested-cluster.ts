/** The cluster under test: a temporary cluster, a running local cluster, or only the URLs of some gateways. */
import { type ClusterConnection, connectCluster, type ProcessRecord, supervisorOf } from '@app/cluster-admin';
import { unlessAborted } from '@app/runtime';
import { counted } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import { type DrillPorts, inPhase } from '../drill-ports.js';
import type { DrillTargets } from '../script/named-drills.js';
import { isNode, urlOf } from './cluster-processes.js';
import { requireHealthy } from './healthy-cluster.js';
import { startTemporaryCluster } from './temporary-cluster.js';

/** Index of the zone that named drills target. The first zone would be a special case, since it comes first in every list. */
const FAULTY_ZONE = 1;

export interface TestedCluster {
  readonly gateways: readonly string[];
  readonly zones: readonly string[];
  /** Null if only gateway URLs are known. No faults can be injected in that case. */
  readonly cluster: ClusterConnection | null;
  readonly processes: readonly ProcessRecord[];
  readonly targets: DrillTargets | null;
  readonly about: string;
  readonly isCassandra: boolean;
  /** A token that may act for every user, if the gateways require one. */
  readonly token: string | undefined;
  readonly end: () => Promise<void>;
}

/** @throws CommandError if the cluster is not running, is unhealthy or does not start */
export async function connect(options: DrillOptions, ports: DrillPorts): Promise<TestedCluster> {
  const { data, target } = options;
  const { environment, output, signal } = ports;
  const token = environment['TRIPTYCH_TOKEN'] || undefined;
  const leaveRunning = async (): Promise<void> => {};
  if (data === undefined && target !== undefined) {
    const zones = target.map((_, index) => `zone-${String.fromCharCode(97 + index)}`);
    const about = `${counted(target.length, 'gateway')} at ${target.join(', ')}`;
    return {
      gateways: target,
      zones,
      cluster: null,
      processes: [],
      targets: null,
      isCassandra: false,
      about,
      token,
      end: leaveRunning,
    };
  }
  const { directory, end } =
    data === undefined
      ? await inPhase(output, 'starting a temporary cluster', unlessAborted(startTemporaryCluster(options, ports), signal))
      : { directory: data, end: leaveRunning };
  const cluster = connectCluster(directory, environment);
  const { processes, supervisor, engine } = await cluster.status();
  if (data !== undefined && !options.peak) await requireHealthy(cluster, processes);
  const gateways = processes.filter(({ role }) => role === 'gateway');
  const gateway = gateways[Math.min(FAULTY_ZONE, gateways.length - 1)]!;
  const nodes = processes.filter(isNode);
  const node = nodes.find(({ zone }) => zone === gateway.zone) ?? gateway;
  const size = `${counted(gateways.length, 'zone')}, ${counted(nodes.length, nodes[0]?.role === 'store' ? 'store node' : 'Cassandra node')}`;
  return {
    gateways: target ?? gateways.map(urlOf),
    zones: gateways.map(({ zone, name }) => zone ?? name),
    cluster,
    processes,
    targets: { zone: gateway.zone!, gateway: gateway.name, node: node.name },
    isCassandra: engine === 'cassandra',
    about: data === undefined ? `${size}, started by the drill` : `${size} in ${directory}`,
    token:
      token ??
      (supervisor?.auth && (await supervisorOf(connectCluster(directory, {})).tokenFor({ user: 'drill', role: 'service' }))),
    end,
  };
}
